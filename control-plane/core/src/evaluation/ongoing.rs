//! A fast path that applies the results of an ongoing outage without evaluating the monitor.

use super::{MAX_EVALUATION_INTERVAL, RegionUpdate, count_reports};
use crate::correlation::{RegionState, SlotReport, StateRow, Thresholds};
use crate::failure_rate::RecentChecks;
use crate::ids::RegionId;
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::outcome::Outcome;

/// An outage whose monitor needs no re-evaluation before `until` (see [`super::unchanged_until`]).
#[derive(Debug, Clone)]
pub struct OngoingOutage {
    pub until: Timestamp,
    pub recent_checks: RecentChecks,
}

impl OngoingOutage {
    /// Applies reports that only repeat the region's previous result. Returns `None` if any report
    /// differs, in which case the monitor needs a full evaluation.
    pub fn apply_repeated_reports(
        &self,
        region_id: RegionId,
        revision: i64,
        row: Option<&StateRow>,
        reports: &[SlotReport],
        now: Timestamp,
    ) -> Option<RegionUpdate> {
        // The monitor's real thresholds don't matter, because a region that stays down with fresh
        // data can't cross any of them.
        const PLACEHOLDER_THRESHOLDS: Thresholds =
            Thresholds { fail_after: 1, recover_after: 1, stale_after: TimeDelta::MAX };

        let is_repeat = |report: &SlotReport| match row.zip(report.as_check()) {
            None => report.is_routine(),
            Some((row, check)) => {
                (row.state, row.revision) == (RegionState::Down, revision)
                    && row.failures > 0
                    && (check.outcome, &check.reason) == (Outcome::Fail, &row.reason)
                    && check.confirmation.is_none()
                    && row.latest_check_at.is_some_and(|at| {
                        (at + TimeDelta::MILLISECOND..self.until).contains(&check.started_at)
                    })
            }
        };

        let is_ongoing = (now..=now + MAX_EVALUATION_INTERVAL).contains(&self.until)
            && self.recent_checks.is_unaffected_by_repeat(region_id, row.is_some())
            && reports.iter().all(is_repeat);
        let apply_reports = || {
            count_reports(
                revision,
                PLACEHOLDER_THRESHOLDS,
                row.cloned(),
                None,
                reports.iter().collect(),
                now,
            )
        };
        is_ongoing.then(apply_reports).filter(|update| update.outdated_history.is_none())
    }
}
