//! Learns each series' baseline response time and detects slowdowns.
//!
//! A [`Detector`] keeps a window of recent response times, and derives a [`Band`] of normal values
//! according to a [`DetectorConfig`]. Several consecutive checks above the band start a
//! [`Slowdown`]. Slowdowns never affect the verdict.

mod band;
mod baseline;
mod detector;
mod rule;
mod sample;
mod slowdown;

pub use band::Band;
pub use baseline::{Baseline, ObservedCertificate, is_unusual};
pub use detector::Detector;
pub use rule::{DetectorConfig, MIN_SAMPLES};
pub use sample::{Phase, Sample, Timing, duration};
pub use slowdown::{Slowdown, SlowdownEndReason};
