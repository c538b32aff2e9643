//! The settings of the detector. The campaign `latency` scores them on real series.

use crate::time::{Micros, TimeDelta};
use hyperverge_protocol::monitor::Kind;

/// How many checks a first band needs.
pub const FIRST_SAMPLES: usize = 20;

const MINUTE_MS: TimeDelta = TimeDelta::from_mins(1);
const HOUR_MS: TimeDelta = TimeDelta::from_hours(1);
/// After this time, any slowdown is the usual duration.
pub(super) const LONGEST_SLOWDOWN_MS: TimeDelta = TimeDelta::from_hours(24);

/// How unusual a duration must be, and for how long.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Rule {
    pub interval_ms: TimeDelta,
    /// How many samples the band is made of.
    pub window: usize,
    /// A full window takes one sample in this time, so that it does not follow a slow rise.
    pub spacing_ms: TimeDelta,
    /// The limit is at least this multiple of the median, and at least the margin above it.
    pub ratio: f64,
    pub margin_us: Micros,
    /// How many checks in a row begin a slowdown, and how many end it.
    pub slow_checks: usize,
    pub good_checks: u32,
    /// After this time, a slowdown to less than twice the duration is the usual duration.
    pub adoption_ms: TimeDelta,
}

impl Rule {
    /// The rule for a monitor. Round trips are steady, and move in small steps when a route changes.
    /// A server's answers vary much more.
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
        // Frequent checks have more chances for a run of outliers.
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

    /// How long a slowdown outlives the last successful check. A restart is shorter.
    pub(super) fn gap_ms(&self) -> TimeDelta {
        HOUR_MS + 3 * self.interval_ms
    }
}
