//! Test databases and mock servers for the control plane. This crate depends on the store, but not
//! on the roles above it.
//!
//! Start with `back_ends`, which runs a test against SQLite and PostgreSQL. `receiver` and `python`
//! provide webhook and SMTP receivers, `db_proxy` injects network faults, and `legacy_db` builds a
//! database containing traces of deleted secrets.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]
#![expect(missing_debug_implementations, reason = "no test prints them")]

pub mod back_ends;
pub mod db_proxy;
pub mod legacy_db;
pub mod python;
pub mod receiver;
