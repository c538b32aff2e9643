//! Integration tests for the control plane binary and its library crate. Tests that spawn the
//! binary are in `process`, and their helpers are in `support`.
//!
//! The tests share one executable, because each additional executable has to be relinked after
//! every change.

#![cfg_attr(not(target_os = "linux"), expect(unused, reason = "some tests require Linux"))]
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod console;
mod database_recovery;
mod imports;
mod known_keys;
mod process;
mod restored;
mod shipped_configuration;
#[path = "../support/mod.rs"]
mod support;
mod teams;
mod tenancy;
