//! The program itself: command line, start, signals, exit codes.
//!
//! Each test starts real processes in a directory of its own and ends them. To
//! add a story: a module here that begins with [`crate::support::program::Program`].

mod backup;
mod commands;
mod connections;
mod http;
mod interrupted;
mod logs;
mod notifier;
mod page_hosts;
mod rate_limit;
mod reload;
mod serving;
mod sign_in;
mod tls;
mod trust;
mod upkeep;
mod watchdog;
