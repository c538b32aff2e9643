//! Tests of the binary's CLI, startup, signal handling and exit codes.
//!
//! Each test starts and stops real processes in its own directory. To add a scenario, create a
//! module here that uses [`crate::support::program::ServerProcess`].

#[cfg(target_os = "linux")]
mod allocator;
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
mod restored_credentials;
mod serving;
mod sign_in;
mod tls;
mod trust;
mod upkeep;
mod watchdog;
