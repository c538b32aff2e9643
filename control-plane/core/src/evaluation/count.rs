//! Updates a region's state from its reports.

use super::OutdatedHistory;
use crate::correlation::{
    CHALLENGE_REASON, CheckReport, LatestCheck, MAX_REPORT_AGE, MonitorRegion, RegionState,
    SlotReport, StateRow, StreakCounter, Thresholds, confirmation, is_inconclusive,
};
use crate::failure_rate::{FailureRateRule, RecentChecks};
use crate::ids::RegionId;
use crate::time::Timestamp;
use hyperverge_protocol::monitor::MonitorSpec;

/// The result of applying reports to a region's state.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RegionUpdate {
    /// The new state row, or `None` if the region is steadily up or has no data yet.
    pub row: Option<StateRow>,
    /// When the region started failing. Only set if a report should trigger confirmation checks,
    /// and the region is still failing after the last report.
    pub streak_started_at: Option<Timestamp>,
    /// The state row at the time of recovery, if a later success has already deleted the row.
    pub recovery_row: Option<StateRow>,
    /// The part of the verdict history that these reports may have invalidated.
    pub outdated_history: Option<OutdatedHistory>,
}

/// Applies a region's `reports`, which may be in any order, to its state `row`.
pub fn count_reports(
    revision: i64,
    thresholds: Thresholds,
    row: Option<StateRow>,
    previous_check: Option<LatestCheck>,
    mut reports: Vec<&SlotReport>,
    now: Timestamp,
) -> RegionUpdate {
    reports.sort_by_key(|report| report.sort_key());
    let row_before_edit = row.clone().filter(|row| row.revision != revision);
    let mut first_started_at = None;
    let mut counter = StreakCounter::new(revision, thresholds, row, previous_check);
    let mut needs_confirmation = false;
    let mut recovered_row = None;
    let mut outdated_history = None;
    let state = |counter: &StreakCounter| counter.row().map_or(RegionState::Up, |row| row.state);
    let mut latest_check_at = counter
        .row()
        .map_or(previous_check.map(|check| check.started_at), |row| row.latest_check_at);

    for report in reports {
        let previous_state = state(&counter);
        let latest_slot = counter.latest_slot();
        counter.record(report, now);
        let SlotReport::Check(check) = report else { continue };
        first_started_at.get_or_insert(check.started_at);

        let changed_row = counter.row().filter(|row| row.state != previous_state);
        if let Some(row) = changed_row {
            let from = row.since.unwrap_or(check.started_at);
            outdated_history = OutdatedHistory { from, is_late: false }.merge(outdated_history);
            recovered_row = (row.state == RegionState::Up).then(|| row.clone());
        }

        // Scheduled checks normally arrive with consecutive numbers. A gap means that the agent
        // sent new results before older ones.
        let is_consecutive = |slot: i64| slot == i64::MIN || (0..=1).contains(&(check.slot - slot));
        if check.confirmation.is_none() && !latest_slot.is_none_or(is_consecutive) {
            let from = latest_check_at.map_or(check.started_at, |at| at.min(check.started_at));
            outdated_history = OutdatedHistory { from, is_late: true }.merge(outdated_history);
        }
        latest_check_at = latest_check_at.max(Some(check.started_at));

        // A failed confirmation check never triggers another confirmation.
        let CheckReport { confirmation: None, started_at, .. } = check else { continue };
        let failures = counter.row().map_or(0, |row| row.failures);
        needs_confirmation |= failing_since(counter.row()).is_some_and(|streak_start| {
            confirmation::may_request(failures, thresholds.fail_after, streak_start, *started_at)
        });
    }

    let row = counter.into_row();
    let streak_started_at = failing_since(row.as_ref()).filter(|_| needs_confirmation);
    let recovered_row = recovered_row
        .or_else(|| recovery_row_after_edit(row_before_edit?, revision, first_started_at?));
    let recovered_row = recovered_row.filter(|_| row.is_none());
    let recovery_row = recovered_row.map(|row| StateRow { observed_at: latest_check_at, ..row });
    RegionUpdate { row, streak_started_at, recovery_row, outdated_history }
}

/// Feeds `reports` into failure rate detection, and applies the result to `regions`.
pub fn update_failure_rate<'a>(
    recent_checks: &mut RecentChecks,
    spec: &MonitorSpec,
    regions: &mut [MonitorRegion],
    reports: impl Iterator<Item = (RegionId, &'a SlotReport)>,
    now: Timestamp,
) {
    let is_trusted = |region_id: RegionId| {
        let region = regions.iter().find(|region| region.region_id == Some(region_id));
        region
            .and_then(|region| region.assignment.as_ref())
            .is_some_and(|assignment| !assignment.distrusted)
    };
    let mut checks: Vec<(RegionId, &CheckReport)> =
        reports.filter_map(|(region_id, report)| Some((region_id, report.as_check()?))).collect();
    checks.retain(|(id, check)| now - check.started_at <= MAX_REPORT_AGE && is_trusted(*id));
    checks.sort_by_key(|(_, check)| check.started_at);

    let rule = FailureRateRule::from_regions(spec, regions);
    recent_checks.expire(rule.as_ref(), now);
    if let Some(rule) = &rule {
        checks
            .into_iter()
            .for_each(|(region_id, check)| recent_checks.record(region_id, check, rule));
    }
    recent_checks.apply_to(regions);
}

/// Builds the `up` state row for a region whose first check after a monitor edit succeeded. Returns
/// `None` if the region wasn't failing before the edit.
fn recovery_row_after_edit(
    row: StateRow,
    revision: i64,
    started_at: Timestamp,
) -> Option<StateRow> {
    let since = row.streak_started_at.filter(|_| row.successes > 0).or(Some(started_at));
    let state = RegionState::Up;
    let reason = None;
    let message = None;
    matches!(row.state, RegionState::Down | RegionState::Degraded).then_some(StateRow {
        revision,
        state,
        since,
        failures: 0,
        successes: 0,
        streak_started_at: None,
        reason,
        message,
        failure: None,
        ..row
    })
}

/// Returns when the current consecutive failures started, if they are worth confirming. A firewall's
/// challenge is, because it also stops real clients.
fn failing_since(row: Option<&StateRow>) -> Option<Timestamp> {
    let row = row.filter(|row| row.failures > 0)?;
    let inconclusive = row.reason.as_deref().is_some_and(is_inconclusive);
    if inconclusive && row.reason.as_deref() != Some(CHALLENGE_REASON) {
        None
    } else {
        row.streak_started_at
    }
}
