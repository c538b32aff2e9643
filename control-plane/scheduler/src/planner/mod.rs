//! Step 2: plans assignments and signs each agent's set.
//!
//! A round plans the monitors that changed since the last one, so its cost does not grow with the
//! number of monitors. It plans all of them when an agent or region changed, when this process
//! takes the lease, and about once a minute for every 10,000 monitors.
//!
//! `step.rs` reads some monitors at a time and asks `hyperverge_control_core::assignment`. One
//! short transaction writes the assignments, the parts of the sets that changed (`sets.rs`), and
//! the verdicts of monitors that no agent checks. An unchanged set is signed again every hour,
//! because agents stop working from an old one.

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

/// All monitors are planned this often,
const EVERYTHING_MS: TimeDelta = TimeDelta::from_mins(1);
/// or less often if there are many: after this long for each monitor.
const EACH_MONITOR_MS: TimeDelta = TimeDelta::from_millis(30);
/// An unchanged set is signed again at this age.
const RENEW_AFTER_MS: TimeDelta = TimeDelta::from_hours(1);

/// While it plans all monitors, it renews its lease this often.
const RENEW_LEASE_AFTER: Duration = Duration::from_secs(5);

/// Why a round failed.
#[derive(Debug, thiserror::Error)]
pub enum PlannerError {
    #[error("a database operation failed")]
    Store(#[from] StoreError),
    #[error("an assignment set cannot be built")]
    Set(#[from] sets::SetError),
}

/// What a planner remembers between rounds.
#[derive(Debug)]
pub struct Planner {
    holder: ProcessId,
    /// The state in which all monitors of each organisation were last planned.
    planned: BTreeMap<OrganisationId, Planned>,
}

/// The fleet at one time, under one holder of the lease.
#[derive(Debug, PartialEq, Eq)]
struct Planned {
    fence: i64,
    regions: Vec<Region>,
    /// `complete_through` is cleared, because it changes all the time.
    agents: Vec<Agent>,
    at: Timestamp,
    monitors: i64,
}

/// The process needs the assignment key.
pub(crate) fn worker(process: &Process) -> Box<dyn Worker> {
    Box::new((Planner::new(process.shared.run), Pace::default()))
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

/// Plans all monitors of every organisation once, if this process holds the lease.
pub async fn round(shared: &Shared, holder: ProcessId) -> Result<(), PlannerError> {
    Planner::new(holder).round(shared).await.map(drop)
}

impl Planner {
    /// Creates a planner that holds its leases as `holder`.
    pub fn new(holder: ProcessId) -> Self {
        Self { holder, planned: BTreeMap::new() }
    }

    /// Plans what is due in every organisation, if this process holds the lease. Returns how many
    /// sets it signed.
    pub async fn round(&mut self, shared: &Shared) -> Result<usize, PlannerError> {
        let mut tx = shared.store.begin().await?;
        let lease = PLANNER.lease(&mut tx, self.holder).await?;
        tx.commit().await?;
        let Some(lease) = lease else { return Ok(0) };
        let mut tx = shared.store.read().await?;
        let everyone = organisations::ids(&mut tx).await?;
        drop(tx);
        let began = clock::monotonic();
        // A failure in one organisation does not stop the others. The first failure is returned.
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
        let fleet = assignments::fleet(&mut tx, organisation_id).await?;
        let changed = assignments::unplanned(&mut tx, organisation_id, PLANNED_CHANGES).await?;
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
            // If this fails half-way, the next round starts again.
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
        let keys = shared.keys.active(KeyKind::Assignment);
        due.extend(assignments::signed_for_other_keys(&mut tx, organisation_id, &keys).await?);
        due.sort_unstable();
        due.dedup();
        drop(tx);
        Ok(signed + site.renew(due).await?.unwrap_or(0))
    }
}

/// Plans all monitors, some at a time.
async fn everything(site: &Site<'_>, count: i64) -> Result<Option<usize>, PlannerError> {
    let (mut after, mut signed) = (MonitorId::nil(), 0);
    let count = usize::try_from(count).unwrap_or(usize::MAX);
    let mut renewed = clock::monotonic();
    loop {
        // Steps that change nothing do not renew the lease. Another replica would take it, and begin again.
        if renewed.elapsed() >= RENEW_LEASE_AFTER {
            if !site.renew_lease().await? {
                return Ok(None);
            }
            renewed = clock::monotonic();
        }
        let mut tx = site.shared.store.read().await?;
        let limit = PLANNED_MONITORS as i64;
        let ids = assignments::ids_after(&mut tx, site.organisation_id, after, limit).await?;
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
        Self { fence: lease.fence, regions: fleet.regions.clone(), agents, at, monitors: 0 }
    }

    /// Whether the last complete plan is still valid. It is not if the clock was set back.
    fn is_good_for(&self, now: &Self) -> bool {
        (self.at..self.at + EVERYTHING_MS.max(self.monitors * EACH_MONITOR_MS)).contains(&now.at)
            && (self.fence, &self.regions, &self.agents) == (now.fence, &now.regions, &now.agents)
    }
}
