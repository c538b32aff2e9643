//! `hyperverge`, the command line.
//!
//! [`client`] calls the REST API. [`fleet`] runs a control plane and agents on one machine.
//! [`demo`] and the end-to-end tests use both.
//!
//! To add a command `hyperverge <noun> <verb>`, add a variant in [`command`], and a module
//! with the name of the noun and a file for each verb. [`session`] has the client of the
//! person who is signed in. Requests and answers are the types of `hyperverge_api_types`.
//! [`mod@print`] prints answers and errors, and sets the exit code.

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
