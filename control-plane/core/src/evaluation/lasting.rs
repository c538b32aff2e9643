//! A fast path that applies the results of an ongoing outage without evaluating the monitor.

use super::{Counted, LONGEST_UNCHANGED_MS, count_reports};
use crate::correlation::{RegionState, SlotReport, StateRow, Thresholds};
use crate::failure_rate::RecentChecks;
use crate::ids::RegionId;
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::outcome::Outcome;

/// An outage that [`super::unchanged_until`] has found to need no evaluation before `until`.
#[derive(Debug, Clone)]
pub struct LastingOutage {
    pub until: Timestamp,
    pub recent: RecentChecks,
}

impl LastingOutage {
    /// Applies reports that only repeat the region's previous result. Returns `None` if any report
    /// differs, in which case the monitor needs a full evaluation.
    pub fn repeat(
        &self,
        (region_id, revision): (RegionId, i64),
        row: Option<&StateRow>,
        reports: &[SlotReport],
        now: Timestamp,
    ) -> Option<Counted> {
        // The monitor's real thresholds don't matter, because a region that stays down with fresh
        // data can't cross any of them.
        const ANY: Thresholds =
            Thresholds { fail_after: 1, recover_after: 1, stale_after_ms: TimeDelta::MAX };

        let repeats = |report: &SlotReport| match row.zip(report.check()) {
            None => report.is_plain(),
            Some((row, check)) => {
                (row.state, row.revision) == (RegionState::Down, revision)
                    && row.failures > 0
                    && (check.outcome, &check.reason) == (Outcome::Fail, &row.reason)
                    && check.confirmation.is_none()
                    && row.newest_at.is_some_and(|at| {
                        (at + TimeDelta::MILLISECOND..self.until).contains(&check.started_at)
                    })
            }
        };

        let goes_on = (now..=now + LONGEST_UNCHANGED_MS).contains(&self.until)
            && self.recent.ignores_repetition(region_id, row.is_some())
            && reports.iter().all(repeats);
        let count =
            || count_reports((revision, ANY), row.cloned(), None, reports.iter().collect(), now);
        goes_on.then(count).filter(|counted| counted.outdated.is_none())
    }
}
