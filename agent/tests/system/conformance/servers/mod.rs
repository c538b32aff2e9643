//! Third-party servers for tests. Each runs as a child process in its own temporary directory.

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

pub(crate) use bind::{BIG_TXT_RECORD_COUNT, BIND_NAME, Bind};
pub(crate) use caddy::start_caddy;
pub(crate) use daemon::{Daemon, reserved_port};
pub(crate) use dnsdist::{DNSDIST_NAME, Dnsdist};
pub(crate) use doq::{DOQ_NAME, DoqServer};
pub(crate) use nginx::start_nginx;
pub(crate) use openssl::{run_openssl, start_openssl_server};
pub(crate) use unbound::{UNBOUND_NAME, Unbound};
