//! Generates synthetic monitor history for the demo and benchmarks.
//!
//! A [`HistoryPlan`] specifies each region's baseline response time, along with any slowdowns and
//! outages. A [`SeriesGenerator`] turns the plan into checks, from which [`crate::record`] computes
//! verdicts and incidents as usual.

mod checks;
mod plan;

pub use checks::{Period, SeriesGenerator, latency_factor};
pub use plan::{HistoryPlan, InvalidPlan, MonitorPlan, PhasesMs, RelativeRange, SlowdownPlan};

/// The label name and value that monitors with generated history must carry. The console shows a
/// notice while any monitor has this label.
pub const LABEL: (&str, &str) = ("past", "generated");
