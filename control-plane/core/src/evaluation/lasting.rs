//! Finds outages that only go on. Until their results become too old, only a new result changes them.

use super::{Counted, MonitorChanges, MonitorSnapshot, count_reports};
use crate::correlation::{MonitorRegion, RegionState, SlotReport, StateRow, Thresholds, Verdict};
use crate::failure_rate::RecentChecks;
use hyperverge_protocol::outcome::Outcome;
use uuid::Uuid;

/// Each outage is evaluated at least this often, ms.
pub const LONGEST_UNCHANGED_MS: i64 = 60_000;

/// Until when time alone changes nothing about an evaluated monitor, while its agents report.
/// `None` unless it is down, each region steadily fails or succeeds, and nothing has changed.
pub fn unchanged_until(
    snapshot: &MonitorSnapshot,
    changes: &MonitorChanges,
    now: i64,
) -> Option<i64> {
    let MonitorSnapshot { monitor, state, incident, .. } = snapshot;
    let goes_on = (state.verdict, state.settle_until) == (Verdict::Down, None)
        && incident.as_ref().is_some_and(|open| open.verdict == Verdict::Down)
        && !monitor.recent.is_watched()
        && changes.state.is_none()
        && changes.change.is_none();
    if !goes_on {
        return None;
    }
    let stale_after_ms = Thresholds::of(&monitor.spec).stale_after_ms;
    let interval = i64::try_from(monitor.spec.interval.as_millis()).unwrap_or(i64::MAX);
    let recheck = state.recheck.filter(|it| it.pause_ms < interval).map_or(i64::MAX, |it| it.at);
    let mut until = recheck.min(now + LONGEST_UNCHANGED_MS);
    for seat in &monitor.seats {
        until = until.min(steady_at(seat)?.saturating_add(stale_after_ms));
    }
    (until > now).then_some(until)
}

/// When a region last showed that it keeps failing, or keeps succeeding.
fn steady_at(seat: &MonitorRegion) -> Option<i64> {
    let held = seat.held.as_ref().filter(|held| !held.distrusted)?;
    let Some(row) = &seat.row else { return held.complete_through };
    let fails = (row.state, row.revision) == (RegionState::Down, held.revision) && row.failures > 0;
    row.observed_at.filter(|_| fails)
}

/// An outage for which [`unchanged_until`] has found a time.
#[derive(Debug, Clone)]
pub struct LastingOutage {
    pub until: i64,
    pub recent: RecentChecks,
}

impl LastingOutage {
    /// Counts reports that only repeat what their region has seen. `None` if one is news, so that the
    /// monitor must be evaluated.
    pub fn repeat(
        &self,
        (region_id, revision): (Uuid, i64),
        row: Option<&StateRow>,
        reports: &[SlotReport],
        now: i64,
    ) -> Option<Counted> {
        // A region that stays down and fresh crosses none of the monitor's own thresholds.
        const ANY: Thresholds =
            Thresholds { fail_after: 1, recover_after: 1, stale_after_ms: i64::MAX };
        let repeats = |report: &SlotReport| match row.zip(report.check()) {
            None => report.is_plain(),
            Some((row, check)) => {
                (row.state, row.revision) == (RegionState::Down, revision)
                    && row.failures > 0
                    && (check.outcome, &check.reason) == (Outcome::Fail, &row.reason)
                    && check.confirmation.is_none()
                    && row
                        .newest_at
                        .is_some_and(|at| (at + 1..self.until).contains(&check.started_at))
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
