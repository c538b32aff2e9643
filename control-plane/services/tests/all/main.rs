//! Integration tests for the services crate.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod notify;
#[path = "../support/mod.rs"]
mod support;
