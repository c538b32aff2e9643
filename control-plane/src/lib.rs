//! The control plane: API, gateway, scheduler and notifier.
//!
//! `hyperverge-control-core` decides, and this crate reads, writes and sends. Its modules follow
//! the seven steps of ARCHITECTURE.md.

pub mod api;
pub mod app;
pub mod auth;
pub mod backtest;
pub mod backup;
pub mod clock;
mod console;
pub mod evaluation;
mod feasible;
pub mod generation;
pub mod ingest;
pub mod keys;
pub mod limits;
pub mod link;
pub mod metrics;
pub mod notify;
mod objectives;
mod pages;
pub mod recovery;
pub mod reload;
mod reports;
pub mod roles;
pub mod rotation;
pub mod secrets;
pub mod server;
pub mod settings;
pub mod shared;
pub mod spans;
pub mod startup;
mod status;
pub mod store;
pub mod tasks;
pub mod telemetry;
pub mod tenants;
