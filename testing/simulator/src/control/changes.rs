//! Edits, pauses and deletes monitors. Mirrors `control-plane/api/src/v1/monitors/`.

use super::confirmations;
use super::database::Database;
use super::incidents::{lock_open_incident, store_change};
use super::note::{ControlEvent, MonitorAction};
use crate::world::topology::{MonitorIndex, Topology};
use hyperverge_control_core::correlation::{Verdict, evaluate};
use hyperverge_control_core::evaluation::MonitorState;
use hyperverge_control_core::history::Revision;
use hyperverge_control_core::incident::{ClosureReason, close_unrecovered as end_incident};
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time::Timestamp;
use hyperverge_protocol::monitor::MonitorSpec;

/// Updates a monitor, or deletes it if no specification is given.
pub(super) fn update_monitor(
    db: &mut Database,
    topology: &Topology,
    monitor: MonitorIndex, new_spec: Option<&MonitorSpec>,
    events: &mut Vec<ControlEvent>,
    now: Timestamp,
) {
    let old_spec = &topology.monitors[monitor].spec;
    let action = match new_spec {
        None => MonitorAction::Deleted,
        Some(new_spec) if old_spec.enabled && !new_spec.enabled => MonitorAction::Paused,
        Some(new_spec) if !old_spec.enabled && new_spec.enabled => MonitorAction::Resumed,
        Some(_) => MonitorAction::Edited,
    };
    events.push(ControlEvent::MonitorChanged { monitor, action });

    let number = topology.monitors[monitor].revision + 1;
    let spec = new_spec.unwrap_or(old_spec).clone();
    let revision = Revision { number, spec, created_at: now, deleted: new_spec.is_none() };
    db.revisions.put((monitor, number), revision);

    let ending = match new_spec {
        None => Some(ClosureReason::Deleted),
        Some(new_spec) => ClosureReason::from_spec_change(old_spec, new_spec),
    };
    if let Some(ending) = ending {
        reset_monitor(db, topology, monitor, ending, events, now);
    }
    if new_spec.is_none() {
        db.monitor_states.remove(&monitor);
    }
}

/// Clears a monitor's per-region state and resolves its incidents. Mirrors
/// `control-plane/services/src/evaluation/end.rs`.
fn reset_monitor(
    db: &mut Database,
    topology: &Topology,
    monitor: MonitorIndex, ending: ClosureReason,
    events: &mut Vec<ControlEvent>,
    now: Timestamp,
) {
    let spec = &topology.monitors[monitor].spec;
    let mut recovered_at = None;
    if let Some(state) = db.monitor_states.lock(&monitor).cloned() {
        recovered_at = state.recovered_at;
        let from = state.verdict;
        let to = Verdict::Unknown;
        let scope = None;
        let next = MonitorState {
            generation: state.generation + 1,
            verdict: to,
            scope,
            since: now,
            settle_until: None,
            recovered_at: None,
            recheck: None,
            ..state
        };
        db.monitor_states.put(monitor, next);
        if from != to {
            let evaluation = Box::new(evaluate(Vec::new(), spec.policy.quorum));
            events.push(ControlEvent::VerdictChanged {
                monitor,
                from,
                to,
                scope,
                since: now.as_millis(),
                evaluation,
            });
        }
    }

    (0..topology.regions.len()).for_each(|region| db.region_states.remove(&(monitor, region)));
    db.recent_checks.remove(&monitor);
    confirmations::close_open_round(db, monitor, now);

    let subject = (SubjectKind::Monitor, monitor);
    while let Some((incident, open)) = lock_open_incident(db, subject) {
        let Some(change) = end_incident(&spec.name, &spec.labels, &open, ending, now) else {
            break;
        };
        store_change(db, subject, Some(incident), (change, recovered_at.take()), events, now);
    }
}
