//! What several roles of the control plane use: shared state, evaluation, delivery, accounts and reports.
//!
//! It knows the store, but no role.

pub mod alerts;
pub mod auth;
pub mod backtest;
pub mod evaluation;
pub mod limits;
pub mod look;
pub mod metrics;
pub mod notify;
pub mod objectives;
pub mod reports;
pub mod secrets;
pub mod shared;
pub mod spans;
pub mod status;
