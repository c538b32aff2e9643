//! Slowdown detector settings. The `latency` test campaign scores them against real data.

use crate::time::{Micros, TimeDelta};
use hyperverge_protocol::monitor::Kind;

/// Number of checks required to compute the initial band.
pub const FIRST_SAMPLES: usize = 20;

const MINUTE_MS: TimeDelta = TimeDelta::from_mins(1);
const HOUR_MS: TimeDelta = TimeDelta::from_hours(1);
/// Any slowdown that lasts this long becomes the new baseline.
pub(super) const LONGEST_SLOWDOWN_MS: TimeDelta = TimeDelta::from_hours(24);

/// Determines how slow checks must be, and for how long, to count as a slowdown.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Rule {
    pub interval_ms: TimeDelta,
    /// Number of samples used to compute the band.
    pub window: usize,
    /// Minimum time between samples once the window is full, so that the baseline doesn't track a
    /// gradual increase.
    pub spacing_ms: TimeDelta,
    /// The band's upper limit is at least this multiple of the median, and at least `margin_us`
    /// above the median.
    pub ratio: f64,
    pub margin_us: Micros,
    /// Number of consecutive slow checks that start a slowdown.
    pub slow_checks: usize,
    /// Number of consecutive normal checks that end a slowdown.
    pub good_checks: u32,
    /// Time after which a slowdown of less than 2x becomes the new baseline.
    pub adoption_ms: TimeDelta,
}

impl Rule {
    /// Returns the settings for a monitor.
    ///
    /// ICMP uses tighter thresholds, because round-trip times are stable and shift in small steps
    /// when a route changes. Server response times vary much more.
    pub fn of(kind: Kind, interval_ms: TimeDelta) -> Self {
        if kind == Kind::Icmp {
            return Self {
                interval_ms,
                window: 30,
                spacing_ms: 3 * MINUTE_MS,
                ratio: 1.05,
                margin_us: Micros::from_millis(5),
                slow_checks: 5,
                good_checks: 8,
                adoption_ms: 90 * MINUTE_MS,
            };
        }

        // Require more evidence at short intervals, where a run of outliers is more likely.
        let (slow_checks, margin_us) = match interval_ms / MINUTE_MS {
            ..5 => (5, Micros::from_millis(50)),
            5..30 => (3, Micros::from_millis(25)),
            _ => (2, Micros::from_millis(10)),
        };
        Self {
            interval_ms,
            window: 168,
            spacing_ms: 8 * MINUTE_MS,
            ratio: 2.0,
            margin_us,
            slow_checks,
            good_checks: 3,
            adoption_ms: LONGEST_SLOWDOWN_MS,
        }
    }

    /// Returns how long a slowdown stays open without a successful check. This is long enough to
    /// survive a restart.
    pub(super) fn gap_ms(&self) -> TimeDelta {
        HOUR_MS + 3 * self.interval_ms
    }
}
