//! Loads a monitor, evaluates it with the production logic and stores the changes. Mirrors
//! `control-plane/services/src/evaluation/`.

use super::database::{Database, IncidentId};
use super::incidents::{lock_open_incident, store_change};
use super::note::ControlEvent;
use crate::world::topology::{MonitorIndex, RegionIndex, Topology};
use hyperverge_control_core::correlation::{
    MonitorRegion, RegionAssignment, VoteEligibility, VoteExclusion, vote_exclusions,
};
use hyperverge_control_core::evaluation::{
    MonitorChanges, MonitorSnapshot, MonitorWithRegions, RegionReports, evaluate as decide,
    plan_recheck,
};
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use std::sync::Arc;

/// Evaluates a monitor against new reports. If `reports` is empty, only time-based transitions
/// apply.
pub(super) fn evaluate(
    db: &mut Database,
    topology: &Topology,
    monitor: MonitorIndex,
    reports: &[RegionReports],
    events: &mut Vec<ControlEvent>,
    now: Timestamp,
) -> Option<(MonitorWithRegions, MonitorChanges)> {
    let decide = |snapshot: &mut _| {
        decide(snapshot, reports, TimeDelta::from_millis(topology.group_wait_ms), now)
    };
    evaluate_with(db, topology, monitor, decide, events, now)
}

/// Evaluates a monitor without new reports, and schedules its next recheck.
pub(super) fn evaluate_and_recheck(
    db: &mut Database,
    topology: &Topology,
    monitor: MonitorIndex,
    events: &mut Vec<ControlEvent>,
    now: Timestamp,
) -> Option<(MonitorWithRegions, MonitorChanges)> {
    let decide = |snapshot: &mut MonitorSnapshot| {
        let mut changes =
            decide(snapshot, &[], TimeDelta::from_millis(topology.group_wait_ms), now);
        plan_recheck(snapshot, &mut changes, now);
        changes
    };
    evaluate_with(db, topology, monitor, decide, events, now)
}

fn evaluate_with(
    db: &mut Database,
    topology: &Topology,
    monitor: MonitorIndex,
    decide: impl FnOnce(&mut MonitorSnapshot) -> MonitorChanges,
    events: &mut Vec<ControlEvent>,
    now: Timestamp,
) -> Option<(MonitorWithRegions, MonitorChanges)> {
    let (mut snapshot, incident) = load_snapshot(db, topology, monitor)?;
    let mut changes = decide(&mut snapshot);
    apply_changes(db, topology, (monitor, incident), &snapshot, &mut changes, events, now);
    if changes.has_remaining_warning {
        evaluate(db, topology, monitor, &[], events, now);
    }
    Some((snapshot.monitor, changes))
}

fn load_snapshot(
    db: &mut Database,
    topology: &Topology,
    monitor: MonitorIndex,
) -> Option<(MonitorSnapshot, Option<IncidentId>)> {
    let state = db.monitor_states.lock(&monitor)?.clone();
    let (id, incident) = lock_open_incident(db, (SubjectKind::Monitor, monitor)).unzip();
    let monitor = load_monitor(db, topology, monitor);
    Some((MonitorSnapshot { monitor, state, incident, results_delayed_until: None }, id))
}

/// Loads a monitor together with the state of its regions.
pub(super) fn load_monitor(
    db: &Database,
    topology: &Topology,
    monitor: MonitorIndex,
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
    let recent_checks = db.recent_checks.get(&monitor).cloned().unwrap_or_default();
    recent_checks.apply_to(&mut regions);

    MonitorWithRegions {
        monitor_id: config.id,
        revision: config.revision,
        spec: Arc::clone(&config.spec),
        regions,
        recent_checks,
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
    let revision = topology.monitors[monitor].revision;
    let current_assignment =
        db.assignments.get(&(monitor, region)).filter(|assignment| assignment.revision == revision);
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
        db.monitor_states.put(monitor, new_state);
    }

    if let Some(change) = changes.change.take() {
        let change = (change, changes.recovered_at);
        store_change(db, (SubjectKind::Monitor, monitor), incident, change, events, now);
    }
}
