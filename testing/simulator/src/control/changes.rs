//! Edits, pauses and deletes monitors. Mirrors `control-plane/api/src/v1/monitors/`.

use super::confirmations;
use super::database::Database;
use super::incidents::{open_of, record};
use super::note::{Changed, Note};
use crate::world::cast::{Cast, MonitorIndex};
use hyperverge_control_core::correlation::{Verdict, evaluate};
use hyperverge_control_core::evaluation::MonitorState;
use hyperverge_control_core::history::Revision;
use hyperverge_control_core::incident::{ClosureReason, close_unrecovered as end_incident};
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time::Timestamp;
use hyperverge_protocol::monitor::MonitorSpec;

/// Updates a monitor, or deletes it if no specification is given.
pub(super) fn change(
    db: &mut Database,
    cast: &Cast,
    (monitor, after): (MonitorIndex, Option<&MonitorSpec>),
    notes: &mut Vec<Note>,
    now: Timestamp,
) {
    let before = &cast.monitors[monitor].spec;
    let how = match after {
        None => Changed::Deleted,
        Some(after) if before.enabled && !after.enabled => Changed::Paused,
        Some(after) if !before.enabled && after.enabled => Changed::Resumed,
        Some(_) => Changed::Edited,
    };
    notes.push(Note::Changed { monitor, how });

    let (number, spec) = (cast.monitors[monitor].revision + 1, after.unwrap_or(before).clone());
    let revision = Revision { number, spec, created_at: now, deleted: after.is_none() };
    db.revisions.put((monitor, number), revision);

    let ending = match after {
        None => Some(ClosureReason::Deleted),
        Some(after) => ClosureReason::from_spec_change(before, after),
    };
    if let Some(ending) = ending {
        end(db, cast, (monitor, ending), notes, now);
    }
    if after.is_none() {
        db.monitor_states.remove(&monitor);
    }
}

/// Clears a monitor's region votes and resolves its incidents. Mirrors
/// `control-plane/services/src/evaluation/end.rs`.
fn end(
    db: &mut Database,
    cast: &Cast,
    (monitor, ending): (MonitorIndex, ClosureReason),
    notes: &mut Vec<Note>,
    now: Timestamp,
) {
    let spec = &cast.monitors[monitor].spec;
    let mut recovered_at = None;
    if let Some(state) = db.monitor_states.lock(&monitor).cloned() {
        recovered_at = state.recovered_at;
        let (from, to, scope) = (state.verdict, Verdict::Unknown, None);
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
            notes.push(Note::Verdict {
                monitor,
                from,
                to,
                scope,
                since: now.as_millis(),
                evaluation,
            });
        }
    }

    (0..cast.regions.len()).for_each(|region| db.region_states.remove(&(monitor, region)));
    db.recent.remove(&monitor);
    confirmations::end(db, monitor, now);

    let subject = (SubjectKind::Monitor, monitor);
    while let Some((incident, open)) = open_of(db, subject) {
        let Some(change) = end_incident(&spec.name, &spec.labels, &open, ending, now) else {
            break;
        };
        record(db, subject, Some(incident), (change, recovered_at.take()), notes, now);
    }
}
