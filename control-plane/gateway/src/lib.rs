//! The `gateway` role, which manages agent sessions and stores check results.
//!
//! Start with `link`, which accepts connections, enrols agents and runs their sessions. Sessions
//! pass result batches to `ingest`, which validates and stores them and evaluates the affected
//! monitors. Timeouts and size limits are defined in `limits`.

pub mod ingest;
pub mod limits;
pub mod link;
mod quarantine;
