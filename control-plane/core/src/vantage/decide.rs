//! Decides which of an organisation's agents are trusted, and which agent and region incidents to
//! open or resolve.

use super::incidents::{distrusted, trusted};
use super::{Agent, Fault, Input, Look, Plan, Watch, plan, settles_ms};
use crate::assignment::seat_names;
use crate::correlation::{
    DISTRUSTED, LastObservation, MonitorRegion, RegionAssignment, RegionState, StateRow,
    Thresholds, last_observation,
};
use crate::ids::{MonitorId, RegionId};
use crate::incident::{Condition, Open};
use crate::subject::SubjectKind;
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::monitor::MonitorSpec;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// An enrolled agent, and whether it is trusted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AgentTrust {
    pub id: String,
    pub host_name: String,
    pub region_id: RegionId,
    /// When the agent became distrusted, or `None` if it is trusted.
    pub distrusted_at: Option<Timestamp>,
}

/// An agent's assignment to check a monitor in a region, with the stored region state.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AgentRegion {
    pub monitor_id: MonitorId,
    pub region_id: RegionId,
    pub agent_id: String,
    pub held: RegionAssignment,
    pub row: Option<StateRow>,
    /// Request time of the latest confirmation check that succeeded. Successes on a steadily
    /// healthy target aren't stored anywhere else.
    pub answered: Option<Timestamp>,
}

impl AgentRegion {
    /// Returns the agent's latest observation, taking confirmation checks into account.
    fn look(&self, stale_after_ms: TimeDelta, now: Timestamp) -> Option<Look> {
        let observation = self.last_observation(stale_after_ms, now)?;
        Some(Look::of(self.agent_id.clone(), observation, self.answered))
    }

    fn last_observation(
        &self,
        stale_after_ms: TimeDelta,
        now: Timestamp,
    ) -> Option<LastObservation> {
        let seat = MonitorRegion {
            region: String::new(),
            region_id: None,
            held: Some(self.held.clone()),
            row: self.row.clone(),
            differs: None,
            no_vote: None,
            rate: None,
        };
        last_observation(&seat, stale_after_ms, now)
    }
}

/// A monitor that agents check.
#[derive(Debug, Clone, PartialEq)]
pub struct FleetMonitor {
    pub revision: i64,
    pub spec: Arc<MonitorSpec>,
    /// The target's host name, in lower case.
    pub host: String,
}

impl FleetMonitor {
    pub fn new(revision: i64, spec: MonitorSpec) -> Self {
        Self { revision, host: spec.connection_host().to_lowercase(), spec: Arc::new(spec) }
    }
}

/// An organisation's agents and their assignments.
#[derive(Debug, Clone, Default)]
pub struct FleetSnapshot {
    pub agents: Vec<AgentTrust>,
    /// IDs and names of the regions that have had an agent and are not retired.
    pub regions: Vec<(RegionId, String)>,
    /// Regions that the `*` wildcard doesn't match.
    pub private_regions: BTreeSet<RegionId>,
    /// Current assignments, sorted by monitor ID.
    pub seats: Vec<AgentRegion>,
    /// Enabled monitors, keyed by ID.
    pub monitors: BTreeMap<MonitorId, FleetMonitor>,
    /// The network of each monitor that is failing for any agent, where known.
    pub networks: BTreeMap<MonitorId, String>,
    /// The subject kind, subject ID and cause of each open agent or region incident.
    pub incidents: Vec<(SubjectKind, String, Option<String>)>,
}

impl FleetSnapshot {
    /// Returns the IDs of the monitors that are failing for at least one agent.
    pub fn failing(&self) -> BTreeSet<MonitorId> {
        let fails = |seat: &&AgentRegion| seat.row.as_ref().is_some_and(|row| row.failures > 0);
        self.seats.iter().filter(fails).map(|seat| seat.monitor_id).collect()
    }

    /// Returns when a scheduled check last found each monitor healthy.
    ///
    /// Confirmation checks are excluded. They only run when a region is failing, so the monitor may
    /// be about to go down.
    pub fn seen_healthy(&self, now: Timestamp) -> BTreeMap<MonitorId, Timestamp> {
        let mut healthy: BTreeMap<MonitorId, Timestamp> = BTreeMap::new();
        for seat in &self.seats {
            let Some(monitor) = self.monitors.get(&seat.monitor_id) else { continue };
            if seat.held.revision != monitor.revision {
                continue;
            }
            let seen = seat.last_observation(Thresholds::of(&monitor.spec).stale_after_ms, now);
            if let Some(seen) = seen.filter(|seen| seen.failing_since.is_none()) {
                let at = healthy.entry(seat.monitor_id).or_insert(seen.at);
                *at = (*at).max(seen.at);
            }
        }
        healthy
    }

    /// Returns when each region last observed a target that is still healthy, keyed by region name.
    pub fn regions_healthy(&self, now: Timestamp) -> BTreeMap<String, Timestamp> {
        let mut healthy: BTreeMap<String, Timestamp> = BTreeMap::new();
        for seat in &self.seats {
            let Some(monitor) = self.monitors.get(&seat.monitor_id) else { continue };
            let region = self.regions.iter().find(|(id, _)| *id == seat.region_id);
            let stale_after_ms = Thresholds::of(&monitor.spec).stale_after_ms;
            let seen = seat.last_observation(stale_after_ms, now);
            let seen = seen.filter(|seen| seen.failing_since.is_none());
            if let (Some((_, region)), Some(seen)) = (region, seen) {
                let at = healthy.entry(region.clone()).or_insert(seen.at);
                *at = (*at).max(seen.at);
            }
        }
        healthy
    }

    /// Returns the names of the regions that check each monitor.
    pub fn regions_by_monitor(&self) -> BTreeMap<MonitorId, BTreeSet<String>> {
        let mut found: BTreeMap<MonitorId, BTreeSet<String>> = BTreeMap::new();
        for seat in &self.seats {
            let region = self.regions.iter().find(|(id, _)| *id == seat.region_id);
            found.entry(seat.monitor_id).or_default().extend(region.map(|(_, name)| name.clone()));
        }
        found
    }

    fn watches(&self, now: Timestamp) -> Vec<Watch> {
        let of_one = |seats: &[AgentRegion]| {
            let monitor_id = seats.first()?.monitor_id;
            let FleetMonitor { revision, spec, host } = self.monitors.get(&monitor_id)?;
            let current = seats.iter().filter(|seat| seat.held.revision == *revision);
            let stale_after_ms = Thresholds::of(spec).stale_after_ms;
            Some(Watch {
                host: host.clone(),
                network: self.networks.get(&monitor_id).cloned(),
                needed: self.needed(spec),
                settles_ms: settles_ms(spec),
                seats: current.filter_map(|seat| seat.look(stale_after_ms, now)).collect(),
            })
        };
        self.seats.chunk_by(|a, b| a.monitor_id == b.monitor_id).filter_map(of_one).collect()
    }

    /// Returns the number of failing regions needed to mark the monitor as down.
    fn needed(&self, spec: &MonitorSpec) -> u32 {
        let named = spec.regions.iter().map(String::as_str);
        let public = self.regions.iter().filter(|(id, _)| !self.private_regions.contains(id));
        let seats = seat_names(named, public.map(|(_, name)| name.as_str())).len();
        spec.policy.quorum.votes(u32::try_from(seats).unwrap_or(u32::MAX))
    }
}

/// A trust plan and the input that it was computed from.
#[derive(Debug, Clone, Default)]
pub struct TrustChanges {
    pub input: Input,
    pub plan: Plan,
    /// Monitors to re-evaluate because one of their agents gained or lost trust.
    pub affected: BTreeSet<MonitorId>,
    /// The monitor and region IDs assigned to agents that are trusted again.
    regained: BTreeSet<(MonitorId, RegionId)>,
    /// Agent and region names, keyed by ID.
    names: BTreeMap<String, String>,
}

/// Decides which of an organisation's agents are trusted at `now`.
pub fn decide(fleet: &FleetSnapshot, now: Timestamp) -> TrustChanges {
    let assigned: BTreeSet<&str> = fleet.seats.iter().map(|seat| seat.agent_id.as_str()).collect();
    let agents = fleet.agents.iter().map(|agent| Agent {
        assigned: assigned.contains(agent.id.as_str()),
        id: agent.id.clone(),
        region_id: agent.region_id.to_string(),
        distrusted_at: agent.distrusted_at,
    });
    let (open, other): (Vec<_>, Vec<_>) =
        fleet.incidents.iter().partition(|(_, _, cause)| cause.as_deref() == Some(DISTRUSTED));
    let input = Input {
        agents: agents.collect(),
        watches: fleet.watches(now),
        open: open.into_iter().map(|(kind, id, _)| (*kind, id.clone())).collect(),
    };

    let mut plan = plan(&input, now);
    // Skip subjects that already have an incident, such as an offline region.
    plan.open.retain(|fault| {
        !other.iter().any(|(kind, id, _)| (*kind, id) == (fault.subject, &fault.id))
    });

    let places = |agents: &[String]| -> BTreeSet<(MonitorId, RegionId)> {
        let seats = fleet.seats.iter().filter(|seat| agents.contains(&seat.agent_id));
        seats.map(|seat| (seat.monitor_id, seat.region_id)).collect()
    };
    let regained = places(&plan.regain);
    let affected = regained.iter().copied().chain(places(&plan.lose)).map(|(id, _)| id).collect();

    let regions = fleet.regions.iter().map(|(id, name)| (id.to_string(), name.clone()));
    let agents = fleet.agents.iter().map(|agent| (agent.id.clone(), agent.host_name.clone()));
    TrustChanges { names: agents.chain(regions).collect(), input, plan, affected, regained }
}

impl TrustChanges {
    /// Returns the name of an agent or region, or its ID if it no longer exists.
    pub fn name(&self, id: &str) -> String {
        self.names.get(id).cloned().unwrap_or_else(|| id.to_owned())
    }

    /// Returns the monitors assigned to agents that are trusted again.
    pub fn regained_monitors(&self) -> BTreeSet<MonitorId> {
        self.regained.iter().map(|(monitor_id, _)| *monitor_id).collect()
    }

    /// Returns the reset state for a region whose agent is trusted again, or `None` if no reset is
    /// needed.
    ///
    /// Results from the distrusted period are discarded, so that the next check determines the
    /// state.
    pub fn reset(&self, place: (MonitorId, RegionId), row: &StateRow) -> Option<StateRow> {
        let steady = row.state == RegionState::Up && row.failures == 0;
        let resets = self.regained.contains(&place) && !steady;
        resets.then(|| row.clone().without_votes())
    }

    /// Returns the condition for an agent or region that has become distrusted.
    pub fn open(&self, fault: &Fault, group_wait_ms: TimeDelta, now: Timestamp) -> Condition {
        distrusted(&self.name(&fault.id), fault, group_wait_ms, now)
    }

    /// Returns the condition for a subject that is no longer distrusted. `name` is the subject's
    /// name when its incident opened.
    pub fn close(
        &self,
        subject: (SubjectKind, &str),
        name: &str,
        open: &Open,
        now: Timestamp,
    ) -> Condition {
        trusted(&self.input, subject, (name, open.started_at), now)
    }
}
