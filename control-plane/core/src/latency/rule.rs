//! Slowdown detector settings. The `latency` test campaign scores them against real data.

use crate::time::{Micros, TimeDelta};
use hyperverge_protocol::monitor::Kind;

/// Number of checks required to compute the first response time baseline.
pub const MIN_SAMPLES: usize = 20;

const MINUTE: TimeDelta = TimeDelta::from_mins(1);
const HOUR: TimeDelta = TimeDelta::from_hours(1);
/// Any slowdown that lasts this long becomes the new baseline.
pub(super) const MAX_SLOWDOWN_DURATION: TimeDelta = TimeDelta::from_hours(24);

/// Determines how slow checks must be, and for how long, to count as a slowdown.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct DetectorConfig {
    pub interval: TimeDelta,
    /// Number of samples used to compute the baseline.
    pub window_size: usize,
    /// Minimum time between samples once the window is full, so that the baseline doesn't track a
    /// gradual increase.
    pub sample_spacing: TimeDelta,
    /// A check is only slow if it exceeds this multiple of the median response time, and also
    /// exceeds the median by `margin`.
    pub ratio: f64,
    pub margin: Micros,
    /// Number of consecutive slow checks that start a slowdown.
    pub slow_checks: usize,
    /// Number of consecutive normal checks that end a slowdown.
    pub recovery_checks: u32,
    /// Time after which a slowdown of less than 2x becomes the new baseline.
    pub rebaseline_after: TimeDelta,
}

impl DetectorConfig {
    /// Returns the settings for a monitor.
    ///
    /// ICMP uses tighter thresholds, because round-trip times are stable and shift in small steps
    /// when a route changes. Server response times vary much more.
    pub fn new(kind: Kind, interval: TimeDelta) -> Self {
        if kind == Kind::Icmp {
            return Self {
                interval,
                window_size: 30,
                sample_spacing: 3 * MINUTE,
                ratio: 1.05,
                margin: Micros::from_millis(5),
                slow_checks: 5,
                recovery_checks: 8,
                rebaseline_after: 90 * MINUTE,
            };
        }

        // Require more evidence at short intervals, where a run of outliers is more likely.
        let (slow_checks, margin) = match interval / MINUTE {
            ..5 => (5, Micros::from_millis(50)),
            5..30 => (3, Micros::from_millis(25)),
            _ => (2, Micros::from_millis(10)),
        };
        Self {
            interval,
            window_size: 168,
            sample_spacing: 8 * MINUTE,
            ratio: 2.0,
            margin,
            slow_checks,
            recovery_checks: 3,
            rebaseline_after: MAX_SLOWDOWN_DURATION,
        }
    }

    /// Returns how long a slowdown stays open without a successful check. This is long enough to
    /// survive a restart.
    pub(super) fn max_gap(&self) -> TimeDelta {
        HOUR + 3 * self.interval
    }
}
