//! Makes up the past of monitors, for the demo and for benchmarks.
//!
//! A [`PastPlan`] says how long checks usually take in each region, and when they were slow or
//! failed. A [`SeriesGenerator`] turns that into checks. Verdicts and incidents are not made up:
//! [`crate::record`] computes them from these checks.

mod checks;
mod plan;

pub use checks::{Period, SeriesGenerator, variation};
pub use plan::{Episode, InvalidPlan, MonitorPlan, PastPlan, PhasesMs, SlowdownPlan};

/// The name and value of the label that a monitor with a generated past must have. The console
/// shows a note while a monitor has it.
pub const LABEL: (&str, &str) = ("past", "generated");
