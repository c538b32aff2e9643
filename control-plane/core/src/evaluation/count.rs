//! Updates a region's state from its reports.

use super::Outdated;
use crate::correlation::{
    CheckReport, HISTORY_AFTER_MS, MonitorRegion, Newest, RegionState, SlotReport, StateRow,
    StreakCounter, Thresholds, confirmation, is_inconclusive,
};
use crate::failure_rate::{RateRule, RecentChecks};
use crate::ids::RegionId;
use crate::time::Timestamp;
use hyperverge_protocol::monitor::MonitorSpec;

/// The result of applying reports to a region's state.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Counted {
    /// The new state row, or `None` if the region is steadily up or has no data yet.
    pub row: Option<StateRow>,
    /// When the current failure streak started, if any report qualifies for a confirmation. `None`
    /// if the last report ended the streak.
    pub streak_began_at: Option<Timestamp>,
    /// The state row at the time of recovery, if a later success has already deleted the row.
    pub recovered: Option<StateRow>,
    /// The part of the verdict history that these reports may have invalidated.
    pub outdated: Option<Outdated>,
}

/// Applies a region's `reports`, which may be in any order, to its state `row`.
pub fn count_reports(
    (revision, thresholds): (i64, Thresholds),
    row: Option<StateRow>,
    newest_before: Option<Newest>,
    mut reports: Vec<&SlotReport>,
    now: Timestamp,
) -> Counted {
    reports.sort_by_key(|report| report.order());
    let before_edit = row.clone().filter(|row| row.revision != revision);
    let mut first_started_at = None;
    let mut counter = StreakCounter::new(revision, thresholds, row, newest_before);
    let (mut asks, mut recovered, mut outdated) = (false, None, None);
    let state = |counter: &StreakCounter| counter.row().map_or(RegionState::Up, |row| row.state);
    let mut newest_at =
        counter.row().map_or(newest_before.map(|check| check.started_at), |row| row.newest_at);

    for report in reports {
        let (before, newest_slot) = (state(&counter), counter.newest_slot());
        counter.step(report, now);
        let SlotReport::Check(check) = report else { continue };
        first_started_at.get_or_insert(check.started_at);

        let changed = counter.row().filter(|row| row.state != before);
        if let Some(row) = changed {
            let from = row.since.unwrap_or(check.started_at);
            outdated = Outdated { from, is_late: false }.and(outdated);
            recovered = (row.state == RegionState::Up).then(|| row.clone());
        }

        // Scheduled checks normally arrive in consecutive slots. A gap means that new results were
        // sent ahead of a backlog.
        let is_next = |slot: i64| slot == i64::MIN || (0..=1).contains(&(check.slot - slot));
        if check.confirmation.is_none() && !newest_slot.is_none_or(is_next) {
            let from = newest_at.map_or(check.started_at, |at| at.min(check.started_at));
            outdated = Outdated { from, is_late: true }.and(outdated);
        }
        newest_at = newest_at.max(Some(check.started_at));

        // A failed confirmation check never triggers another confirmation.
        let CheckReport { confirmation: None, started_at, .. } = check else { continue };
        let failures = counter.row().map_or(0, |row| row.failures);
        asks |= failing_since(counter.row()).is_some_and(|began| {
            confirmation::may_ask(failures, thresholds.fail_after, began, *started_at)
        });
    }

    let row = counter.into_row();
    let streak_began_at = failing_since(row.as_ref()).filter(|_| asks);
    let recovered =
        recovered.or_else(|| recovered_by_edit(before_edit?, revision, first_started_at?));
    let recovered = recovered.filter(|_| row.is_none());
    let recovered = recovered.map(|row| StateRow { observed_at: newest_at, ..row });
    Counted { row, streak_began_at, recovered, outdated }
}

/// Feeds `reports` into failure rate detection, and applies the result to `regions`.
pub fn count_for_rate<'a>(
    recent: &mut RecentChecks,
    (spec, seats): (&MonitorSpec, &mut [MonitorRegion]),
    reports: impl Iterator<Item = (RegionId, &'a SlotReport)>,
    now: Timestamp,
) {
    let counts = |region_id: RegionId| {
        let seat = seats.iter().find(|seat| seat.region_id == Some(region_id));
        seat.and_then(|seat| seat.held.as_ref()).is_some_and(|held| !held.distrusted)
    };
    let mut checks: Vec<(RegionId, &CheckReport)> =
        reports.filter_map(|(region_id, report)| Some((region_id, report.check()?))).collect();
    checks.retain(|(id, check)| now - check.started_at <= HISTORY_AFTER_MS && counts(*id));
    checks.sort_by_key(|(_, check)| check.started_at);

    let rule = RateRule::of(spec, seats);
    recent.expire(rule.as_ref(), now);
    if let Some(rule) = &rule {
        checks.into_iter().for_each(|(region_id, check)| recent.count(region_id, check, rule));
    }
    recent.apply(seats);
}

/// Builds the recovery row for a region whose first check after an edit succeeded. Returns `None`
/// if the region wasn't failing before the edit.
fn recovered_by_edit(row: StateRow, revision: i64, started_at: Timestamp) -> Option<StateRow> {
    let since = row.streak_began.filter(|_| row.successes > 0).or(Some(started_at));
    let (state, reason, message) = (RegionState::Up, None, None);
    matches!(row.state, RegionState::Down | RegionState::Degraded).then_some(StateRow {
        revision,
        state,
        since,
        failures: 0,
        successes: 0,
        streak_began: None,
        reason,
        message,
        failure: None,
        ..row
    })
}

/// Returns when the current failure streak started, unless its failures are inconclusive.
fn failing_since(row: Option<&StateRow>) -> Option<Timestamp> {
    let row = row.filter(|row| row.failures > 0)?;
    let inconclusive = row.reason.as_deref().is_some_and(is_inconclusive);
    if inconclusive { None } else { row.streak_began }
}
