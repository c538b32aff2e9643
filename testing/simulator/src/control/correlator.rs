//! Evaluates all pending notifications together and writes the outcome, in several transactions if
//! the plan is large. Mirrors `control-plane/scheduler/src/correlator`.

use super::database::Database;
use super::incidents::{number_to_uuid, uuid_to_number};
use super::note::{ControlEvent, OverloadDecision};
use super::{alerts, apply, confirmations, paging, trust};
use crate::world::topology::Topology;
use hyperverge_control_core::ids::IncidentId;
use hyperverge_control_core::paging::{
    BatchedPlan, DecisionContext, MAX_NOTIFICATION_DELAY, PagingSnapshot, PlanBatch,
    changes_from_plan,
};
use hyperverge_control_core::time::Timestamp;
use std::collections::BTreeSet;
use std::sync::Arc;

/// The plan for one run of the correlator, with the snapshot that it was based on.
#[derive(Debug)]
struct NotificationRun {
    snapshot: PagingSnapshot,
    plan: BatchedPlan,
    planned_at: Timestamp,
}

/// A part of a plan that is waiting for its own transaction.
#[derive(Debug, Clone)]
pub struct DeferredBatch {
    run: Arc<NotificationRun>,
    index: usize,
}

impl DeferredBatch {
    /// Returns the run's deferred batch at `index`, or `None` if the run is complete.
    fn new(run: Arc<NotificationRun>, index: usize) -> Option<Self> {
        (index < run.plan.deferred_batches().len()).then_some(Self { run, index })
    }

    /// Writes the batch and returns the next one, if any.
    pub(super) fn write(
        &self,
        db: &mut Database,
        topology: &Topology,
        events: &mut Vec<ControlEvent>,
    ) -> Option<Self> {
        let run = &self.run;
        let batch = &run.plan.deferred_batches()[self.index];
        let changed_ids: BTreeSet<IncidentId> =
            batch.iter().copied().filter(|id| has_changed(db, &run.snapshot, *id)).collect();
        events.push(ControlEvent::Overloaded(OverloadDecision::BatchDeferred));
        write_plan(db, topology, run, run.plan.deferred_batch(batch, &changed_ids), events);
        Self::new(Arc::clone(run), self.index + 1)
    }
}

/// Locks an incident, and returns `true` if it has changed since `snapshot` was loaded.
fn has_changed(db: &mut Database, snapshot: &PagingSnapshot, id: IncidentId) -> bool {
    let current_event = db.incidents.lock(&uuid_to_number(id)).map(|row| row.last_event);
    current_event != snapshot.incidents.get(&id).map(|incident| incident.last_event)
}

/// Returns `true` if a notification is due or a group is ready to be resolved.
pub(super) fn has_work(db: &Database, now: Timestamp) -> bool {
    let is_due = |at: Timestamp| at <= now || at > now + MAX_NOTIFICATION_DELAY;
    db.pending_intents
        .iter()
        .any(|(key, ())| db.intents.get(key).is_some_and(|intent| is_due(intent.due_at)))
        || db.alert_marks.iter().any(|(_, at)| *at <= now)
        || paging::open_groups(db).any(|(id, group)| paging::can_resolve_group(db, id, group))
}

/// Runs one iteration of the correlator, and returns the first batch that it defers, if any.
pub(super) fn run_once(
    db: &mut Database,
    topology: &Topology,
    events: &mut Vec<ControlEvent>,
    now: Timestamp,
) -> Option<DeferredBatch> {
    if trust::needs_evaluation(db) {
        trust::update_agent_trust(db, topology, events, now);
    }
    if !has_work(db, now) {
        return None;
    }

    let snapshot = paging::load_snapshot(db, topology, now);
    let mut input = snapshot.planner_input(&paging::recipient_resolver(topology, now), now);
    input.population = paging::count_monitors_by_cause(db, topology, &snapshot, &input, now);
    let plan = BatchedPlan::new(input, topology.overload_limits.incidents_per_batch, now);
    let run = NotificationRun { snapshot, plan, planned_at: now };
    write_plan(db, topology, &run, run.plan.first_batch(None), events);
    DeferredBatch::new(Arc::new(run), 0)
}

fn write_plan(
    db: &mut Database,
    topology: &Topology,
    run: &NotificationRun,
    PlanBatch { input, plan }: PlanBatch<'_>,
    events: &mut Vec<ControlEvent>,
) {
    let now = run.planned_at;
    let recipients = &paging::recipient_resolver(topology, now);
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
    let changes = changes_from_plan(&run.snapshot, &input, plan, context, &mut new_id, now);
    db.next_group = last_id;

    let due_incidents = db.alert_marks.iter().filter(|(_, at)| **at <= now).map(|(id, _)| *id);
    let to_reconcile = due_incidents
        .chain(changes.to_reconcile.values().flatten().map(|id| uuid_to_number(*id)))
        .collect();
    let checks = changes.extra_checks.iter().copied().collect();
    let delays = apply::apply(db, changes, events, now);
    alerts::reconcile(db, topology, recipients, to_reconcile, &delays, events, now);
    confirmations::request_extra_checks(db, topology, checks, events, now);
}
