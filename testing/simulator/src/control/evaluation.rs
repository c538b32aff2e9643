//! Loads a monitor, evaluates it with the production logic and stores the changes. Mirrors
//! `control-plane/services/src/evaluation/`.

use super::database::{Database, IncidentId};
use super::incidents::{open_of, record};
use super::note::Note;
use crate::world::cast::{Cast, MonitorIndex, RegionIndex};
use hyperverge_control_core::correlation::{
    VoteEligibility, MonitorRegion, VoteExclusion, RegionAssignment, vote_exclusions,
};
use hyperverge_control_core::evaluation::{
    MonitorChanges, MonitorSnapshot, RegionReports, MonitorWithRegions, evaluate as decide,
    plan_recheck,
};
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use std::sync::Arc;

/// Evaluates a monitor against new reports. If `reports` is empty, only time-based transitions
/// apply.
pub(super) fn evaluate(
    db: &mut Database,
    cast: &Cast,
    monitor: MonitorIndex,
    reports: &[RegionReports],
    notes: &mut Vec<Note>,
    now: Timestamp,
) -> Option<(MonitorWithRegions, MonitorChanges)> {
    let decide =
        |snapshot: &mut _| decide(snapshot, reports, TimeDelta::from_millis(cast.group_wait), now);
    evaluate_by(db, cast, monitor, decide, notes, now)
}

/// Evaluates a monitor without new reports, and schedules its next recheck.
pub(super) fn evaluate_and_recheck(
    db: &mut Database,
    cast: &Cast,
    monitor: MonitorIndex,
    notes: &mut Vec<Note>,
    now: Timestamp,
) -> Option<(MonitorWithRegions, MonitorChanges)> {
    let decide = |snapshot: &mut MonitorSnapshot| {
        let mut changes = decide(snapshot, &[], TimeDelta::from_millis(cast.group_wait), now);
        plan_recheck(snapshot, &mut changes, now);
        changes
    };
    evaluate_by(db, cast, monitor, decide, notes, now)
}

fn evaluate_by(
    db: &mut Database,
    cast: &Cast,
    monitor: MonitorIndex,
    decide: impl FnOnce(&mut MonitorSnapshot) -> MonitorChanges,
    notes: &mut Vec<Note>,
    now: Timestamp,
) -> Option<(MonitorWithRegions, MonitorChanges)> {
    let (mut snapshot, incident) = load(db, cast, monitor)?;
    let mut changes = decide(&mut snapshot);
    apply(db, cast, (monitor, incident), &snapshot, &mut changes, notes, now);
    if changes.has_remaining_warning {
        evaluate(db, cast, monitor, &[], notes, now);
    }
    Some((snapshot.monitor, changes))
}

fn load(
    db: &mut Database,
    cast: &Cast,
    monitor: MonitorIndex,
) -> Option<(MonitorSnapshot, Option<IncidentId>)> {
    let state = db.monitor_states.lock(&monitor)?.clone();
    let (id, incident) = open_of(db, (SubjectKind::Monitor, monitor)).unzip();
    let monitor = watched(db, cast, monitor);
    Some((MonitorSnapshot { monitor, state, incident, results_delayed_until: None }, id))
}

/// Loads a monitor together with the state of its regions.
pub(super) fn watched(db: &Database, cast: &Cast, monitor: MonitorIndex) -> MonitorWithRegions {
    let watched = &cast.monitors[monitor];
    let ability = |region: &RegionIndex| VoteEligibility {
        able_at: db.able.get(&(monitor, *region)).copied(),
        assigned_at: db.current.get(&(monitor, *region)).map(|current| current.assigned_at),
        // Simulated agents never reject checks and are never revoked.
        ..VoteEligibility::default()
    };
    let no_votes = vote_exclusions(&watched.seats.iter().map(ability).collect::<Vec<_>>());
    let seats = watched.seats.iter().zip(no_votes);
    let revised = db.revisions.get(&(monitor, watched.revision)).filter(|it| it.number > 1);
    let mut seats: Vec<MonitorRegion> =
        seats.map(|(region, no_vote)| seat(db, cast, (monitor, *region), no_vote)).collect();
    let recent = db.recent.get(&monitor).cloned().unwrap_or_default();
    recent.apply_to(&mut seats);

    MonitorWithRegions {
        monitor_id: watched.id,
        revision: watched.revision,
        spec: Arc::clone(&watched.spec),
        regions: seats,
        recent_checks: recent,
        revised_at: revised.map(|revision| revision.created_at),
    }
}

fn seat(
    db: &Database,
    cast: &Cast,
    (monitor, region): (MonitorIndex, RegionIndex),
    no_vote: Option<VoteExclusion>,
) -> MonitorRegion {
    let revision = cast.monitors[monitor].revision;
    let current = db.current.get(&(monitor, region)).filter(|it| it.revision == revision);
    MonitorRegion {
        region: cast.regions[region].name.clone(),
        region_id: Some(cast.regions[region].id),
        assignment: current.map(|current| RegionAssignment {
            revision: current.revision,
            first_slot: current.first_slot,
            slots: current.slots,
            predecessor_complete_through: current.predecessor_through,
            complete_through: db.complete.get(&current.agent).copied(),
            distrusted: db.distrusted.get(&current.agent).is_some(),
        }),
        row: db.region_states.get(&(monitor, region)).cloned(),
        mismatch: None,
        vote_exclusion: no_vote,
        failure_rate: None,
    }
}

fn apply(
    db: &mut Database,
    cast: &Cast,
    (monitor, incident): (MonitorIndex, Option<IncidentId>),
    snapshot: &MonitorSnapshot,
    changes: &mut MonitorChanges,
    notes: &mut Vec<Note>,
    now: Timestamp,
) {
    for (region_id, row) in std::mem::take(&mut changes.rows) {
        let Some(region) = cast.region_by_id.get(&region_id) else { continue };
        match row {
            Some(row) => db.region_states.put((monitor, *region), row),
            None => db.region_states.remove(&(monitor, *region)),
        }
    }
    changes.recent_checks.take().into_iter().for_each(|recent| db.recent.put(monitor, recent));

    let before = &snapshot.state;
    if let (Some(next), Some(input)) = (changes.state.take(), &changes.input) {
        if (next.verdict, next.scope) != (before.verdict, before.scope) {
            notes.push(Note::Verdict {
                monitor,
                from: before.verdict,
                to: next.verdict,
                scope: next.scope,
                since: next.since.as_millis(),
                evaluation: Box::new(input.evaluation.clone()),
            });
        }
        db.monitor_states.put(monitor, next);
    }

    if let Some(change) = changes.change.take() {
        let change = (change, changes.recovered_at);
        record(db, (SubjectKind::Monitor, monitor), incident, change, notes, now);
    }
}
