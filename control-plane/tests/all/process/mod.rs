//! The program itself: command line, start, signals, exit codes.
//!
//! Each test starts real processes in a directory of its own and ends them. To
//! add a story: a module here that begins with [`program::Program`].

mod backup;
mod bulk;
mod client;
mod commands;
mod connections;
mod http;
mod interrupted;
mod logs;
mod notifier;
mod page_hosts;
mod program;
mod proxies;
mod rate_limit;
mod reload;
mod rotation;
mod serving;
mod sign_in;
mod tls;
mod trust;
mod upkeep;
mod watchdog;
