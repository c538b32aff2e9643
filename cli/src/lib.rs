//! The `hyperverge` CLI.
//!
//! Start with [`command`], which defines and dispatches the subcommands. [`client`] calls the REST
//! API, and [`fleet`] runs a control plane and agents on one machine. [`demo`] and the end-to-end
//! tests are built on those two modules.
//!
//! To add `hyperverge <noun> <verb>`, add a variant in [`command`], and a module named after the
//! noun with one file per verb. [`session`] provides a client for the signed-in user, and
//! `hyperverge_api_types` defines the requests and responses. [`mod@print`] prints responses and
//! errors, and chooses the exit code.

pub mod backtest;
pub mod check;
pub mod client;
pub mod clock;
pub mod code;
pub mod command;
pub mod commands;
pub mod demo;
pub mod discover;
mod environment;
mod explained;
mod fields;
pub mod fleet;
pub mod gate;
pub mod import;
pub mod incidents;
pub mod login;
mod malformed;
pub mod monitors;
pub mod one_host;
mod paths;
pub mod print;
pub mod session;
pub mod status;
pub mod wait;
