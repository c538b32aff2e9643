//! Defines when results count as behind, and when an outage counts as large.
//!
//! An agent's *lag* is the age of the time up to which it has reported every check. The agent may
//! be uploading a backlog, or the control plane may be too busy to store its results. There are
//! three levels:
//!
//! | Lag above | Meaning | Effect |
//! |---|---|---|
//! | [`DELAYED_RESULT_THRESHOLD`] | A batch is overdue | The agent's monitors are polled for missing data, and their history is incomplete |
//! | [`LATE_RESULT_THRESHOLD`] | Results may arrive out of order | Successes don't prove health, history is recalculated, and the correlator yields to ingest |
//! | [`STALE_RESULT_THRESHOLD`] | No slow check explains the lag | `up` is shown as `unknown`, and history waits for the backlog |
//!
//! [`OverloadLimits`] determines when the control plane trades latency for throughput.

use crate::time::{TimeDelta, Timestamp};

/// Maximum time between two batches from a healthy agent. A backlog counts as still arriving for
/// this long after its latest batch.
pub const BATCH_INTERVAL: TimeDelta = TimeDelta::from_secs(10);
/// One batch interval, plus time to deliver the batch.
pub const DELAYED_RESULT_THRESHOLD: TimeDelta = TimeDelta::from_secs(15);
/// One batch interval, plus the 20 seconds for which an unfinished check can hold back a batch.
pub const LATE_RESULT_THRESHOLD: TimeDelta = TimeDelta::from_secs(30);
/// The longest check timeout, plus [`LATE_RESULT_THRESHOLD`].
pub const STALE_RESULT_THRESHOLD: TimeDelta = TimeDelta::from_secs(90);

/// Returns `true` if a result from time `at`, or an agent that has reported up to `at`, is late.
pub fn is_late(at: Timestamp, now: Timestamp) -> bool {
    now - at > LATE_RESULT_THRESHOLD
}

/// The sizes at which an outage is handled differently.
///
/// The control plane uses [`Self::DEFAULT`]. The simulator also uses smaller limits, so that a
/// dozen monitors reach the same decisions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct OverloadLimits {
    /// An outage is large if at least this many monitors are evaluated in one transaction.
    pub large_outage_monitors: usize,
    /// A large outage is huge if more monitor-region pairs than this are failing or recovering. The
    /// rate limits would then reject nearly all rechecks.
    pub huge_outage_pairs: i64,
    /// Maximum number of incidents per deferred transaction when a notification plan is split.
    pub incidents_per_batch: usize,
}

impl OverloadLimits {
    pub const DEFAULT: Self =
        Self { large_outage_monitors: 50, huge_outage_pairs: 3_000, incidents_per_batch: 400 };

    /// Returns `true` if evaluating `monitor_count` monitors together indicates a large outage.
    pub fn is_large_outage(&self, monitor_count: usize) -> bool {
        monitor_count >= self.large_outage_monitors
    }
}
