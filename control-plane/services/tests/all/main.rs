//! The tests of the services through their public interface.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod notify;
#[path = "../support/mod.rs"]
mod support;
