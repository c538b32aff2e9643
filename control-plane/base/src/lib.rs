//! What every crate of the control plane needs: settings, keys, the clock, roles and logs.
//!
//! It knows no database.

pub mod clock;
pub mod feasible;
pub mod keys;
pub mod limits;
pub mod one_host;
pub mod roles;
pub mod settings;
pub mod telemetry;
