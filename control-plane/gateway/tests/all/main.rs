//! The tests of the gateway through its public interface.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod ingest;
mod link;
