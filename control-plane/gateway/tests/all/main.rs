//! Integration tests for the gateway's public interface.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod ingest;
mod link;
