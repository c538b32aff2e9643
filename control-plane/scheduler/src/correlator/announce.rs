//! Announces incidents whose notification intents are due, and reconciles their alerts.

use super::alerts::{self, Request};
use super::fleet::LazyFleet;
use super::{apply, large_groups, load, lock, neighbours};
use crate::limits::LOCKED_INCIDENTS;
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::{IncidentId, OrganisationId};
use hyperverge_control_core::paging::{
    self, Input, DeferredBatches, PagingChanges, PagingSnapshot, Plan, DecisionContext, changes_from_plan,
};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::{StoreError, Tx, channels, groups};
use std::collections::{BTreeMap, BTreeSet};

/// The changes written by a transaction, and the number of deliveries it enqueued.
pub(super) type Written = (PagingChanges, u64);

/// One correlator round's plan for the pending notification intents.
pub(super) struct Round<'a> {
    organisation_id: OrganisationId,
    public_url: &'a str,
    now: Timestamp,
    snapshot: PagingSnapshot,
    input: Input,
    plan: Plan,
    pub(super) later: DeferredBatches,
}

impl<'a> Round<'a> {
    /// Loads a snapshot and builds the plan, without taking any locks.
    pub(super) async fn read(
        tx: &mut Tx,
        organisation_id: OrganisationId,
        seen: &mut LazyFleet,
        public_url: &'a str,
        now: Timestamp,
    ) -> Result<Self, StoreError> {
        let snapshot = load::load(tx, organisation_id, seen, now).await?;
        let mut input = snapshot.planner_input(now);
        input.population =
            neighbours::count_neighbours(tx, organisation_id, &snapshot, &input, seen, now).await?;
        let plan = paging::plan(&input, now);
        let later = DeferredBatches::new(&input, &plan, LOCKED_INCIDENTS, now);
        Ok(Self { organisation_id, public_url, now, snapshot, input, plan, later })
    }

    /// Writes everything except the deferred parts, replanning if any incidents have changed since
    /// the snapshot.
    pub(super) async fn write_first(&mut self, tx: &mut Tx) -> Result<Written, StoreError> {
        let Self { organisation_id, now, .. } = *self;
        let is_wanted = |id: &IncidentId| !self.later.excluded.contains(id);
        let changed = lock::lock(tx, organisation_id, &self.snapshot, is_wanted).await?;
        if !changed.incidents.is_empty() {
            lock::renew(tx, organisation_id, &mut self.snapshot, changed, now).await?;
        } else if self.later.excluded.is_empty() {
            return write(tx, self, &self.input, self.plan.clone()).await;
        }

        let population = self.input.population.clone();
        let (input, plan) = self.later.plan_first_batch(Input { population, ..self.snapshot.planner_input(now) }, now);
        write(tx, self, &input, plan).await
    }

    /// Writes one deferred part. Incidents that have changed since the snapshot are left for the
    /// next round.
    pub(super) async fn write_later(
        &self,
        tx: &mut Tx,
        part: &BTreeSet<IncidentId>,
    ) -> Result<Written, StoreError> {
        let changed =
            lock::lock(tx, self.organisation_id, &self.snapshot, |id| part.contains(id)).await?;
        let plan =
            self.plan.filter_incidents(&|id| part.contains(id) && !changed.incidents.contains(id));
        write(tx, self, &self.input, plan).await
    }
}

async fn write(
    tx: &mut Tx,
    round: &Round<'_>,
    input: &Input,
    plan: Plan,
) -> Result<Written, StoreError> {
    let Round { organisation_id, public_url, now, .. } = *round;
    if plan.is_empty() {
        return Ok(Written::default());
    }

    let mut former = BTreeMap::new();
    if !plan.new_groups.is_empty() {
        let led = groups::find_by_leads(
            tx,
            organisation_id,
            plan.new_groups.iter().map(|form| form.lead).collect(),
        )
        .await?;
        former.extend(led.iter().map(|group| ((group.lead_incident_id, group.quiet), group.id)));
    }

    let recipients = &channels::load_recipient_resolver(tx, organisation_id, now).await?;
    let around = DecisionContext { recipients, previous_groups: former, include_evidence: true };
    let mut changes = changes_from_plan(&round.snapshot, input, plan, around, &mut clock::new_id, now);
    apply::apply(tx, organisation_id, &changes, now).await?;

    let incidents = large_groups::mark(tx, organisation_id, &changes, now).await?;
    if incidents.is_empty() {
        return Ok((changes, 0));
    }
    let evidence = std::mem::take(&mut changes.evidence);
    let request = Request { incidents, announced_since: Some(now), evidence, public_url };
    Ok((changes, alerts::settle(tx, organisation_id, request, now).await?))
}
