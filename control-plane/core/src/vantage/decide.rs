//! Decides which agents of an organisation are trusted, and which incidents about agents and
//! regions follow.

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
    /// Since when it is distrusted.
    pub distrusted_at: Option<Timestamp>,
}

/// A monitor that an agent checks in a region, with the stored state.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AgentRegion {
    pub monitor_id: MonitorId,
    pub region_id: RegionId,
    pub agent_id: String,
    pub held: RegionAssignment,
    pub row: Option<StateRow>,
    /// When the newest confirmation was requested that the agent answered with a success. A steady
    /// success is not stored anywhere else.
    pub answered: Option<Timestamp>,
}

impl AgentRegion {
    /// The agent's newest observation, including answers to confirmations.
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
    /// The target's host, lower case.
    pub host: String,
}

impl FleetMonitor {
    pub fn new(revision: i64, spec: MonitorSpec) -> Self {
        Self { revision, host: spec.asked_host().to_lowercase(), spec: Arc::new(spec) }
    }
}

/// An organisation's agents, and what they check.
#[derive(Debug, Clone, Default)]
pub struct FleetSnapshot {
    pub agents: Vec<AgentTrust>,
    /// Regions that have had an agent and were not retired.
    pub regions: Vec<(RegionId, String)>,
    /// Those of them that `*` leaves out.
    pub private_regions: BTreeSet<RegionId>,
    /// Sorted by monitor.
    pub seats: Vec<AgentRegion>,
    /// Enabled monitors.
    pub monitors: BTreeMap<MonitorId, FleetMonitor>,
    /// The known networks of monitors that some agent sees fail.
    pub networks: BTreeMap<MonitorId, String>,
    /// Open incidents about agents and regions, each with its cause.
    pub incidents: Vec<(SubjectKind, String, Option<String>)>,
}

impl FleetSnapshot {
    /// Monitors that some agent sees fail.
    pub fn failing(&self) -> BTreeSet<MonitorId> {
        let fails = |seat: &&AgentRegion| seat.row.as_ref().is_some_and(|row| row.failures > 0);
        self.seats.iter().filter(fails).map(|seat| seat.monitor_id).collect()
    }

    /// When a scheduled check last saw each monitor healthy. Answers to confirmations do not count:
    /// a confirmation runs because a region fails, so the monitor may be about to go down.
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

    /// When each region last saw a target healthy that it has not seen fail since, by region name.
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

    /// The names of the regions that check each monitor.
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

    /// The quorum: how many regions make the monitor down.
    fn needed(&self, spec: &MonitorSpec) -> u32 {
        let named = spec.regions.iter().map(String::as_str);
        let public = self.regions.iter().filter(|(id, _)| !self.private_regions.contains(id));
        let seats = seat_names(named, public.map(|(_, name)| name.as_str())).len();
        spec.policy.quorum.votes(u32::try_from(seats).unwrap_or(u32::MAX))
    }
}

/// The decision, with its input.
#[derive(Debug, Clone, Default)]
pub struct TrustChanges {
    pub input: Input,
    pub plan: Plan,
    /// Monitors to evaluate again, because the trust in one of their agents changed.
    pub affected: BTreeSet<MonitorId>,
    /// Monitors and regions of agents that are trusted again.
    regained: BTreeSet<(MonitorId, RegionId)>,
    /// Names of agents and regions, by id.
    names: BTreeMap<String, String>,
}

/// Compares an organisation's agents at `now`.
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
    // A region that is offline already has its incident.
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
    /// The name of an agent or region, or its id if it is gone.
    pub fn name(&self, id: &str) -> String {
        self.names.get(id).cloned().unwrap_or_else(|| id.to_owned())
    }

    /// Monitors of agents that are trusted again.
    pub fn regained_monitors(&self) -> BTreeSet<MonitorId> {
        self.regained.iter().map(|(monitor_id, _)| *monitor_id).collect()
    }

    /// The new state of a region. Results from before its agent was trusted again do not count, so
    /// the next check decides. `None`: the state stays.
    pub fn reset(&self, place: (MonitorId, RegionId), row: &StateRow) -> Option<StateRow> {
        let steady = row.state == RegionState::Up && row.failures == 0;
        let resets = self.regained.contains(&place) && !steady;
        resets.then(|| row.clone().without_votes())
    }

    /// The condition of an agent or region that becomes distrusted.
    pub fn open(&self, fault: &Fault, group_wait_ms: TimeDelta, now: Timestamp) -> Condition {
        distrusted(&self.name(&fault.id), fault, group_wait_ms, now)
    }

    /// The same when that ends. `name` is the subject's name from when its incident opened.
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
