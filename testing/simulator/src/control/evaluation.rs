//! Loads a monitor, evaluates it with the production logic and stores the changes. Mirrors
//! `control-plane/services/src/evaluation/`.

use super::database::{Database, IncidentId};
use super::incidents::{lock_open_incident, store_change};
use super::note::{ControlEvent, OverloadDecision};
use super::overload;
use super::{history, jobs, marks, queue};
use crate::world::topology::{MonitorIndex, RegionIndex, Topology};
use hyperverge_control_core::correlation::{
    MonitorRegion, RegionAssignment, VoteEligibility, VoteExclusion, vote_exclusions,
};
use hyperverge_control_core::evaluation::{
    MonitorChanges, MonitorSnapshot, MonitorWithRegions, OutageSize, RecheckAvailability,
    RegionReports, evaluate as decide,
};
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use std::sync::Arc;

/// Evaluates monitors against the new reports that `take_reports` returns. For a monitor without
/// reports, only time-based transitions apply.
pub(super) fn evaluate(
    db: &mut Database,
    topology: &Topology,
    monitors: &[MonitorIndex],
    take_reports: &mut dyn FnMut(MonitorIndex) -> Vec<RegionReports>,
    events: &mut Vec<ControlEvent>,
    now: Timestamp,
) -> Vec<(MonitorWithRegions, MonitorChanges)> {
    let group_wait = TimeDelta::from_millis(topology.group_wait_ms);
    let outage_size = overload::load_outage_size(db, topology, monitors, now);
    let decide = |monitor, snapshot: &mut MonitorSnapshot| {
        decide(snapshot, &take_reports(monitor), group_wait, now)
    };
    evaluate_with(db, topology, monitors, &outage_size, decide, events, now)
}

/// Evaluates monitors without new reports, and schedules their next rechecks.
pub(super) fn evaluate_and_recheck(
    db: &mut Database,
    topology: &Topology,
    monitors: &[MonitorIndex],
    events: &mut Vec<ControlEvent>,
    now: Timestamp,
) -> Vec<(MonitorWithRegions, MonitorChanges)> {
    let group_wait = TimeDelta::from_millis(topology.group_wait_ms);
    let outage_size = overload::load_outage_size(db, topology, monitors, now);
    let decide = |_, snapshot: &mut MonitorSnapshot| {
        outage_size.evaluate_and_recheck(snapshot, group_wait, now)
    };
    evaluate_with(db, topology, monitors, &outage_size, decide, events, now)
}

fn evaluate_with(
    db: &mut Database,
    topology: &Topology,
    monitors: &[MonitorIndex],
    outage_size: &OutageSize,
    mut decide: impl FnMut(MonitorIndex, &mut MonitorSnapshot) -> MonitorChanges,
    events: &mut Vec<ControlEvent>,
    now: Timestamp,
) -> Vec<(MonitorWithRegions, MonitorChanges)> {
    let mut evaluations = Vec::new();
    let mut monitors_with_warning = Vec::new();
    for &monitor in monitors {
        let Some((mut snapshot, incident)) = load_snapshot(db, topology, monitor, now) else {
            continue;
        };
        let mut changes = decide(monitor, &mut snapshot);

        let deferrals = outage_size.defer_work(&snapshot, &mut changes, now);
        match deferrals.unchanged_until {
            Some(until) => db.unchanged_until.put(monitor, until),
            None => db.unchanged_until.remove(&monitor),
        }
        let is_rate_limited =
            outage_size.recheck_availability(&snapshot) == RecheckAvailability::RateLimited;
        let decisions = [
            deferrals.unchanged_until.map(|_| OverloadDecision::EvaluationPostponed),
            deferrals.regions_due_at.map(|_| OverloadDecision::RegionsAwaited),
            is_rate_limited.then_some(OverloadDecision::RecheckWithheld),
        ];
        events.extend(decisions.into_iter().flatten().map(ControlEvent::Overloaded));

        changes.outdated_history.take_if(|_| topology.monitors[monitor].is_job());
        if let Some(outdated) = changes.outdated_history {
            marks::mark_outdated(db, monitor, outdated, deferrals.regions_due_at, now);
        }
        apply_changes(db, topology, (monitor, incident), &snapshot, &mut changes, events, now);
        if changes.has_remaining_warning {
            monitors_with_warning.push(monitor);
        }
        evaluations.push((snapshot.monitor, changes));
    }

    if !monitors_with_warning.is_empty() {
        evaluate(db, topology, &monitors_with_warning, &mut |_| Vec::new(), events, now);
    }
    evaluations
}

fn load_snapshot(
    db: &mut Database,
    topology: &Topology,
    monitor: MonitorIndex,
    now: Timestamp,
) -> Option<(MonitorSnapshot, Option<IncidentId>)> {
    let state = db.monitor_states.lock(&monitor)?.clone();
    let (id, incident) = lock_open_incident(db, (SubjectKind::Monitor, monitor)).unzip();
    let results_delayed_until = overload::results_delayed_until(db, monitor, state.verdict, now);
    let monitor = load_monitor(db, topology, monitor, now);
    Some((MonitorSnapshot { monitor, state, incident, results_delayed_until }, id))
}

/// Loads a monitor together with the state of its regions.
pub(super) fn load_monitor(
    db: &Database,
    topology: &Topology,
    monitor: MonitorIndex,
    now: Timestamp,
) -> MonitorWithRegions {
    let config = &topology.monitors[monitor];
    let eligibility = |region: &RegionIndex| VoteEligibility {
        able_at: db.first_check_at.get(&(monitor, *region)).copied(),
        assigned_at: db.assignments.get(&(monitor, *region)).map(|current| current.assigned_at),
        // Simulated agents never reject checks and are never revoked.
        ..VoteEligibility::default()
    };
    let exclusions = vote_exclusions(&config.regions.iter().map(eligibility).collect::<Vec<_>>());
    let regions = config.regions.iter().zip(exclusions);
    let last_edit =
        db.revisions.get(&(monitor, config.revision)).filter(|revision| revision.number > 1);
    let mut regions: Vec<MonitorRegion> = regions
        .map(|(region, exclusion)| load_region(db, topology, monitor, *region, exclusion))
        .collect();
    regions.extend(config.is_job().then(|| jobs::load_region(db, config, monitor, now)));
    let recent_checks = db.recent_checks.get(&monitor).cloned().unwrap_or_default();
    recent_checks.apply_to(&mut regions);

    MonitorWithRegions {
        monitor_id: config.id,
        revision: config.revision,
        spec: Arc::clone(&config.spec),
        regions,
        recent_checks,
        check_revision: config.check_revision,
        revised_at: last_edit.map(|revision| revision.created_at),
    }
}

fn load_region(
    db: &Database,
    topology: &Topology,
    monitor: MonitorIndex,
    region: RegionIndex,
    vote_exclusion: Option<VoteExclusion>,
) -> MonitorRegion {
    let config = &topology.monitors[monitor];
    let current_assignment = db.assignments.get(&(monitor, region));
    MonitorRegion {
        region: topology.regions[region].name.clone(),
        region_id: Some(topology.regions[region].id),
        assignment: current_assignment.map(|current| RegionAssignment {
            revision: current.revision,
            first_slot: current.first_slot,
            slots: current.slots,
            predecessor_complete_through: current.previous_agent_watermark,
            complete_through: db.complete_through.get(&current.agent).copied(),
            distrusted: db.distrusted.get(&current.agent).is_some(),
        }),
        row: db.region_states.get(&(monitor, region)).cloned(),
        mismatch: None,
        vote_exclusion,
        failure_rate: None,
    }
    .for_check(config.check_revision..=config.revision)
}

fn apply_changes(
    db: &mut Database,
    topology: &Topology,
    (monitor, incident): (MonitorIndex, Option<IncidentId>),
    snapshot: &MonitorSnapshot,
    changes: &mut MonitorChanges,
    events: &mut Vec<ControlEvent>,
    now: Timestamp,
) {
    for (region_id, row) in std::mem::take(&mut changes.rows) {
        let Some(region) = topology.region_by_id.get(&region_id) else { continue };
        match row {
            Some(row) => db.region_states.put((monitor, *region), row),
            None => db.region_states.remove(&(monitor, *region)),
        }
    }
    changes
        .recent_checks
        .take()
        .into_iter()
        .for_each(|recent| db.recent_checks.put(monitor, recent));

    let previous_state = &snapshot.state;
    if let (Some(new_state), Some(input)) = (changes.state.take(), &changes.input) {
        if (new_state.verdict, new_state.scope) != (previous_state.verdict, previous_state.scope) {
            events.push(ControlEvent::VerdictChanged {
                monitor,
                from: previous_state.verdict,
                to: new_state.verdict,
                scope: new_state.scope,
                since: new_state.since.as_millis(),
                evaluation: Box::new(input.evaluation.clone()),
            });
        }
        if new_state.verdict != previous_state.verdict {
            history::append_verdict(db, monitor, &new_state, now);
        }
        db.monitor_states.put(monitor, new_state);
    }

    if let Some(change) = changes.change.take() {
        let is_alert = change.intent.is_some_and(|intent| !intent.is_low_priority);
        let change = (change, changes.recovered_at);
        let id = store_change(db, (SubjectKind::Monitor, monitor), incident, change, events, now);
        if changes.recovered_at.is_some() && changes.outdated_history.is_some() {
            queue::defer_recovery(db, monitor, id, changes.is_recovery_uncertain, now);
        } else if is_alert {
            queue::prepare_alert(db, topology, monitor, now);
        }
    }
}
