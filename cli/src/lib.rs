//! The `hyperverge` CLI.
//!
//! Start with [`command`], which defines and dispatches the subcommands. [`client`] calls the REST
//! API, and [`fleet`] runs a control plane and agents on one machine. [`demo`] and the end-to-end
//! tests are built on those two modules. Modules that start a control plane or an agent are
//! Unix-only, and the rest also builds for Windows.
//!
//! To add `hyperverge <noun> <verb>`, add a variant in [`command`], and a module named after the
//! noun in `commands`. The `resource` module implements the verbs that all nouns share, and
//! `syntax` adds suggestions and examples. [`session`] provides a client for the signed-in user, and
//! `hyperverge_api_types` defines the requests and responses. [`mod@print`] prints responses and
//! errors, and chooses the exit code.

pub mod backtest;
pub mod check;
pub mod client;
pub mod clock;
pub mod code;
pub mod command;
mod commands;
mod contexts;
#[cfg(unix)]
pub mod demo;
pub mod discover;
mod editor;
mod environment;
mod explained;
mod fields;
#[cfg(unix)]
pub mod fleet;
pub mod gate;
pub mod import;
pub mod incidents;
pub mod login;
mod malformed;
#[cfg(test)]
mod monitor_fields;
mod monitors;
#[cfg(unix)]
pub mod one_host;
mod paths;
pub mod print;
mod resource;
mod secret_input;
pub mod session;
mod signals;
pub mod status;
mod syntax;
mod table;
mod teams;
#[cfg(unix)]
mod terraform;
mod times;
pub mod wait;
mod watch;
