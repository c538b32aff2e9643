//! Storage formats for a series: the checks of one monitor in one region.
//!
//! Recent checks are table rows, and older checks are packed. A [`DaySegment`] contains every check
//! due on one UTC day, using a few bytes each, and a [`DaySummary`] contains the aggregates for
//! charts that span months.
//!
//! Packing rounds durations to within 1%, and arrival times to 100 ms while nothing is failing. In
//! a run of identical failures, only the first and last keep the response headers and body sample.
//! All other data is preserved exactly.

mod change;
mod chart;
mod columns;
mod day;
mod facts;
mod histogram;
mod measurements;
mod state_spans;
mod steps;
mod summary;
mod timings;

use crate::history::BatchWatermark;
use crate::results::NewResult;
use crate::time::{Micros, Timestamp, TimestampMicros};

pub use change::max_slowdown_ratios;
pub use chart::{Chart, ChartPoint, PointState};
pub use columns::UnpackError;
pub use day::{DaySegment, PackedCheck};
pub use histogram::{Histogram, RangeHistogram};
pub use measurements::MeasurementChart;
pub use state_spans::{RegionStateSpan, build_state_spans};
pub use steps::DurationBucket;
pub use summary::{DaySummary, QUARTERS_PER_DAY, QuarterDaySummary};
pub use timings::unpack_timings;

/// Length of a UTC day in microseconds.
pub const UTC_DAY_LENGTH: Micros = Micros::from_secs(86_400);

/// A stored check result, with the agent that reported it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredCheck {
    pub agent_id: String,
    /// When the result was stored.
    pub received_at: Timestamp,
    /// The time up to which the agent had reported all of its results when it uploaded this check.
    pub complete_through: BatchWatermark,
    /// The check result. Its `confirmation_index` is negative if its times are relative to the
    /// host's boot instead of absolute.
    pub row: NewResult,
}

impl StoredCheck {
    /// Returns the key that orders and uniquely identifies checks within a series.
    pub fn sort_key(&self) -> (TimestampMicros, i64, i64) {
        (self.row.due, self.row.revision, self.row.confirmation_index)
    }

    /// Returns `true` if the check's times are only known relative to the host's boot. This happens
    /// if the agent never reached the control plane during that boot.
    pub fn is_undated(&self) -> bool {
        self.row.confirmation_index < 0
    }
}

/// Converts a Unix time in microseconds to the number of UTC days since the epoch.
pub fn epoch_day(timestamp: TimestampMicros) -> i64 {
    timestamp.div_euclid(UTC_DAY_LENGTH)
}
