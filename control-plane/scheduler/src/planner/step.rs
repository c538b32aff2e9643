//! Plans a batch of an organisation's monitors, and writes the plan in one short transaction.

use super::sets::Signer;
use super::{PlannerError, input};
use crate::table::PLANNER;
use hyperverge_control_core::assignment::{
    Plan, PlannerInput, monitors_without_agents, monitors_without_votes, plan,
};
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::incident::NO_DATA_AFTER;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_services::evaluation::{self, EvaluationSummary};
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::assignments::{self, Fleet, UnplannedMonitor};
use hyperverge_control_store::leases::Lease;
use hyperverge_control_store::pacing::{self, Queue};
use hyperverge_control_store::{StoreError, Tx, states};
use std::collections::{BTreeMap, BTreeSet};
use tracing::info;

/// Plans assignments for a single organisation.
pub(super) struct OrganisationPlanner<'a> {
    pub(super) shared: &'a Shared,
    pub(super) lease: &'a Lease,
    pub(super) organisation_id: OrganisationId,
    pub(super) fleet: &'a Fleet,
}

impl OrganisationPlanner<'_> {
    /// Plans the given monitors and removes `changed_monitors` from the planning queue. A monitor
    /// that changes again in the meantime stays queued.
    ///
    /// `monitor_count` is the organisation's total. No write transaction is opened if nothing needs
    /// to change.
    ///
    /// Returns the number of assignment updates signed, or `None` if the lease was lost.
    pub(super) async fn plan_batch(
        &self,
        ids: &[MonitorId],
        changed_monitors: &[UnplannedMonitor],
        monitor_count: usize,
    ) -> Result<Option<usize>, PlannerError> {
        let Self { shared, organisation_id, fleet, .. } = *self;
        let mut tx = shared.store.read().await?;
        let now = tx.now().await?;
        let input = input::load(&mut tx, &shared.keys, organisation_id, fleet, ids, now).await?;
        let input = PlannerInput { monitor_count, ..input };
        let draft_plan = plan(&input, now);
        let ids_to_reevaluate =
            find_unchecked(&mut tx, organisation_id, &input, &draft_plan, now).await?;
        drop(tx);

        if draft_plan.is_empty() && ids_to_reevaluate.is_empty() && changed_monitors.is_empty() {
            return Ok(Some(0));
        }
        self.commit_plan(input, changed_monitors).await
    }

    async fn commit_plan(
        &self,
        mut input: PlannerInput,
        changed_monitors: &[UnplannedMonitor],
    ) -> Result<Option<usize>, PlannerError> {
        let Self { shared, organisation_id, .. } = *self;
        let group_wait = shared.settings().correlator.group_wait();
        let Some(mut tx) = self.begin_with_lease().await? else { return Ok(None) };

        // Plan again, because check schedules depend on the pacer and on the current time, and
        // starting the transaction may have blocked.
        input.pacer = pacing::lock_pacer(&mut tx, organisation_id, Queue::FirstChecks).await?;
        let now = tx.now().await?;
        let plan = plan(&input, now);
        if let Some(pacer) = &plan.pacer {
            pacing::save_pacer(&mut tx, organisation_id, Queue::FirstChecks, pacer).await?;
        }
        write_assignments(&mut tx, organisation_id, &plan, now).await?;

        let changes_by_agent = changed_monitors_by_agent(&plan);
        let signed_count = self.sign_assignments(&mut tx, &changes_by_agent, now).await?;
        let summary =
            update_states(&mut tx, organisation_id, &input, &plan, group_wait, now).await?;
        assignments::remove_unplanned(&mut tx, organisation_id, changed_monitors).await?;
        tx.commit().await?;

        self.report_changes(&plan, signed_count, &summary);
        Ok(Some(signed_count))
    }

    /// Re-signs the assignments of the given agents, using one transaction per agent.
    pub(super) async fn renew_assignments(
        &self,
        agent_ids: Vec<String>,
    ) -> Result<Option<usize>, PlannerError> {
        let mut signed_count = 0;
        for agent in agent_ids {
            let Some(mut tx) = self.begin_with_lease().await? else { return Ok(None) };
            let now = tx.now().await?;
            let agents = BTreeMap::from([(agent.as_str(), BTreeSet::new())]);
            signed_count += self.sign_assignments(&mut tx, &agents, now).await?;
            tx.commit().await?;
        }
        Ok(Some(signed_count))
    }

    /// Renews the lease, returning `false` if it has been lost.
    pub(super) async fn renew_lease(&self) -> Result<bool, StoreError> {
        let Some(tx) = self.begin_with_lease().await? else { return Ok(false) };
        tx.commit().await.map(|()| true)
    }

    /// Starts a transaction and renews the lease within it. Returns `None` if the lease has been
    /// lost.
    async fn begin_with_lease(&self) -> Result<Option<Tx>, StoreError> {
        let mut tx = self.shared.store.begin().await?;
        let Lease { holder, fencing_token, .. } = *self.lease;
        let lease = PLANNER.acquire_lease(&mut tx, holder).await?;
        Ok(lease.is_some_and(|lease| lease.fencing_token == fencing_token).then_some(tx))
    }

    async fn sign_assignments(
        &self,
        tx: &mut Tx,
        changes_by_agent: &BTreeMap<&str, BTreeSet<MonitorId>>,
        now: Timestamp,
    ) -> Result<usize, PlannerError> {
        let signer = Signer {
            keys: &self.shared.keys,
            organisation_id: self.organisation_id,
            regions: &self.fleet.regions,
            now,
        };
        let mut signed_count = 0;
        for agent in self.fleet.agents.iter().filter(|agent| agent.is_enrolled()) {
            if let Some(monitors) = changes_by_agent.get(agent.id.as_str()) {
                signed_count += usize::from(signer.reissue(tx, agent, monitors).await?);
            }
        }
        Ok(signed_count)
    }

    /// Records metrics, logs the changes and wakes dependent tasks. Call this after the commit.
    fn report_changes(&self, plan: &Plan, signed: usize, summary: &EvaluationSummary) {
        let Self { shared, organisation_id, .. } = *self;
        summary.report(shared);

        let assigned = plan.to_start.len() as u64;
        shared.metrics.scheduler_jobs_scheduled_total.inc_by(assigned);
        if !plan.is_empty() || *summary != EvaluationSummary::default() {
            info!(
                organisation = %organisation_id, ended = plan.to_end.len(), assigned, sets = signed,
                verdicts = summary.changed_verdicts, "assignments changed"
            );
        }
    }
}

/// Returns the monitors whose assignments change, keyed by agent ID.
fn changed_monitors_by_agent(plan: &Plan) -> BTreeMap<&str, BTreeSet<MonitorId>> {
    let ended_assignments = plan.to_end.iter().map(|end| (end.agent_id.as_str(), end.monitor_id));
    let new_assignments = plan
        .to_start
        .iter()
        .map(|assignment| (assignment.agent_id.as_str(), assignment.monitor_id));
    let mut monitors_by_agent: BTreeMap<&str, BTreeSet<MonitorId>> = BTreeMap::new();
    for (agent, monitor_id) in ended_assignments.chain(new_assignments) {
        monitors_by_agent.entry(agent).or_default().insert(monitor_id);
    }
    monitors_by_agent
}

async fn write_assignments(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    plan: &Plan,
    now: Timestamp,
) -> Result<(), StoreError> {
    let ended_assignments: Vec<_> =
        plan.to_end.iter().map(|end| (end.monitor_id, end.region_id, end.last_slot)).collect();
    assignments::unassign(tx, organisation_id, &ended_assignments, now).await?;

    let rows = plan.to_start.iter().map(|assignment| assignments::Assignment {
        monitor_id: assignment.monitor_id,
        region_id: assignment.region_id,
        agent_id: assignment.agent_id.clone(),
        revision: assignment.revision,
        check_revision: Some(assignment.check_revision),
        first_slot: assignment.first_slot,
        takeover_slot: assignment.takeover_slot,
        is_spread: assignment.is_spread,
        anchor_ms: assignment.slots.anchor_ms,
        interval_ms: assignment.slots.interval_ms,
        first_due_ms: assignment.slots.first_due_ms,
        able_at: None,
        refusal: None,
        assigned_at: now,
        ended_at: None,
        last_slot: None,
        predecessor_through: assignment.predecessor_complete_through,
    });
    assignments::assign(tx, organisation_id, &rows.collect::<Vec<_>>()).await
}

/// Discards the region state reported by an unreliable agent, so that its replacement starts from a
/// clean state. The caller must have locked the monitors.
async fn reset_unreliable_region_states(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    plan: &Plan,
) -> Result<(), StoreError> {
    let unreliable_assignments = plan.to_end.iter().filter(|end| end.agent_distrusted);
    let monitor_regions: BTreeSet<_> =
        unreliable_assignments.map(|end| (end.monitor_id, end.region_id)).collect();
    if monitor_regions.is_empty() {
        return Ok(());
    }

    let monitors: BTreeSet<MonitorId> =
        monitor_regions.iter().map(|(monitor_id, _)| *monitor_id).collect();
    let monitors: Vec<MonitorId> = monitors.into_iter().collect();
    for (monitor_id, region_id, row) in
        states::load_region_states(tx, organisation_id, monitors).await?
    {
        if monitor_regions.contains(&(monitor_id, region_id)) {
            let row = row.reset_after_distrust(None);
            states::upsert_region_state(tx, organisation_id, monitor_id, region_id, &row).await?;
        }
    }
    Ok(())
}

/// Returns the sorted IDs of the monitors that need an evaluation because too few agents check them.
/// The periodic scan for stale results misses these monitors, because it follows assignments.
async fn find_unchecked(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    input: &PlannerInput,
    plan: &Plan,
    now: Timestamp,
) -> Result<Vec<MonitorId>, StoreError> {
    let without_votes = Vec::from_iter(monitors_without_votes(input, plan));
    let mut ids = states::find_up_monitors(tx, organisation_id, without_votes).await?;

    let without_agents = Vec::from_iter(monitors_without_agents(input, plan));
    let cutoff = now - NO_DATA_AFTER;
    ids.extend(states::find_unknown_since(tx, organisation_id, without_agents, cutoff).await?);
    ids.sort_unstable();
    Ok(ids)
}

/// Updates the states of the monitors that the plan affects.
async fn update_states(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    input: &PlannerInput,
    plan: &Plan,
    group_wait: TimeDelta,
    now: Timestamp,
) -> Result<EvaluationSummary, StoreError> {
    let changed_ids = changed_monitors_by_agent(plan).into_values().flatten().collect();
    let postponed_ids = states::find_postponed(tx, organisation_id, changed_ids).await?;
    let unchecked_ids = find_unchecked(tx, organisation_id, input, plan, now).await?;

    let continued = plan.to_start.iter().filter(|start| start.check_revision < start.revision);
    let continued_ids = Vec::from_iter(continued.map(|start| start.monitor_id));

    // Lock all the monitors at once. Separate batches wouldn't be in ID order, and could deadlock.
    let mut ids =
        [postponed_ids.as_slice(), unchecked_ids.as_slice(), continued_ids.as_slice()].concat();
    ids.extend(plan.to_end.iter().filter(|end| end.agent_distrusted).map(|end| end.monitor_id));
    states::lock_only(tx, organisation_id, ids).await?;

    states::carry_over_region_states(tx, organisation_id, continued_ids).await?;
    reset_unreliable_region_states(tx, organisation_id, plan).await?;
    states::request_evaluation(tx, organisation_id, postponed_ids).await?;
    if unchecked_ids.is_empty() {
        return Ok(EvaluationSummary::default());
    }
    evaluation::evaluate(tx, organisation_id, unchecked_ids, group_wait, now).await
}
