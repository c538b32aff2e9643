//! Integration tests for the agent's library and binary.
//!
//! They are built as a single test binary, because each additional binary must be relinked after
//! every change.

#![cfg_attr(not(target_os = "linux"), expect(unused, reason = "some tests require Linux"))]

mod link;
mod probe;
mod shipped_configuration;
#[path = "../support/mod.rs"]
mod support;
