//! Evaluates all pending notifications together and writes the outcome in one transaction. Mirrors
//! `control-plane/scheduler/src/correlator`.

use super::database::Database;
use super::incidents::{id_of, number_of};
use super::note::Note;
use super::{alerts, apply, paging, trust};
use crate::world::cast::Cast;
use hyperverge_control_core::paging::{MAX_INTENT_DELAY, DecisionContext, changes_from_plan, plan};
use hyperverge_control_core::time::Timestamp;

/// Returns `true` if a notification is due or a group is ready to be resolved.
pub(super) fn has_work(db: &Database, now: Timestamp) -> bool {
    let due = |at: Timestamp| at <= now || at > now + MAX_INTENT_DELAY;
    db.unsettled.iter().any(|(key, ())| db.intents.get(key).is_some_and(|it| due(it.due_at)))
        || db.marks.iter().any(|(_, at)| *at <= now)
        || paging::open_groups(db).any(|(id, group)| paging::is_over(db, id, group))
}

/// Runs one iteration of the correlator.
pub(super) fn round(db: &mut Database, cast: &Cast, notes: &mut Vec<Note>, now: Timestamp) {
    if trust::is_suspicious(db) {
        trust::judge(db, cast, notes, now);
    }
    if !has_work(db, now) {
        return;
    }

    let snapshot = paging::snapshot(db, cast, now);
    let mut input = snapshot.planner_input(now);
    input.population = paging::count_neighbours(db, cast, &snapshot, &input, now);
    let plan = plan(&input, now);

    let recipients = &paging::recipients(cast);
    let former = db.groups.iter().map(|(_, it)| ((it.lead_incident_id, it.quiet), it.id));
    let former = former.filter(|_| !plan.new_groups.is_empty()).collect();
    let surroundings = DecisionContext { recipients, previous_groups: former, include_evidence: false };
    let mut next = db.next_group;
    let mut new_id = || {
        next += 1;
        id_of(next)
    };
    let changes = changes_from_plan(&snapshot, &input, plan, surroundings, &mut new_id, now);
    db.next_group = next;

    let marked = db.marks.iter().filter(|(_, at)| **at <= now).map(|(id, _)| *id);
    let compared =
        marked.chain(changes.to_reconcile.values().flatten().map(|id| number_of(*id))).collect();
    let waits = apply::apply(db, changes, notes, now);
    alerts::settle(db, (cast, recipients), (compared, &waits), notes, now);
}
