//! Third-party servers for tests. Each runs as a child process in its own temporary directory.

mod authority;
mod bind;
mod caddy;
mod daemon;
mod dnsdist;
mod doq;
pub(crate) mod echo;
pub(crate) mod logins;
mod nginx;
mod openssl;
mod unbound;

pub(crate) use authority::{Authority, trusted};
pub(crate) use bind::{BIG_TEXTS, BIND_NAME, Bind};
pub(crate) use caddy::caddy;
pub(crate) use daemon::{Daemon, reserved_port};
pub(crate) use dnsdist::{DNSDIST_NAME, Dnsdist};
pub(crate) use doq::{DOQ_NAME, Doq};
pub(crate) use nginx::nginx;
pub(crate) use openssl::{openssl, s_server};
pub(crate) use unbound::{UNBOUND_NAME, Unbound};
