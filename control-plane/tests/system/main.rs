//! Control plane tests that are slow or need PostgreSQL, a reverse proxy or an SMTP server.
//!
//! Run them with `make test-system`.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod backup;
mod bulk;
mod database_recovery;
mod places;
mod proxies;
mod quoted;
mod rate_limit;
mod rotation;
#[path = "../support/mod.rs"]
mod support;
mod trust;
