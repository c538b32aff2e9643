//! Processes the pending notifications that are due, and reconciles their incidents' alerts.

use super::alerts::{self, ReconcileScope};
use super::fleet::LazyFleet;
use super::{apply, large_groups, load, lock, neighbours};
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::{IncidentId, OrganisationId};
use hyperverge_control_core::overload::OverloadLimits;
use hyperverge_control_core::paging::{
    BatchedPlan, DecisionContext, PagingChanges, PagingSnapshot, PlanBatch, RecipientResolver,
    changes_from_plan,
};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_services::evaluation::confirm::request_extra_checks;
use hyperverge_control_store::{StoreError, Tx, channels, groups};
use std::collections::{BTreeMap, BTreeSet};

/// The changes written by a transaction, and the work that it queued for other tasks.
#[derive(Default)]
pub(super) struct AnnounceOutcome {
    pub(super) changes: PagingChanges,
    pub(super) enqueued_deliveries: u64,
    pub(super) requested_rounds: u64,
}

/// The plan for processing pending notifications in one run of the correlator.
pub(super) struct NotificationRun<'a> {
    organisation_id: OrganisationId,
    public_url: &'a str,
    now: Timestamp,
    snapshot: PagingSnapshot,
    recipients: RecipientResolver,
    pub(super) plan: BatchedPlan,
}

impl<'a> NotificationRun<'a> {
    /// Loads a snapshot and builds the plan, without taking any locks.
    pub(super) async fn prepare(
        tx: &mut Tx,
        organisation_id: OrganisationId,
        lazy_fleet: &mut LazyFleet,
        public_url: &'a str,
        group_wait: TimeDelta,
        now: Timestamp,
    ) -> Result<Self, StoreError> {
        let snapshot = load::load_snapshot(tx, organisation_id, group_wait, now).await?;
        let recipients = channels::load_recipient_resolver(tx, organisation_id, now).await?;
        let mut input = snapshot.planner_input(&recipients, now);
        input.population = neighbours::count_monitors_by_cause(
            tx,
            organisation_id,
            &snapshot,
            &input,
            lazy_fleet,
            now,
        )
        .await?;
        let plan = BatchedPlan::new(input, OverloadLimits::DEFAULT.incidents_per_batch, now);
        Ok(Self { organisation_id, public_url, now, snapshot, recipients, plan })
    }

    /// Writes the first batch of the plan, replanning if any incidents have changed since the
    /// snapshot. Other batches are deferred to later transactions.
    pub(super) async fn write_first_batch(
        &mut self,
        tx: &mut Tx,
    ) -> Result<AnnounceOutcome, StoreError> {
        let Self { organisation_id, now, .. } = *self;
        let is_included = |id: &IncidentId| self.plan.is_in_first_batch(id);
        let concurrent_changes =
            lock::lock_monitors(tx, organisation_id, &self.snapshot, is_included).await?;
        let has_changed = !concurrent_changes.incidents.is_empty();
        if has_changed {
            lock::refresh_snapshot(
                tx,
                organisation_id,
                &mut self.snapshot,
                concurrent_changes,
                now,
            )
            .await?;
        }
        let input = has_changed.then(|| self.snapshot.planner_input(&self.recipients, now));
        write_plan(tx, self, self.plan.first_batch(input)).await
    }

    /// Writes one deferred batch of the plan. Incidents that have changed since the snapshot are
    /// left for the next run.
    pub(super) async fn write_deferred_batch(
        &self,
        tx: &mut Tx,
        batch: &BTreeSet<IncidentId>,
    ) -> Result<AnnounceOutcome, StoreError> {
        let concurrent_changes =
            lock::lock_monitors(tx, self.organisation_id, &self.snapshot, |id| batch.contains(id))
                .await?;
        write_plan(tx, self, self.plan.deferred_batch(batch, &concurrent_changes.incidents)).await
    }
}

async fn write_plan(
    tx: &mut Tx,
    run: &NotificationRun<'_>,
    PlanBatch { input, plan }: PlanBatch<'_>,
) -> Result<AnnounceOutcome, StoreError> {
    let NotificationRun { organisation_id, public_url, now, .. } = *run;
    if plan.is_empty() {
        return Ok(AnnounceOutcome::default());
    }

    let mut previous_groups = BTreeMap::new();
    if !plan.new_groups.is_empty() {
        let existing_groups = groups::find_by_primary_incidents(
            tx,
            organisation_id,
            plan.new_groups.iter().map(|new_group| new_group.lead).collect(),
        )
        .await?;
        previous_groups.extend(
            existing_groups.iter().map(|group| ((group.lead_incident_id, group.quiet), group.id)),
        );
    }

    let recipients = &run.recipients;
    let context = DecisionContext { recipients, previous_groups, include_evidence: true };
    let mut changes =
        changes_from_plan(&run.snapshot, &input, plan, context, &mut clock::new_id, now);
    apply::store_changes(tx, organisation_id, &changes, now).await?;

    let incidents = large_groups::defer_large_groups(tx, organisation_id, &changes, now).await?;
    let mut enqueued_deliveries = 0;
    if !incidents.is_empty() {
        let evidence = std::mem::take(&mut changes.evidence);
        let request =
            ReconcileScope { incidents, announced_since: Some(now), evidence, public_url };
        enqueued_deliveries = alerts::reconcile(tx, organisation_id, request, now).await?;
    }

    // This locks the organisation, so it must come after all other locks.
    let checks = changes.extra_checks.iter().copied().collect();
    let requested_rounds = request_extra_checks(tx, organisation_id, checks, now).await?;
    Ok(AnnounceOutcome { changes, enqueued_deliveries, requested_rounds })
}
