//! Services shared by the control plane's roles. This crate depends on the store, but not on any
//! role.
//!
//! Start with `shared`, which defines the state available to every role. `evaluation` updates
//! verdicts and incidents, `notify` delivers notifications, and `auth` handles accounts and
//! sign-in. The other modules provide reports, status pages, secret managers, metrics and trace
//! export.

pub mod alerts;
pub mod auth;
pub mod backtest;
pub mod evaluation;
pub mod fault_log;
pub mod idle;
pub mod limits;
pub mod metrics;
pub mod notify;
pub mod objectives;
pub mod reports;
pub mod secrets;
pub mod shared;
pub mod spans;
pub mod status;
pub mod theme;
