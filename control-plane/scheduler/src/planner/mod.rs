//! Assigns monitors to agents and signs each agent's assignment set (step 2 in `ARCHITECTURE.md`).
//!
//! Each run plans only the monitors that changed since the previous run, so its cost is independent
//! of the total number of monitors. All monitors are replanned when an agent or region changes,
//! when this process acquires the lease, and periodically (every minute, or less often in large
//! organisations).
//!
//! `step` loads monitors in batches and plans them with `hyperverge_control_core::assignment`. One
//! short transaction then writes the assignments, the changed parts of each set (see `sets`), and
//! the verdicts of monitors that no agent checks. Unchanged sets are re-signed every hour, because
//! agents stop running a set once it expires.

mod input;
mod pace;
mod sets;
mod step;

use crate::limits::{MAX_CHANGES_PER_PLAN, PLANNER_BATCH_SIZE};
use crate::table::PLANNER;
use crate::task::{Backlog, TaskContext, TaskResult, Worker};
use async_trait::async_trait;
use hyperverge_control_base::clock;
use hyperverge_control_base::keys::KeyKind;
use hyperverge_control_core::assignment::{Agent, Region};
use hyperverge_control_core::ids::{MonitorId, OrganisationId, ProcessId};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::assignments::{self, Fleet};
use hyperverge_control_store::leases::Lease;
use hyperverge_control_store::{StoreError, monitors, organisations};
use pace::Debouncer;
use std::collections::BTreeMap;
use std::time::Duration;
use step::OrganisationPlanner;

/// Minimum interval between periodic replans of all monitors. It is just below the task's idle
/// period, so that an idle process doesn't skip every second replan.
const FULL_PLAN_INTERVAL: TimeDelta = TimeDelta::from_secs(55);
/// Scales the interval between full replans with the number of monitors, so that large
/// organisations are replanned less often.
const FULL_PLAN_INTERVAL_PER_MONITOR: TimeDelta = TimeDelta::from_millis(30);
/// Age at which an unchanged assignment set is re-signed.
const ASSIGNMENT_RENEWAL_AGE: TimeDelta = TimeDelta::from_hours(1);

/// How often the lease is renewed during a full replan.
const RENEW_LEASE_AFTER: Duration = Duration::from_secs(5);

/// An error from planning assignments.
#[derive(Debug, thiserror::Error)]
pub enum PlannerError {
    #[error("a database operation failed")]
    Store(#[from] StoreError),
    #[error("failed to build an agent's assignments")]
    Set(#[from] sets::AssignmentSetError),
}

/// Planner state that is kept in memory between runs.
#[derive(Debug)]
pub struct Planner {
    process_id: ProcessId,
    /// The state at the time that all of an organisation's monitors were last assigned to agents,
    /// keyed by organisation ID.
    last_full_plans: BTreeMap<OrganisationId, FullPlanState>,
}

/// A snapshot of the fleet and the lease at the time of a full replan.
#[derive(Debug, PartialEq, Eq)]
struct FullPlanState {
    fencing_token: i64,
    regions: Vec<Region>,
    /// The agents, with `complete_through` cleared because it changes constantly.
    agents: Vec<Agent>,
    planned_at: Timestamp,
    monitor_count: i64,
}

/// Creates the planner's worker. The process must hold the assignment key.
pub(crate) fn worker(context: &TaskContext) -> Box<dyn Worker> {
    Box::new((Planner::new(context.shared.instance_id), Debouncer::default()))
}

#[async_trait]
impl Worker for (Planner, Debouncer) {
    async fn run_once(&mut self, context: &TaskContext) -> TaskResult {
        let (planner, debouncer) = self;
        let delay = tokio::time::sleep(debouncer.delay(clock::monotonic(), planner.agent_count()));
        if context.stop.run_until_cancelled(delay).await.is_none() {
            return Ok(Backlog::Empty);
        }
        let result = planner.plan_pending(&context.shared).await;
        debouncer.record_run(
            result.as_ref().is_ok_and(|signed_count| *signed_count > 0),
            clock::monotonic(),
        );
        Ok(result.map(|_| Backlog::Empty)?)
    }
}

/// Runs a full replan of every organisation, if this process holds the lease.
pub async fn run_once(shared: &Shared, process_id: ProcessId) -> Result<(), PlannerError> {
    Planner::new(process_id).plan_pending(shared).await.map(drop)
}

impl Planner {
    /// Creates a planner that acquires its leases under `process_id`.
    pub fn new(process_id: ProcessId) -> Self {
        Self { process_id, last_full_plans: BTreeMap::new() }
    }

    /// Plans pending changes for every organisation, if this process holds the lease. Returns the
    /// number of assignment updates signed for agents.
    pub async fn plan_pending(&mut self, shared: &Shared) -> Result<usize, PlannerError> {
        let mut tx = shared.store.begin_unsynced().await?;
        let lease = PLANNER.acquire_lease(&mut tx, self.process_id).await?;
        tx.commit().await?;
        let Some(lease) = lease else { return Ok(0) };

        let mut tx = shared.store.read().await?;
        let organisation_ids = organisations::list_ids(&mut tx).await?;
        drop(tx);

        let started_at = clock::monotonic();
        // Continue with the other organisations after an error, and return the first error.
        let mut total_signed = 0;
        let mut result = Ok(());
        for organisation_id in organisation_ids {
            match self.plan_organisation(shared, &lease, organisation_id).await {
                Ok(0) => {}
                Ok(signed_count) => {
                    total_signed += signed_count;
                    shared.wake_signals.gateway.notify_one();
                }
                Err(error) => result = result.and(Err(error)),
            }
        }

        shared.metrics.planner_duration_seconds.observe(started_at.elapsed().as_secs_f64());
        result.map(|()| total_signed)
    }

    fn agent_count(&self) -> usize {
        self.last_full_plans.values().map(|state| state.agents.len()).sum()
    }

    async fn plan_organisation(
        &mut self,
        shared: &Shared,
        lease: &Lease,
        organisation_id: OrganisationId,
    ) -> Result<usize, PlannerError> {
        let mut tx = shared.store.read().await?;
        let now = tx.now().await?;
        let fleet = assignments::load_fleet(&mut tx, organisation_id).await?;
        let changed_monitors =
            assignments::list_unplanned(&mut tx, organisation_id, MAX_CHANGES_PER_PLAN).await?;
        let total_monitors = if changed_monitors.is_empty() {
            0
        } else {
            monitors::count(&mut tx, organisation_id).await?
        };
        let monitor_count = usize::try_from(total_monitors).unwrap_or(usize::MAX);
        drop(tx);

        let planner = OrganisationPlanner { shared, lease, organisation_id, fleet: &fleet };
        let mut total_signed = 0;
        for batch in changed_monitors.chunks(PLANNER_BATCH_SIZE) {
            let ids: Vec<MonitorId> = batch.iter().map(|entry| entry.monitor_id).collect();
            let Some(signed_count) = planner.plan_batch(&ids, batch, monitor_count).await? else {
                return Ok(total_signed);
            };
            total_signed += signed_count;
        }
        if changed_monitors.len() as i64 == MAX_CHANGES_PER_PLAN {
            shared.wake_signals.planner.notify_one();
        }

        let current_state = FullPlanState::new(lease, &fleet, now);
        if !self
            .last_full_plans
            .get(&organisation_id)
            .is_some_and(|last_state| last_state.is_valid_for(&current_state))
        {
            // Clear the state first, so that the next run starts over if this replan fails partway.
            self.last_full_plans.remove(&organisation_id);
            let monitor_count =
                monitors::count(&mut shared.store.read().await?, organisation_id).await?;
            let Some(signed_count) = plan_all_monitors(&planner, monitor_count).await? else {
                shared.wake_signals.planner.notify_one();
                return Ok(total_signed);
            };
            total_signed += signed_count;
            self.last_full_plans
                .insert(organisation_id, FullPlanState { monitor_count, ..current_state });
        }

        let mut tx = shared.store.read().await?;
        let now = tx.now().await?;
        let renew_before = now - ASSIGNMENT_RENEWAL_AGE;
        let mut agents_to_renew =
            assignments::due_for_renewal(&mut tx, organisation_id, renew_before, now).await?;
        let keys = shared.keys.active_fingerprints(KeyKind::Assignment);
        agents_to_renew
            .extend(assignments::find_stale_signatures(&mut tx, organisation_id, &keys).await?);
        agents_to_renew.sort_unstable();
        agents_to_renew.dedup();
        drop(tx);
        Ok(total_signed + planner.renew_assignments(agents_to_renew).await?.unwrap_or(0))
    }
}

/// Plans all of an organisation's monitors in batches.
async fn plan_all_monitors(
    planner: &OrganisationPlanner<'_>,
    count: i64,
) -> Result<Option<usize>, PlannerError> {
    let mut cursor = MonitorId::nil();
    let mut total_signed = 0;
    let count = usize::try_from(count).unwrap_or(usize::MAX);
    let mut renewed_at = clock::monotonic();
    loop {
        // Renew the lease here, because `plan_batch` only renews it when it writes changes. If the
        // lease expired, another replica would take over and restart the replan.
        if renewed_at.elapsed() >= RENEW_LEASE_AFTER {
            if !planner.renew_lease().await? {
                return Ok(None);
            }
            renewed_at = clock::monotonic();
        }

        let mut tx = planner.shared.store.read().await?;
        let limit = PLANNER_BATCH_SIZE as i64;
        let ids =
            assignments::list_monitor_ids(&mut tx, planner.organisation_id, cursor, limit).await?;
        drop(tx);
        let Some(last_id) = ids.last() else { return Ok(Some(total_signed)) };
        cursor = *last_id;
        let Some(signed_count) = planner.plan_batch(&ids, &[], count).await? else {
            return Ok(None);
        };
        total_signed += signed_count;
    }
}

impl FullPlanState {
    fn new(lease: &Lease, fleet: &Fleet, planned_at: Timestamp) -> Self {
        let mut agents = input::agents_at(fleet, planned_at);
        agents.iter_mut().for_each(|agent| agent.complete_through = None);
        Self {
            fencing_token: lease.fencing_token,
            regions: fleet.regions.clone(),
            agents,
            planned_at,
            monitor_count: 0,
        }
    }

    /// Returns `true` if there is no need to replan all monitors yet. The last full plan must be
    /// recent, the fleet and lease must be unchanged, and the clock must not have gone backwards.
    fn is_valid_for(&self, current_state: &Self) -> bool {
        (self.planned_at
            ..self.planned_at
                + FULL_PLAN_INTERVAL.max(self.monitor_count * FULL_PLAN_INTERVAL_PER_MONITOR))
            .contains(&current_state.planned_at)
            && (self.fencing_token, &self.regions, &self.agents)
                == (current_state.fencing_token, &current_state.regions, &current_state.agents)
    }
}
