//! The HyperVerge agent: checks targets from one region and reports signed results.
//!
//! This crate performs the I/O for the state machines in `hyperverge_agent_core`. Its modules
//! follow the steps in `ARCHITECTURE.md`:
//!
//! | Step | Modules |
//! |---|---|
//! | 2 assignment | [`link`], [`assignments`] |
//! | 3 check | [`engine`], [`runner`], [`probe`] |
//! | 4 result | [`rows`], [`spool`], [`link`] |
//! | 7 notification | [`fallback`] |
//!
//! Start reading at [`app`], which wires these together. [`enroll`], [`allow`], [`rotate_key`] and
//! [`doctor`] implement the other subcommands.

pub mod addresses;
pub mod allow;
pub mod app;
pub mod assignments;
pub mod clock;
pub mod config;
pub mod control_time;
pub mod doctor;
pub mod durable;
pub mod engine;
pub mod enroll;
pub mod fallback;
mod hand_over;
pub mod identity;
pub mod installation;
pub mod key;
pub mod limits;
pub mod link;
pub mod metrics;
pub mod probe;
pub mod prober;
pub mod rotate_key;
pub mod rows;
pub mod runner;
pub mod server;
mod sockets;
pub mod spool;
mod startup;
pub mod status;
pub mod workers;

/// Returns this machine's hostname, or an empty string if none is set.
pub fn host_name() -> String {
    let name = hyperverge_platform::os::host_name();
    name.chars().take(hyperverge_protocol::limits::MAX_SHORT_TEXT_BYTES / 4).collect()
}
