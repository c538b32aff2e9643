//! Integration tests for the agent's library and binary.
//!
//! They are built as a single test binary, because each additional binary must be relinked after
//! every change.

mod link;
mod probe;
mod shipped_configuration;
#[path = "../support/mod.rs"]
mod support;
