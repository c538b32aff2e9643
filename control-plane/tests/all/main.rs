//! The tests of the control plane through its public interface and its program.
//!
//! They are one program, because each further program is linked again after every change.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod api;
mod ingest;
mod link;
mod notify;
mod process;
mod shipped_configuration;
mod store;
mod support;
mod tasks;
