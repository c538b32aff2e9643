//! Evaluates all pending notifications together and writes the outcome in one transaction. Mirrors
//! `control-plane/scheduler/src/correlator`.

use super::database::Database;
use super::incidents::{number_to_uuid, uuid_to_number};
use super::note::ControlEvent;
use super::{alerts, apply, paging, trust};
use crate::world::topology::Topology;
use hyperverge_control_core::paging::{
    DecisionContext, MAX_NOTIFICATION_DELAY, changes_from_plan, plan,
};
use hyperverge_control_core::time::Timestamp;

/// Returns `true` if a notification is due or a group is ready to be resolved.
pub(super) fn has_work(db: &Database, now: Timestamp) -> bool {
    let is_due = |at: Timestamp| at <= now || at > now + MAX_NOTIFICATION_DELAY;
    db.pending_intents
        .iter()
        .any(|(key, ())| db.intents.get(key).is_some_and(|intent| is_due(intent.due_at)))
        || db.alert_marks.iter().any(|(_, at)| *at <= now)
        || paging::open_groups(db).any(|(id, group)| paging::can_resolve_group(db, id, group))
}

/// Runs one iteration of the correlator.
pub(super) fn run_once(
    db: &mut Database,
    topology: &Topology,
    events: &mut Vec<ControlEvent>,
    now: Timestamp,
) {
    if trust::needs_evaluation(db) {
        trust::update_agent_trust(db, topology, events, now);
    }
    if !has_work(db, now) {
        return;
    }

    let snapshot = paging::load_snapshot(db, topology, now);
    let mut input = snapshot.planner_input(now);
    input.population = paging::count_monitors_by_cause(db, topology, &snapshot, &input, now);
    let plan = plan(&input, now);

    let recipients = &paging::recipient_resolver(topology);
    let existing_groups =
        db.groups.iter().map(|(_, group)| ((group.lead_incident_id, group.quiet), group.id));
    let existing_groups = existing_groups.filter(|_| !plan.new_groups.is_empty()).collect();
    let context =
        DecisionContext { recipients, previous_groups: existing_groups, include_evidence: false };
    let mut last_id = db.next_group;
    let mut new_id = || {
        last_id += 1;
        number_to_uuid(last_id)
    };
    let changes = changes_from_plan(&snapshot, &input, plan, context, &mut new_id, now);
    db.next_group = last_id;

    let due_incidents = db.alert_marks.iter().filter(|(_, at)| **at <= now).map(|(id, _)| *id);
    let to_reconcile = due_incidents
        .chain(changes.to_reconcile.values().flatten().map(|id| uuid_to_number(*id)))
        .collect();
    let delays = apply::apply(db, changes, events, now);
    alerts::reconcile(db, topology, recipients, to_reconcile, &delays, events, now);
}
