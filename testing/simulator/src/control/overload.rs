//! Loads and stores the state behind the decisions for large outages and backlogs. Mirrors
//! `control-plane/store/src/states/` and `control-plane/gateway/src/ingest/ongoing_outages.rs`.

use super::confirmations;
use super::database::{AssignmentRow, Database};
use crate::world::topology::{MonitorIndex, Topology};
use hyperverge_control_core::correlation::Verdict;
use hyperverge_control_core::evaluation::{
    MAX_EVALUATION_INTERVAL, OngoingOutage, OutageSize, RegionReports,
};
use hyperverge_control_core::liveness::listening_since;
use hyperverge_control_core::overload::{DELAYED_RESULT_THRESHOLD, is_late};
use hyperverge_control_core::time::Timestamp;

/// Returns the size of the outage, given the monitors that are being evaluated together.
pub(super) fn load_outage_size(
    db: &Database,
    topology: &Topology,
    monitors: &[MonitorIndex],
    now: Timestamp,
) -> OutageSize {
    let limits = &topology.overload_limits;
    if !limits.is_large_outage(monitors.len()) {
        return OutageSize::Small;
    }

    let unhealthy_pairs =
        db.region_states.iter().filter(|(_, row)| row.streak_started_at.is_some());
    if i64::try_from(unhealthy_pairs.count()).unwrap_or(i64::MAX) > limits.huge_outage_pairs {
        return OutageSize::Huge;
    }
    let mut budget = confirmations::load_budget(db, topology, &[], now);
    confirmations::load_reserves(&mut budget, topology, monitors);
    OutageSize::Large(budget)
}

/// Returns `true` if periodic evaluation skips the monitor, because its state can't change yet and
/// none of its agents is overdue.
pub(super) fn is_evaluation_postponed(
    db: &Database,
    monitor: MonitorIndex,
    now: Timestamp,
) -> bool {
    let is_overdue = |assignment: &AssignmentRow| {
        let interval = assignment.slots.interval_ms;
        db.complete_through.get(&assignment.agent).is_none_or(|at| {
            let expected_range = now - 2 * interval..=now + DELAYED_RESULT_THRESHOLD;
            (now - *at).abs() > DELAYED_RESULT_THRESHOLD
                && (!expected_range.contains(at) || *at < assignment.assigned_at + interval)
        })
    };
    let valid_range = now..=now + MAX_EVALUATION_INTERVAL;
    db.unchanged_until.get(&monitor).is_some_and(|until| valid_range.contains(until))
        && !assignments(db, monitor).any(is_overdue)
}

/// Makes a monitor due for evaluation again after one of its inputs has changed.
pub(super) fn request_evaluation(db: &mut Database, monitor: MonitorIndex) {
    let is_down =
        db.monitor_states.get(&monitor).is_some_and(|state| state.verdict == Verdict::Down);
    if is_down || db.unchanged_until.contains(&monitor) {
        db.monitor_states.lock(&monitor);
        db.unchanged_until.remove(&monitor);
    }
}

/// Stores reports that only repeat an ongoing outage. Returns `false` without storing anything if
/// the monitor needs a full evaluation.
pub(super) fn record_repeated_failures(
    db: &mut Database,
    topology: &Topology,
    monitor: MonitorIndex,
    reports: &[RegionReports],
    now: Timestamp,
) -> bool {
    let Some(until) = db.unchanged_until.get(&monitor).copied().filter(|until| *until > now) else {
        return false;
    };
    if db.monitor_states.lock(&monitor).is_none_or(|state| state.verdict != Verdict::Down) {
        return false;
    }

    let recent_checks = db.recent_checks.get(&monitor).cloned().unwrap_or_default();
    let outage = OngoingOutage { until, recent_checks };
    let revision = topology.monitors[monitor].revision;
    let updates = reports.iter().map(|region| {
        let key = (monitor, *topology.region_by_id.get(&region.region_id)?);
        let row = db.region_states.get(&key);
        let update =
            outage.apply_repeated_reports(region.region_id, revision, row, &region.reports, now)?;
        Some((key, row.and(update.row)))
    });
    let Some(updates) = updates.collect::<Option<Vec<_>>>() else { return false };

    for (key, row) in updates {
        if let Some(row) = row {
            db.region_states.put(key, row);
        }
    }
    true
}

/// Returns until when results were merely delayed, if the monitor has no data.
pub(super) fn results_delayed_until(
    db: &Database,
    monitor: MonitorIndex,
    verdict: Verdict,
    now: Timestamp,
) -> Option<Timestamp> {
    if verdict != Verdict::Unknown {
        return None;
    }
    let upload_times = assignments(db, monitor).filter_map(|assignment| {
        let received_at = *db.backlog_received_at.get(&assignment.agent)?;
        is_late(*db.complete_through.get(&assignment.agent)?, received_at).then_some(received_at)
    });
    upload_times.chain([listening_since(&db.presence, now)]).max()
}

fn assignments(db: &Database, monitor: MonitorIndex) -> impl Iterator<Item = &AssignmentRow> {
    db.assignments.range((monitor, 0)..(monitor + 1, 0)).map(|(_, assignment)| assignment)
}
