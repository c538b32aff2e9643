//! Recalculates outdated verdict history. Mirrors `control-plane/scheduler/src/record/`.

use super::database::{AssignmentRow, Database, OutdatedRow};
use super::incidents::number_to_uuid;
use super::note::ControlEvent;
use super::{history, marks, queue, repair};
use crate::world::topology::{MonitorIndex, Topology};
use hyperverge_control_core::correlation::RegionState;
use hyperverge_control_core::evaluation::MonitorState;
use hyperverge_control_core::incident::Incident;
use hyperverge_control_core::notification::NoticeKind;
use hyperverge_control_core::record::{
    OFFLINE_AGENT_GRACE, PendingSegment, RecalculationStep, RecomputeRequest, RecomputeSnapshot,
    SampledMonitor, TRUST_SAMPLE_SIZE, TrustReview, UncertainStart,
};
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_protocol::outcome::Outcome;
use std::ops::{ControlFlow, Range};

/// Time allowed for a check to start after it is due.
const START_TOLERANCE: TimeDelta = TimeDelta::from_secs(2);

/// Runs one step of every recalculation that is due.
pub(super) fn run_once(
    db: &mut Database,
    topology: &Topology,
    events: &mut Vec<ControlEvent>,
    now: Timestamp,
) {
    for monitor in Vec::from_iter(marks::due_monitors(db, now)) {
        let Some(OutdatedRow { request, .. }) = db.outdated_records.lock(&monitor).copied() else {
            continue;
        };
        let step = compute_step(db, topology, monitor, request, now);
        write_history(db, topology, monitor, &step);
        repair::repair_monitor(db, topology, monitor, &step, request.cause, events, now);

        if let Some(end) = step.releases_through(request) {
            let notifications = queue::deferred_notifications(db, monitor).into_iter();
            queue::reschedule(db, notifications.filter_map(|deferred| deferred.release(end)));
        }
        match step.remaining_work(request, now) {
            Some((request, due_at)) => {
                db.outdated_records.put(monitor, OutdatedRow { request, due_at })
            }
            None => db.outdated_records.remove(&monitor),
        }
    }
}

fn write_history(
    db: &mut Database,
    topology: &Topology,
    monitor: MonitorIndex,
    step: &RecalculationStep,
) {
    if let RecalculationStep::Distrusted(periods) = step {
        periods.iter().for_each(|period| super::trust::insert_period(db, topology, period));
    }
    let RecalculationStep::Computed(segment) = step else { return };
    if let Some(changes) = &segment.rewrite.changes {
        history::replace_verdicts(db, monitor, &segment.rewrite_range, changes);
    }
    if let settle_until @ Some(_) = segment.settles_by()
        && let Some(state) = db
            .monitor_states
            .lock(&monitor)
            .filter(|state| state.settle_until > settle_until)
            .cloned()
    {
        db.monitor_states.put(monitor, MonitorState { settle_until, ..state });
        db.unchanged_until.remove(&monitor);
    }
}

fn compute_step(
    db: &Database,
    topology: &Topology,
    monitor: MonitorIndex,
    request: RecomputeRequest,
    now: Timestamp,
) -> RecalculationStep {
    let deferred_notifications = queue::deferred_notifications(db, monitor);
    let offline_cutoff =
        if deferred_notifications.is_empty() { Timestamp::MAX } else { now - OFFLINE_AGENT_GRACE };
    let snapshot = RecomputeSnapshot {
        monitor_id: topology.monitors[monitor].id,
        request,
        revisions: db.monitor_revisions(monitor).cloned().collect(),
        retained_from: Timestamp::UNIX_EPOCH,
        complete_through: watermark(db, topology, monitor, request.from..now, offline_cutoff),
        deferred_notifications,
        uncertain_start: uncertain_start(db, topology, monitor),
    };
    let mut segment = match snapshot.select_segment(now) {
        ControlFlow::Continue(segment) => segment,
        ControlFlow::Break(step) => return step,
    };

    let load_inputs = |segment: &mut PendingSegment| {
        segment.history = history::load(db, topology, monitor, &segment.window.read_range);
        segment.set_stored_verdicts(history::stored_verdicts(db, monitor));
    };
    load_inputs(&mut segment);
    if segment.needs_wider_window() {
        if segment.awaits_failure_rate(db.recent_checks.get(&monitor), now) {
            return RecalculationStep::Pending;
        }
        segment.widen(now);
        load_inputs(&mut segment);
    }

    let mut step = segment.compute();
    for review in step.segment().map(|segment| segment.trust_reviews.clone()).unwrap_or_default() {
        let sample = load_sample(db, topology, request, &review, now);
        step.apply_review(sample.map(|sample| review.find_faults(sample, now)));
    }
    step
}

/// Returns `None` while the agents are still uploading the results to compare.
fn load_sample(
    db: &Database,
    topology: &Topology,
    request: RecomputeRequest,
    review: &TrustReview,
    now: Timestamp,
) -> Option<Vec<SampledMonitor>> {
    let range = review.read_range(now);
    let assigned = db
        .assignment_history
        .iter()
        .filter(|((agent, _), _)| topology.agents[*agent].name == review.agent_id);
    let sample = assigned.take(TRUST_SAMPLE_SIZE).map(|(&(_, monitor), _)| {
        let watermark = watermark(db, topology, monitor, range.start..now, Timestamp::MAX);
        request.is_ready(watermark, now).then(|| SampledMonitor {
            history: history::load(db, topology, monitor, &range),
            network: topology.monitors[monitor].network(),
        })
    });
    sample.collect()
}

pub(super) fn is_duration_uncertain(
    db: &Database,
    topology: &Topology,
    incident: &Incident,
    now: Timestamp,
) -> bool {
    incident.monitor_id().map(|id| topology.monitor_by_id[&id]).is_some_and(|monitor| {
        let watermark =
            watermark(db, topology, monitor, incident.started_at..now, Timestamp::UNIX_EPOCH);
        let interval = TimeDelta::from_millis(topology.monitors[monitor].interval);
        incident.is_duration_uncertain(watermark, marks::late_from(db, monitor), now)
            || incident.has_unchecked_period(
                &history::stored_verdicts(db, monitor),
                last_failed_at(db, monitor, incident),
                interval,
            )
    })
}

/// Returns the start of the last failed check during a resolved incident.
fn last_failed_at(db: &Database, monitor: MonitorIndex, incident: &Incident) -> Option<Timestamp> {
    let outage = incident.started_at..incident.ended_at()?;
    let first_key = |monitor| (monitor, 0, 0, i64::MIN, 0, 0);
    let results = db.results.range(first_key(monitor)..first_key(monitor + 1));
    results
        .filter_map(|(_, report)| report.as_ref()?.as_check())
        .filter(|check| check.outcome == Outcome::Fail && outage.contains(&check.started_at))
        .map(|check| check.started_at)
        .max()
}

fn complete_through(db: &Database, assignment: &AssignmentRow) -> Timestamp {
    db.complete_through.get(&assignment.agent).copied().unwrap_or(assignment.assigned_at)
}

/// Returns how far into `span` the monitor's agents have reported, ignoring those that went offline
/// before `offline_cutoff`.
fn watermark(
    db: &Database,
    topology: &Topology,
    monitor: MonitorIndex,
    span: Range<Timestamp>,
    offline_cutoff: Timestamp,
) -> Timestamp {
    (0..topology.agents.len())
        .filter(|agent| db.offline_since.get(agent).is_none_or(|at| *at > offline_cutoff))
        .filter_map(|agent| db.assignment_history.get(&(agent, monitor)))
        .flatten()
        .filter(|row| {
            row.ended_at.is_none_or(|at| at >= span.start && complete_through(db, row) < at)
        })
        .map(|row| complete_through(db, row))
        .fold(span.end, Timestamp::min)
}

/// Returns the monitor's open incident if it starts after unprocessed late results, and no failing
/// region passed a check just before it.
pub(super) fn uncertain_start(
    db: &Database,
    topology: &Topology,
    monitor: MonitorIndex,
) -> Option<UncertainStart> {
    let late_from = marks::late_from(db, monitor)?;
    let id = *db.open_incidents.get(&(SubjectKind::Monitor, monitor))?;
    let started_at = Some(db.incidents.get(&id)?.started_at).filter(|at| *at > late_from)?;

    let states = db.region_states.range((monitor, 0)..(monitor + 1, 0));
    let failing_keys = states.filter(|(_, row)| row.state == RegionState::Down).map(|(key, _)| key);
    let assignments = Vec::from_iter(failing_keys.filter_map(|key| db.assignments.get(key)));
    let has_passed = |assignment: &&AssignmentRow| {
        let region_id = topology.regions[topology.agents[assignment.agent].region].id;
        let range = started_at - assignment.slots.interval_ms - START_TOLERANCE..started_at;
        history::load_results(db, topology, monitor, &range)
            .iter()
            .filter(|arrival| arrival.region_id == region_id)
            .filter_map(|arrival| arrival.report.as_check())
            .any(|check| matches!(check.outcome, Outcome::Ok | Outcome::Degraded))
    };
    if assignments.iter().any(has_passed) {
        return None;
    }

    Some(UncertainStart {
        incident_id: number_to_uuid(id),
        monitor_id: topology.monitors[monitor].id,
        is_alert_waiting: db.pending_notifications_for(id).any(|(_, row)| {
            row.kind == NoticeKind::Opened
                && !row.is_low_priority
                && row.suppression_reason.is_none()
        }),
        complete_through: assignments.iter().map(|row| complete_through(db, row)).min()?,
    })
}
