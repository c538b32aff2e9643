//! Plans a batch of an organisation's monitors, and writes the plan in one short transaction.

use super::sets::Signer;
use super::{PlannerError, input};
use crate::table::PLANNER;
use hyperverge_control_core::assignment::{PlannerInput, Plan, monitors_without_votes, plan};
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_services::evaluation::{self, EvaluationSummary};
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::assignments::{self, Fleet, UnplannedMonitor};
use hyperverge_control_store::leases::Lease;
use hyperverge_control_store::{StoreError, Tx, states};
use hyperverge_logging::info;
use std::collections::{BTreeMap, BTreeSet};

/// Plans assignments for a single organisation.
pub(super) struct Site<'a> {
    pub(super) shared: &'a Shared,
    pub(super) lease: &'a Lease,
    pub(super) organisation_id: OrganisationId,
    pub(super) fleet: &'a Fleet,
}

impl Site<'_> {
    /// Plans the given monitors and removes `changed` from the queue of unplanned monitors. A
    /// monitor that changes again in the meantime stays queued.
    ///
    /// First checks are staggered on the basis that `planned_count` of the organisation's
    /// `monitor_count` monitors are being planned. No write transaction is opened if nothing needs
    /// to change.
    ///
    /// Returns the number of sets signed, or `None` if the lease was lost.
    pub(super) async fn plan(
        &self,
        ids: &[MonitorId],
        changed: &[UnplannedMonitor],
        (together, monitor_count): (usize, usize),
    ) -> Result<Option<usize>, PlannerError> {
        let Self { shared, organisation_id, fleet, .. } = *self;
        let mut tx = shared.store.read().await?;
        let now = tx.now().await?;
        let input = input::read(&mut tx, &shared.keys, organisation_id, fleet, ids, now).await?;
        let input = PlannerInput { batch_size: together, monitor_count, ..input };
        let first = plan(&input, now);
        let without_votes = monitors_without_votes(&input, &first).into_iter().collect();
        let silent = states::find_up_monitors(&mut tx, organisation_id, without_votes).await?;
        drop(tx);

        if first.is_empty() && silent.is_empty() && changed.is_empty() {
            return Ok(Some(0));
        }
        self.carry_out(&input, changed).await
    }

    async fn carry_out(
        &self,
        input: &PlannerInput,
        changed: &[UnplannedMonitor],
    ) -> Result<Option<usize>, PlannerError> {
        let Self { shared, organisation_id, .. } = *self;
        let group_wait_ms = shared.settings().correlator.group_wait();
        let Some(mut tx) = self.begin().await? else { return Ok(None) };

        // Plan again, because slots depend on the current time and starting the transaction may
        // have blocked.
        let now = tx.now().await?;
        let plan = plan(input, now);
        write(&mut tx, organisation_id, &plan, now).await?;

        let touched = touched(&plan);
        let signed = self.sign(&mut tx, &touched, now).await?;
        states::request_evaluation(&mut tx, organisation_id, touched.into_values().flatten().collect())
            .await?;

        let without_votes = monitors_without_votes(input, &plan);
        let turned = silence(&mut tx, organisation_id, without_votes, group_wait_ms, now).await?;
        assignments::remove_unplanned(&mut tx, organisation_id, changed).await?;
        tx.commit().await?;

        self.tell(&plan, signed, &turned);
        Ok(Some(signed))
    }

    /// Re-signs the sets of the given agents, each in its own transaction.
    pub(super) async fn renew(&self, due: Vec<String>) -> Result<Option<usize>, PlannerError> {
        let mut signed = 0;
        for agent in due {
            let Some(mut tx) = self.begin().await? else { return Ok(None) };
            let now = tx.now().await?;
            let agents = BTreeMap::from([(agent.as_str(), BTreeSet::new())]);
            signed += self.sign(&mut tx, &agents, now).await?;
            tx.commit().await?;
        }
        Ok(Some(signed))
    }

    /// Renews the lease, returning `false` if it has been lost.
    pub(super) async fn renew_lease(&self) -> Result<bool, StoreError> {
        let Some(tx) = self.begin().await? else { return Ok(false) };
        tx.commit().await.map(|()| true)
    }

    /// Starts a transaction and renews the lease within it. Returns `None` if the lease has been
    /// lost.
    async fn begin(&self) -> Result<Option<Tx>, StoreError> {
        let mut tx = self.shared.store.begin().await?;
        let Lease { holder, fencing_token: fence, .. } = *self.lease;
        let lease = PLANNER.lease(&mut tx, holder).await?;
        Ok(lease.is_some_and(|lease| lease.fencing_token == fence).then_some(tx))
    }

    async fn sign(
        &self,
        tx: &mut Tx,
        touched: &BTreeMap<&str, BTreeSet<MonitorId>>,
        now: Timestamp,
    ) -> Result<usize, PlannerError> {
        let signer = Signer {
            keys: &self.shared.keys,
            organisation_id: self.organisation_id,
            regions: &self.fleet.regions,
            now,
        };
        let mut signed = 0;
        for agent in self.fleet.agents.iter().filter(|agent| agent.is_enrolled()) {
            if let Some(monitors) = touched.get(agent.id.as_str()) {
                signed += usize::from(signer.renew(tx, agent, monitors).await?);
            }
        }
        Ok(signed)
    }

    /// Records metrics, logs the changes and wakes dependent tasks. Call this after the commit.
    fn tell(&self, plan: &Plan, signed: usize, turned: &EvaluationSummary) {
        let Self { shared, organisation_id, .. } = *self;
        turned.record_metrics(&shared.metrics);
        if turned.intents > 0 {
            shared.wake.correlator.notify_one();
        }

        let assigned = plan.to_start.len() as u64;
        shared.metrics.scheduler_jobs_scheduled_total.inc_by(assigned);
        if !plan.is_empty() || *turned != EvaluationSummary::default() {
            info!(
                organisation = %organisation_id, ended = plan.to_end.len(), assigned, sets = signed,
                verdicts = turned.changed_verdicts, "assignments changed"
            );
        }
    }
}

/// Returns the monitors whose assignments change, keyed by agent ID.
fn touched(plan: &Plan) -> BTreeMap<&str, BTreeSet<MonitorId>> {
    let ends = plan.to_end.iter().map(|end| (end.agent_id.as_str(), end.monitor_id));
    let assigns = plan.to_start.iter().map(|assign| (assign.agent_id.as_str(), assign.monitor_id));
    let mut touched: BTreeMap<&str, BTreeSet<MonitorId>> = BTreeMap::new();
    for (agent, monitor_id) in ends.chain(assigns) {
        touched.entry(agent).or_default().insert(monitor_id);
    }
    touched
}

async fn write(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    plan: &Plan,
    now: Timestamp,
) -> Result<(), StoreError> {
    let ends: Vec<_> =
        plan.to_end.iter().map(|end| (end.monitor_id, end.region_id, end.last_slot)).collect();
    assignments::unassign(tx, organisation_id, &ends, now).await?;
    doubt(tx, organisation_id, plan).await?;

    let rows = plan.to_start.iter().map(|assign| assignments::Assignment {
        monitor_id: assign.monitor_id,
        region_id: assign.region_id,
        agent_id: assign.agent_id.clone(),
        revision: assign.revision,
        first_slot: assign.first_slot,
        anchor_ms: assign.slots.anchor_ms,
        interval_ms: assign.slots.interval_ms,
        first_due_ms: assign.slots.first_due_ms,
        able_at: None,
        refusal: None,
        assigned_at: now,
        ended_at: None,
        last_slot: None,
        predecessor_through: assign.predecessor_complete_through,
    });
    assignments::assign(tx, organisation_id, &rows.collect::<Vec<_>>()).await
}

/// Discards a distrusted agent's observations, so that its replacement starts from a clean state.
async fn doubt(tx: &mut Tx, organisation_id: OrganisationId, plan: &Plan) -> Result<(), StoreError> {
    let doubted = plan.to_end.iter().filter(|end| end.agent_distrusted);
    let places: BTreeSet<_> = doubted.map(|end| (end.monitor_id, end.region_id)).collect();
    if places.is_empty() {
        return Ok(());
    }

    let monitors: BTreeSet<MonitorId> = places.iter().map(|(monitor_id, _)| *monitor_id).collect();
    let monitors: Vec<MonitorId> = monitors.into_iter().collect();
    states::lock(tx, organisation_id, monitors.clone()).await?;
    for (monitor_id, region_id, row) in states::load_region_states(tx, organisation_id, monitors).await? {
        if places.contains(&(monitor_id, region_id)) {
            let row = row.reset_after_distrust();
            states::upsert_region_state(tx, organisation_id, monitor_id, region_id, &row).await?;
        }
    }
    Ok(())
}

/// Re-evaluates monitors that are stored as up but are checked by too few regions.
///
/// The liveness task wouldn't find these monitors, because they have no other stored state.
async fn silence(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitors: BTreeSet<MonitorId>,
    group_wait_ms: TimeDelta,
    now: Timestamp,
) -> Result<EvaluationSummary, StoreError> {
    let up = states::find_up_monitors(tx, organisation_id, monitors.into_iter().collect()).await?;
    if up.is_empty() {
        return Ok(EvaluationSummary::default());
    }
    evaluation::evaluate(tx, organisation_id, up, group_wait_ms, now).await
}
