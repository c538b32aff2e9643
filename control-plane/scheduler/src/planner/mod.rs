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

use crate::limits::{PLANNED_CHANGES, PLANNED_MONITORS};
use crate::table::PLANNER;
use crate::task::{Backlog, Outcome, Process, Worker};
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
use pace::Pace;
use std::collections::BTreeMap;
use std::time::Duration;
use step::Site;

/// Minimum interval between periodic replans of all monitors.
const EVERYTHING_MS: TimeDelta = TimeDelta::from_mins(1);
/// Scales the interval between full replans with the number of monitors, so that large
/// organisations are replanned less often.
const EACH_MONITOR_MS: TimeDelta = TimeDelta::from_millis( 30);
/// Age at which an unchanged assignment set is re-signed.
const RENEW_AFTER_MS: TimeDelta = TimeDelta::from_hours(1);

/// How often the lease is renewed during a full replan.
const RENEW_LEASE_AFTER: Duration = Duration::from_secs(5);

/// An error from planning assignments.
#[derive(Debug, thiserror::Error)]
pub enum PlannerError {
    #[error("a database operation failed")]
    Store(#[from] StoreError),
    #[error("an assignment set cannot be built")]
    Set(#[from] sets::SetError),
}

/// Planner state that is kept in memory between runs.
#[derive(Debug)]
pub struct Planner {
    holder: ProcessId,
    /// The conditions under which each organisation was last fully planned, keyed by organisation
    /// ID.
    planned: BTreeMap<OrganisationId, Planned>,
}

/// A snapshot of the fleet and the lease at the time of a full replan.
#[derive(Debug, PartialEq, Eq)]
struct Planned {
    fence: i64,
    regions: Vec<Region>,
    /// The agents, with `complete_through` cleared because it changes constantly.
    agents: Vec<Agent>,
    at: Timestamp,
    monitors: i64,
}

/// Creates the planner's worker. The process must hold the assignment key.
pub(crate) fn worker(process: &Process) -> Box<dyn Worker> {
    Box::new((Planner::new(process.shared.instance_id), Pace::default()))
}

#[async_trait]
impl Worker for (Planner, Pace) {
    async fn round(&mut self, process: &Process) -> Outcome {
        let (planner, pace) = self;
        let rest = tokio::time::sleep(pace.rest(clock::monotonic(), planner.agents()));
        if process.stop.run_until_cancelled(rest).await.is_none() {
            return Ok(Backlog::Empty);
        }
        let round = planner.round(&process.shared).await;
        pace.note(round.as_ref().is_ok_and(|signed| *signed > 0), clock::monotonic());
        Ok(round.map(|_| Backlog::Empty)?)
    }
}

/// Runs a full replan of every organisation, if this process holds the lease.
pub async fn round(shared: &Shared, holder: ProcessId) -> Result<(), PlannerError> {
    Planner::new(holder).round(shared).await.map(drop)
}

impl Planner {
    /// Creates a planner that holds its leases as `holder`.
    pub fn new(holder: ProcessId) -> Self {
        Self { holder, planned: BTreeMap::new() }
    }

    /// Plans pending changes for every organisation, if this process holds the lease. Returns the
    /// number of sets signed.
    pub async fn round(&mut self, shared: &Shared) -> Result<usize, PlannerError> {
        let mut tx = shared.store.begin().await?;
        let lease = PLANNER.lease(&mut tx, self.holder).await?;
        tx.commit().await?;
        let Some(lease) = lease else { return Ok(0) };

        let mut tx = shared.store.read().await?;
        let everyone = organisations::list_ids(&mut tx).await?;
        drop(tx);

        let began = clock::monotonic();
        // Continue with the other organisations after an error, and return the first error.
        let (mut signed, mut failed) = (0, Ok(()));
        for organisation_id in everyone {
            match self.organisation(shared, &lease, organisation_id).await {
                Ok(0) => {}
                Ok(sets) => {
                    signed += sets;
                    shared.wake.gateway.notify_one();
                }
                Err(error) => failed = failed.and(Err(error)),
            }
        }

        shared.metrics.planner_duration_seconds.observe(began.elapsed().as_secs_f64());
        failed.map(|()| signed)
    }

    fn agents(&self) -> usize {
        self.planned.values().map(|planned| planned.agents.len()).sum()
    }

    async fn organisation(
        &mut self,
        shared: &Shared,
        lease: &Lease,
        organisation_id: OrganisationId,
    ) -> Result<usize, PlannerError> {
        let mut tx = shared.store.read().await?;
        let now = tx.now().await?;
        let fleet = assignments::load_fleet(&mut tx, organisation_id).await?;
        let changed = assignments::list_unplanned(&mut tx, organisation_id, PLANNED_CHANGES).await?;
        let count =
            if changed.is_empty() { 0 } else { monitors::count(&mut tx, organisation_id).await? };
        let counts = (changed.len(), usize::try_from(count).unwrap_or(usize::MAX));
        drop(tx);

        let site = Site { shared, lease, organisation_id, fleet: &fleet };
        let mut signed = 0;
        for some in changed.chunks(PLANNED_MONITORS) {
            let ids: Vec<MonitorId> = some.iter().map(|one| one.monitor_id).collect();
            let Some(sets) = site.plan(&ids, some, counts).await? else { return Ok(signed) };
            signed += sets;
        }
        if changed.len() as i64 == PLANNED_CHANGES {
            shared.wake.planner.notify_one();
        }

        let planned = Planned::of(lease, &fleet, now);
        if !self.planned.get(&organisation_id).is_some_and(|last| last.is_good_for(&planned)) {
            // Clear the state first, so that the next run starts over if this replan fails partway.
            self.planned.remove(&organisation_id);
            let monitors =
                monitors::count(&mut shared.store.read().await?, organisation_id).await?;
            let Some(sets) = everything(&site, monitors).await? else {
                shared.wake.planner.notify_one();
                return Ok(signed);
            };
            signed += sets;
            self.planned.insert(organisation_id, Planned { monitors, ..planned });
        }

        let mut tx = shared.store.read().await?;
        let now = tx.now().await?;
        let old = now - RENEW_AFTER_MS;
        let mut due = assignments::due_for_renewal(&mut tx, organisation_id, old, now).await?;
        let keys = shared.keys.active_fingerprints(KeyKind::Assignment);
        due.extend(assignments::find_stale_signatures(&mut tx, organisation_id, &keys).await?);
        due.sort_unstable();
        due.dedup();
        drop(tx);
        Ok(signed + site.renew(due).await?.unwrap_or(0))
    }
}

/// Plans all of an organisation's monitors in batches.
async fn everything(site: &Site<'_>, count: i64) -> Result<Option<usize>, PlannerError> {
    let (mut after, mut signed) = (MonitorId::nil(), 0);
    let count = usize::try_from(count).unwrap_or(usize::MAX);
    let mut renewed = clock::monotonic();
    loop {
        // Renew the lease explicitly, because batches without changes don't. If it expired, another
        // replica would take over and restart the replan.
        if renewed.elapsed() >= RENEW_LEASE_AFTER {
            if !site.renew_lease().await? {
                return Ok(None);
            }
            renewed = clock::monotonic();
        }

        let mut tx = site.shared.store.read().await?;
        let limit = PLANNED_MONITORS as i64;
        let ids = assignments::list_monitor_ids(&mut tx, site.organisation_id, after, limit).await?;
        drop(tx);
        let Some(last) = ids.last() else { return Ok(Some(signed)) };
        after = *last;
        let Some(sets) = site.plan(&ids, &[], (count, count)).await? else { return Ok(None) };
        signed += sets;
    }
}

impl Planned {
    fn of(lease: &Lease, fleet: &Fleet, at: Timestamp) -> Self {
        let mut agents = input::agents(fleet, at);
        agents.iter_mut().for_each(|agent| agent.complete_through = None);
        Self { fence: lease.fencing_token, regions: fleet.regions.clone(), agents, at, monitors: 0 }
    }

    /// Returns `true` if this full plan is recent and the fleet and lease are unchanged. The plan
    /// is also invalid if the clock has gone backwards.
    fn is_good_for(&self, now: &Self) -> bool {
        (self.at..self.at + EVERYTHING_MS.max(self.monitors * EACH_MONITOR_MS)).contains(&now.at)
            && (self.fence, &self.regions, &self.agents) == (now.fence, &now.regions, &now.agents)
    }
}
