//! Finds monitors that cannot be `up` because too few of their regions have an agent.
//!
//! A monitor that is steadily up has no stored state besides its assignments, so nothing else would
//! trigger an evaluation when they end. Every run of the planner therefore lists the monitors that
//! lack data in too many regions. A monitor whose other regions keep it up is listed only once,
//! when a region loses its agent.

use super::{Agent, Health, Monitor, Plan, PlannerInput, Region, voting_region_names};
use crate::ids::{MonitorId, RegionId};
use std::collections::{BTreeMap, BTreeSet};

type MonitorRegionKey = (MonitorId, RegionId);

/// Returns the enabled monitors that may have too little data to be reported as up once `plan` is
/// applied. There are two cases:
///
/// - The regions without a trusted agent are enough to form a quorum, so an outage can't be ruled
///   out.
/// - `plan` leaves the monitor unassigned in a region, and its other regions may have no data
///   either. This includes monitors that are missing from `input` because they could not be read.
pub fn monitors_without_votes(input: &PlannerInput, plan: &Plan) -> BTreeSet<MonitorId> {
    let assignments = PlannedAssignments::new(input, plan);
    let enabled_monitors = || input.monitors.iter().filter(|monitor| monitor.enabled);
    let mut monitor_ids: BTreeSet<MonitorId> = enabled_monitors()
        .filter(|monitor| assignments.has_too_few_agents(monitor))
        .map(|monitor| monitor.id)
        .collect();

    let ended_keys = plan.to_end.iter().map(|end| (end.monitor_id, end.region_id));
    monitor_ids.extend(
        ended_keys.filter(|key| !assignments.assignees.contains_key(key)).map(|(id, _)| id),
    );
    for paused_monitor in input.monitors.iter().filter(|monitor| !monitor.enabled) {
        monitor_ids.remove(&paused_monitor.id);
    }
    monitor_ids
}

/// Returns the enabled monitors that no agent checks once `plan` is applied, and that no alert about
/// an offline region will cover. For example, their regions' agents were revoked or never connected.
pub fn monitors_without_agents(input: &PlannerInput, plan: &Plan) -> BTreeSet<MonitorId> {
    let assignments = PlannedAssignments::new(input, plan);
    let assigned_ids: BTreeSet<MonitorId> = assignments.assignees.keys().map(|key| key.0).collect();
    let has_gone_offline = |region: &&Region| {
        let agents = || input.agents.iter().filter(|agent| agent.region_id == region.id);
        agents().any(|agent| agent.complete_through.is_some())
            && agents().all(|agent| agent.health != Health::Healthy)
    };
    let offline_regions = Vec::from_iter(input.regions.iter().filter(has_gone_offline));

    let unchecked_monitors = input.monitors.iter().filter(|monitor| {
        monitor.enabled
            && !monitor.regions.is_empty()
            && !assigned_ids.contains(&monitor.id)
            && !offline_regions.iter().any(|region| monitor.runs_in(region))
    });
    unchecked_monitors.map(|monitor| monitor.id).collect()
}

/// The assignments once the plan is applied.
struct PlannedAssignments<'a> {
    regions: BTreeMap<&'a str, &'a Region>,
    agents: BTreeMap<&'a str, &'a Agent>,
    assignees: BTreeMap<MonitorRegionKey, &'a str>,
}

impl<'a> PlannedAssignments<'a> {
    fn new(input: &'a PlannerInput, plan: &'a Plan) -> Self {
        let current = input.current.iter();
        let mut assignees: BTreeMap<MonitorRegionKey, &str> = current
            .map(|assignment| {
                ((assignment.monitor_id, assignment.region_id), assignment.agent_id.as_str())
            })
            .collect();
        for end in &plan.to_end {
            assignees.remove(&(end.monitor_id, end.region_id));
        }
        let new_assignments = plan.to_start.iter();
        assignees.extend(
            new_assignments.map(|next| ((next.monitor_id, next.region_id), &*next.agent_id)),
        );

        Self {
            regions: input.regions.iter().map(|region| (region.name.as_str(), region)).collect(),
            agents: input.agents.iter().map(|agent| (agent.id.as_str(), agent)).collect(),
            assignees,
        }
    }

    fn has_too_few_agents(&self, monitor: &Monitor) -> bool {
        let configured_regions = monitor.regions.iter().map(String::as_str);
        let public_regions = self.regions.values().filter(|region| !region.is_private);
        let voting_regions = voting_region_names(
            configured_regions,
            public_regions.map(|region| region.name.as_str()),
        );
        let uncovered_region_count = voting_regions
            .iter()
            .filter(|region| !self.has_trusted_agent(monitor.id, region))
            .count();
        let to_u32 = |number: usize| u32::try_from(number).unwrap_or(u32::MAX);
        let quorum = monitor.quorum.votes(to_u32(voting_regions.len()));
        // Heartbeat monitors have no regions, so they need no agents.
        !monitor.regions.is_empty()
            && (to_u32(voting_regions.len()) < quorum || to_u32(uncovered_region_count) >= quorum)
    }

    fn has_trusted_agent(&self, monitor_id: MonitorId, region: &str) -> bool {
        let region = self.regions.get(region);
        let assignee = region.and_then(|region| self.assignees.get(&(monitor_id, region.id)));
        let agent = assignee.and_then(|id| self.agents.get(id));
        agent.is_some_and(|agent| !agent.distrusted)
    }
}
