//! Learns how long the checks of a series usually take, and finds the times when they took longer.
//!
//! A [`Detector`] keeps recent durations, from which a [`Rule`] makes a [`Band`]. Several checks in
//! a row above the band begin a [`Slowdown`]. None of this changes a verdict.

mod band;
mod baseline;
mod detector;
mod rule;
mod sample;
mod slowdown;

pub use band::Band;
pub use baseline::{Baseline, SeenCertificate, is_unusual};
pub use detector::Detector;
pub use rule::{FIRST_SAMPLES, Rule};
pub use sample::{Phase, Sample, Timing, duration_us};
pub use slowdown::{Ending, Slowdown};
