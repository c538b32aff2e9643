//! Counts the results of an outage that only goes on, without an evaluation.

use super::{Counted, LONGEST_UNCHANGED_MS, count_reports};
use crate::correlation::{RegionState, SlotReport, StateRow, Thresholds};
use crate::failure_rate::RecentChecks;
use crate::ids::RegionId;
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::outcome::Outcome;

/// A monitor that is down, and for which [`super::unchanged_until`] has found a time.
#[derive(Debug, Clone)]
pub struct LastingOutage {
    pub until: Timestamp,
    pub recent: RecentChecks,
}

impl LastingOutage {
    /// Counts reports that only repeat what their region has seen. `None` if one is news, so that the
    /// monitor must be evaluated.
    pub fn repeat(
        &self,
        (region_id, revision): (RegionId, i64),
        row: Option<&StateRow>,
        reports: &[SlotReport],
        now: Timestamp,
    ) -> Option<Counted> {
        // A region that stays down and fresh crosses none of the monitor's own thresholds.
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
