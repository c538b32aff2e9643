//! The HyperVerge agent: checks targets from one region and reports signed results.
//!
//! This crate does what `hyperverge_agent_core` decides. Its modules follow the steps of
//! ARCHITECTURE.md:
//!
//! | step | module |
//! |---|---|
//! | 2 assignment | [`link`], [`assignments`] |
//! | 3 check | [`engine`], [`runner`], [`probe`] |
//! | 4 result | [`rows`], [`spool`], [`link`] |
//!
//! [`app`] puts them together. [`enroll`], [`allow`], [`rotate_key`] and [`doctor`] are other commands.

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
mod hand_over;
pub mod identity;
pub mod key;
pub mod limits;
pub mod link;
pub mod logging;
pub mod metrics;
pub mod probe;
pub mod prober;
pub mod rotate_key;
pub mod rows;
pub mod runner;
pub mod server;
pub mod spool;
pub mod status;

/// The name of this host, or an empty text if the kernel has none.
pub fn host_name() -> String {
    let name = rustix::system::uname().nodename().to_string_lossy().into_owned();
    name.chars().take(hyperverge_protocol::limits::SHORT_TEXT_BYTES / 4).collect()
}
