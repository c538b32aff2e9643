//! Foundations shared by all control plane crates. This crate never accesses the database.
//!
//! - `settings` loads and validates the configuration, and is a good place to start.
//! - `keys` holds the installation's signing and encryption keys.
//! - `clock` is the source of time, IDs and randomness.
//! - `roles` defines the services that a process can run.
//! - `telemetry` provides logging.

pub mod clock;
pub mod keys;
pub mod limits;
pub mod one_host;
pub mod roles;
pub mod settings;
pub mod spec_validation;
pub mod telemetry;
