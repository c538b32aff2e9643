//! How the checks of a series are stored. A series has the checks of one monitor in one region.
//!
//! Recent checks are rows of a table. Older ones are packed: a [`Day`] has all checks that were due
//! on one UTC day, in a few bytes each, and a [`Summary`] has the numbers for charts of months.
//! Packing rounds durations to 1 %, and the arrival of a check to 100 ms while nothing fails. Of
//! equal failures in a row, only the first and the last keep the headers and the beginning of the
//! answer. Everything else stays exact.

mod change;
mod chart;
mod columns;
mod day;
mod facts;
mod histogram;
mod lane;
mod measurements;
mod steps;
mod summary;
mod timings;

use crate::history::Through;
use crate::results::NewResult;
use crate::time::{Micros, Timestamp, TimestampMicros};

pub use change::greatest_change;
pub use chart::{Chart, ChartPoint, PointState};
pub use columns::Unreadable;
pub use day::{Day, PackedCheck};
pub use histogram::{Histogram, PackedRange};
pub use lane::{LaneSpan, lane};
pub use measurements::MeasurementChart;
pub use steps::Step;
pub use summary::{QUARTERS, Quarter, Summary};
pub use timings::packed_timings;

/// Length of a UTC day, µs.
pub const DAY_US: Micros = Micros::from_secs(86_400);

/// A stored check with where it came from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredCheck {
    pub agent_id: String,
    /// When it was stored, ms.
    pub received_at: Timestamp,
    /// How far its agent had reported with the same batch.
    pub through: Through,
    /// Its `burst_index` is below 0 if the check has no date.
    pub row: NewResult,
}

impl StoredCheck {
    /// The order within a series. A key is stored once.
    pub fn key(&self) -> (TimestampMicros, i64, i64) {
        (self.row.due_us, self.row.revision, self.row.burst_index)
    }

    /// Whether its times count from a boot of the host in which the agent never reached the control
    /// plane.
    pub fn is_undated(&self) -> bool {
        self.row.burst_index < 0
    }
}

/// The UTC day of a time in µs, counted from the Unix epoch.
pub fn day_of(due_us: TimestampMicros) -> i64 {
    due_us.div_euclid(DAY_US)
}
