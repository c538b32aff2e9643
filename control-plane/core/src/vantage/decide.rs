//! Decides which of an organisation's agents are trusted, and which agent and region incidents to
//! open or resolve.

use super::incidents::{distrusted_condition, trusted_condition};
use super::{
    Agent, AgentFault, AgentObservation, ObservedTarget, SingleRegionCheck, TrustInput, TrustPlan,
    peer_check_timeout, plan_trust,
};
use crate::assignment::voting_region_names;
use crate::correlation::{
    DISTRUSTED, LastObservation, MonitorRegion, RegionAssignment, RegionState, StateRow,
    Thresholds, last_observation,
};
use crate::ids::{MonitorId, RegionId};
use crate::incident::{Condition, OpenIncident};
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
    /// When the agent was marked as faulty, or `None` if its results are trusted.
    pub distrusted_at: Option<Timestamp>,
}

/// An agent's assignment to check a monitor in a region, with the stored region state.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AssignmentState {
    pub monitor_id: MonitorId,
    pub region_id: RegionId,
    pub agent_id: String,
    pub assignment: RegionAssignment,
    pub row: Option<StateRow>,
    /// When the latest successful confirmation check was requested. If the target has stayed
    /// healthy, this is the only record of that success.
    pub confirmed_healthy_at: Option<Timestamp>,
}

impl AssignmentState {
    fn is_failing(&self) -> bool {
        self.row.as_ref().is_some_and(|row| row.failures > 0)
    }

    /// Returns the agent's latest observation, taking confirmation checks into account.
    fn agent_observation(
        &self,
        stale_after: TimeDelta,
        now: Timestamp,
    ) -> Option<AgentObservation> {
        let observation = self.last_observation(stale_after, now)?;
        Some(AgentObservation::new(self.agent_id.clone(), observation, self.confirmed_healthy_at))
    }

    /// Returns the agent's latest observation, if it is a failure and is older than `stale_after`.
    fn stale_failure(&self, stale_after: TimeDelta, now: Timestamp) -> Option<AgentObservation> {
        if !self.is_failing() {
            return None;
        }
        self.agent_observation(TimeDelta::MAX, now).filter(|observation| {
            observation.failing_since.is_some() && now - observation.observed_at > stale_after
        })
    }

    fn last_observation(&self, stale_after: TimeDelta, now: Timestamp) -> Option<LastObservation> {
        let monitor_region = MonitorRegion {
            region: String::new(),
            region_id: None,
            assignment: Some(self.assignment.clone()),
            row: self.row.clone(),
            mismatch: None,
            vote_exclusion: None,
            failure_rate: None,
        };
        last_observation(&monitor_region, stale_after, now)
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
    pub fn new(revision: i64, spec: Arc<MonitorSpec>) -> Self {
        Self { revision, host: spec.connection_host().to_lowercase(), spec }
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
    pub assignments: Vec<AssignmentState>,
    /// Enabled monitors, keyed by ID.
    pub monitors: BTreeMap<MonitorId, FleetMonitor>,
    /// Known networks. Those of the [disputed monitors](Self::disputed_monitors) are enough to rule
    /// out a change, but a change must be verified with those of all failing monitors.
    pub networks: BTreeMap<MonitorId, String>,
    /// The open agent and region incidents, each as `(resource kind, resource ID, cause)`.
    pub incidents: Vec<(SubjectKind, String, Option<String>)>,
}

impl FleetSnapshot {
    /// Returns the IDs of the monitors that are failing for at least one agent.
    pub fn failing_monitors(&self) -> BTreeSet<MonitorId> {
        self.assignments
            .iter()
            .filter(|entry| entry.is_failing())
            .map(|entry| entry.monitor_id)
            .collect()
    }

    /// Returns the monitors that are failing for one agent, and that another agent has since found
    /// healthy. Only such failures count against an agent, so only their networks matter.
    pub fn disputed_monitors(&self, now: Timestamp) -> Vec<MonitorId> {
        let to_disputed_id = |assignments: &[AssignmentState]| {
            assignments.iter().find(|entry| entry.is_failing())?;
            let monitor_id = assignments.first()?.monitor_id;
            let stale_after =
                Thresholds::from_spec(&self.monitors.get(&monitor_id)?.spec).stale_after;
            let observations: Vec<AgentObservation> = assignments
                .iter()
                .filter_map(|entry| entry.agent_observation(stale_after, now))
                .collect();

            let failing_since = observations.iter().filter_map(|peer| peer.failing_since).min()?;
            let is_disputed = observations
                .iter()
                .any(|peer| peer.failing_since.is_none() && peer.observed_at >= failing_since);
            is_disputed.then_some(monitor_id)
        };
        self.assignments
            .chunk_by(|a, b| a.monitor_id == b.monitor_id)
            .filter_map(to_disputed_id)
            .collect()
    }

    /// Returns when a scheduled check last found each monitor healthy.
    ///
    /// Confirmation checks are excluded. They only run when a region is failing, so the monitor may
    /// be about to go down.
    pub fn last_healthy_by_monitor(&self, now: Timestamp) -> BTreeMap<MonitorId, Timestamp> {
        let mut last_healthy: BTreeMap<MonitorId, Timestamp> = BTreeMap::new();
        for entry in &self.assignments {
            let Some(monitor) = self.monitors.get(&entry.monitor_id) else { continue };
            if entry.assignment.revision != monitor.revision {
                continue;
            }
            let observation =
                entry.last_observation(Thresholds::from_spec(&monitor.spec).stale_after, now);
            if let Some(observation) =
                observation.filter(|observation| observation.failing_since.is_none())
            {
                let last_healthy_at =
                    last_healthy.entry(entry.monitor_id).or_insert(observation.at);
                *last_healthy_at = (*last_healthy_at).max(observation.at);
            }
        }
        last_healthy
    }

    /// Returns the names of the regions that check each monitor.
    pub fn regions_by_monitor(&self) -> BTreeMap<MonitorId, BTreeSet<String>> {
        let mut region_names: BTreeMap<MonitorId, BTreeSet<String>> = BTreeMap::new();
        for entry in &self.assignments {
            let region = self.regions.iter().find(|(id, _)| *id == entry.region_id);
            region_names
                .entry(entry.monitor_id)
                .or_default()
                .extend(region.map(|(_, name)| name.clone()));
        }
        region_names
    }

    fn observed_targets(&self, now: Timestamp) -> Vec<ObservedTarget> {
        let to_target = |assignments: &[AssignmentState]| {
            let monitor_id = assignments.first()?.monitor_id;
            let FleetMonitor { revision, spec, host } = self.monitors.get(&monitor_id)?;
            let current_assignments =
                assignments.iter().filter(|entry| entry.assignment.revision == *revision);
            let stale_after = Thresholds::from_spec(spec).stale_after;
            let region_count = self.region_count(spec);
            let AssignmentState { row, agent_id, .. } = assignments.first()?;
            Some(ObservedTarget {
                single_region: (region_count == 1).then(|| SingleRegionCheck {
                    interval: TimeDelta::from_std(spec.interval.0),
                    reason: row.as_ref().and_then(|row| row.reason.clone()),
                    agent: Some(agent_id.clone()),
                }),
                host: host.clone(),
                network: self.networks.get(&monitor_id).cloned(),
                quorum: spec.policy.quorum.votes(region_count),
                peer_wait: peer_check_timeout(spec),
                observations: current_assignments
                    .clone()
                    .filter_map(|entry| entry.agent_observation(stale_after, now))
                    .collect(),
                stale_failures: current_assignments
                    .filter_map(|entry| entry.stale_failure(stale_after, now))
                    .collect(),
            })
        };
        self.assignments
            .chunk_by(|a, b| a.monitor_id == b.monitor_id)
            .filter_map(to_target)
            .collect()
    }

    fn region_count(&self, spec: &MonitorSpec) -> u32 {
        let configured_regions = spec.regions.iter().map(String::as_str);
        let public_regions =
            self.regions.iter().filter(|(id, _)| !self.private_regions.contains(id));
        let region_count =
            voting_region_names(configured_regions, public_regions.map(|(_, name)| name.as_str()))
                .len();
        u32::try_from(region_count).unwrap_or(u32::MAX)
    }
}

/// The planned changes to which agents are trusted, and the data that they were computed from.
#[derive(Debug, Clone, Default)]
pub struct TrustChanges {
    pub input: TrustInput,
    pub plan: TrustPlan,
    /// Monitors to re-evaluate because one of their agents gained or lost trust.
    pub affected_monitors: BTreeSet<MonitorId>,
    /// The [disputed monitors](FleetSnapshot::disputed_monitors), if an agent loses trust.
    pub disputed_monitors: Vec<MonitorId>,
    /// The monitor and region IDs assigned to agents that are trusted again.
    recovered_agent_assignments: BTreeSet<(MonitorId, RegionId)>,
    /// Agent and region names, keyed by ID.
    names: BTreeMap<String, String>,
}

/// Decides which of an organisation's agents are trusted at `now`.
pub fn evaluate_trust(fleet: &FleetSnapshot, now: Timestamp) -> TrustChanges {
    let assigned_agents: BTreeSet<&str> =
        fleet.assignments.iter().map(|entry| entry.agent_id.as_str()).collect();
    let agents = fleet.agents.iter().map(|agent| Agent {
        has_assignments: assigned_agents.contains(agent.id.as_str()),
        id: agent.id.clone(),
        region_id: agent.region_id.to_string(),
        distrusted_at: agent.distrusted_at,
    });
    let (distrust_incidents, other_incidents): (Vec<_>, Vec<_>) =
        fleet.incidents.iter().partition(|(_, _, cause)| cause.as_deref() == Some(DISTRUSTED));
    let input = TrustInput {
        agents: agents.collect(),
        targets: fleet.observed_targets(now),
        open_incidents: distrust_incidents
            .into_iter()
            .map(|(kind, id, _)| (*kind, id.clone()))
            .collect(),
    };

    let mut plan = plan_trust(&input, now);
    // Skip agents and regions that already have an incident, for example for being offline.
    plan.incidents_to_open.retain(|fault| {
        !other_incidents.iter().any(|(kind, id, _)| (*kind, id) == (fault.subject, &fault.id))
    });

    let assignment_keys = |agents: &[String]| -> BTreeSet<(MonitorId, RegionId)> {
        let assignments = fleet.assignments.iter().filter(|entry| agents.contains(&entry.agent_id));
        assignments.map(|entry| (entry.monitor_id, entry.region_id)).collect()
    };
    let recovered_agent_assignments = assignment_keys(&plan.to_trust);
    let affected_monitors = recovered_agent_assignments
        .iter()
        .copied()
        .chain(assignment_keys(&plan.to_distrust))
        .map(|(id, _)| id)
        .collect();

    let regions = fleet.regions.iter().map(|(id, name)| (id.to_string(), name.clone()));
    let agents = fleet.agents.iter().map(|agent| (agent.id.clone(), agent.host_name.clone()));
    TrustChanges {
        names: agents.chain(regions).collect(),
        disputed_monitors: if plan.to_distrust.is_empty() {
            Vec::new()
        } else {
            fleet.disputed_monitors(now)
        },
        input,
        plan,
        affected_monitors,
        recovered_agent_assignments,
    }
}

impl TrustChanges {
    /// Returns the name of an agent or region, or its ID if it no longer exists.
    pub fn subject_name(&self, id: &str) -> String {
        self.names.get(id).cloned().unwrap_or_else(|| id.to_owned())
    }

    /// Returns the monitors assigned to agents that are trusted again.
    pub fn monitors_of_recovered_agents(&self) -> BTreeSet<MonitorId> {
        self.recovered_agent_assignments.iter().map(|(monitor_id, _)| *monitor_id).collect()
    }

    /// Returns the reset state for a region whose faulty agent has recovered, or `None` if no reset
    /// is needed.
    ///
    /// Results from while the agent was faulty are discarded, so that the next check determines the
    /// state.
    pub fn reset_region_state(
        &self,
        key: (MonitorId, RegionId),
        row: &StateRow,
        now: Timestamp,
    ) -> Option<StateRow> {
        let is_steady = row.state == RegionState::Up && row.failures == 0;
        let needs_reset = self.recovered_agent_assignments.contains(&key) && !is_steady;
        needs_reset.then(|| row.clone().reset_after_distrust(Some(now)))
    }

    /// Returns the `Condition` that opens an incident for a faulty agent or region.
    pub fn opening_condition(
        &self,
        fault: &AgentFault,
        group_wait: TimeDelta,
        now: Timestamp,
    ) -> Condition {
        distrusted_condition(&self.subject_name(&fault.id), fault, group_wait, now)
    }

    /// Returns the `Condition` that resolves the incident of an agent or region that is no longer
    /// faulty. `name` is the name it had when the incident opened.
    pub fn closing_condition(
        &self,
        subject: (SubjectKind, &str),
        name: &str,
        incident: &OpenIncident,
        now: Timestamp,
    ) -> Condition {
        let (kind, id) = subject;
        trusted_condition(&self.input, kind, id, name, incident.started_at, now)
    }
}
