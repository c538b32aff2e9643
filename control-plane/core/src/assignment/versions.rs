//! Compares agent versions across the fleet, to support canary upgrades.

use super::{Agent, CurrentAssignment, Health, Monitor, Region};
use crate::ids::MonitorId;
use hyperverge_protocol::monitor::{FEATURES, Kind};
use hyperverge_protocol::{
    ADDRESSES_CAPABILITY, BURST_CAPABILITY, FIRST_CHECK_CAPABILITY, TRACE_CAPABILITY,
    TRIAL_CAPABILITY,
};
use std::collections::{BTreeMap, BTreeSet};

/// Agents with the same version and the same missing capabilities.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct VersionGroup {
    pub version: String,
    /// Capabilities of the current agent release that this group lacks.
    pub missing_capabilities: Vec<&'static str>,
    pub agents: Vec<String>,
    /// Monitors in the group's regions that require a missing capability.
    pub unsupported_monitors: BTreeSet<MonitorId>,
    /// Monitors that fail only on this group's agents and pass on another group's agents.
    pub exclusive_failures: BTreeSet<MonitorId>,
}

/// The fleet state needed to compare agent versions.
#[derive(Debug)]
pub struct VersionInput<'a> {
    /// Enrolled agents that have connected, each with its version.
    pub agents: &'a [(String, Agent)],
    pub regions: &'a [Region],
    pub monitors: &'a [Monitor],
    /// The assignments of failing monitors that have produced results. The flag is `true` if the
    /// assigned agent's checks fail.
    pub results: &'a [(CurrentAssignment, bool)],
}

/// Groups agents by version and missing capabilities, latest version first.
pub fn compare_versions(input: &VersionInput<'_>) -> Vec<VersionGroup> {
    let mut agents_by_group: BTreeMap<(&str, Vec<&'static str>), Vec<&Agent>> = BTreeMap::new();
    for (version, agent) in input.agents {
        agents_by_group.entry((version, find_missing_capabilities(agent))).or_default().push(agent);
    }

    let mut groups: Vec<VersionGroup> = (agents_by_group.into_iter())
        .map(|((version, missing_capabilities), agents)| VersionGroup {
            version: version.to_owned(),
            unsupported_monitors: find_unsupported_monitors(input, &agents, &missing_capabilities),
            exclusive_failures: find_exclusive_failures(input, &agents),
            agents: agents.iter().map(|agent| agent.id.clone()).collect(),
            missing_capabilities,
        })
        .collect();

    groups.sort_by_cached_key(|group| {
        let numbers =
            group.version.split(['.', '-', '+']).map_while(|part| part.parse::<u64>().ok());
        (std::cmp::Reverse(numbers.collect::<Vec<_>>()), group.missing_capabilities.len())
    });
    groups
}

/// Returns the capabilities that `agent` lacks. ICMP is excluded, because permission to ping
/// depends on the host rather than the version.
fn find_missing_capabilities(agent: &Agent) -> Vec<&'static str> {
    let kinds = Kind::ALL.into_iter().filter(|kind| !matches!(kind, Kind::Heartbeat | Kind::Icmp));
    let link_capabilities =
        [ADDRESSES_CAPABILITY, BURST_CAPABILITY, FIRST_CHECK_CAPABILITY, TRIAL_CAPABILITY];
    let capabilities = kinds
        .map(Kind::capability)
        .chain(FEATURES)
        .chain(link_capabilities)
        .chain([TRACE_CAPABILITY]);
    capabilities.filter(|capability| !agent.capabilities.contains(*capability)).collect()
}

fn find_unsupported_monitors(
    input: &VersionInput<'_>,
    agents: &[&Agent],
    missing_capabilities: &[&str],
) -> BTreeSet<MonitorId> {
    let has_agent = |region: &&Region| agents.iter().any(|agent| agent.region_id == region.id);
    let regions: Vec<&Region> = input.regions.iter().filter(has_agent).collect();
    let requires = |monitor: &Monitor, capability: &str| {
        monitor.capability == capability || monitor.required_features.contains(capability)
    };
    let unsupported_monitors = input.monitors.iter().filter(|monitor| {
        missing_capabilities.iter().any(|capability| requires(monitor, capability))
            && regions.iter().any(|region| monitor.runs_in(region))
    });
    unsupported_monitors.map(|monitor| monitor.id).collect()
}

fn find_exclusive_failures(input: &VersionInput<'_>, agents: &[&Agent]) -> BTreeSet<MonitorId> {
    let group_ids: BTreeSet<&str> = agents.iter().map(|agent| agent.id.as_str()).collect();
    let online_agents = input.agents.iter().filter(|(_, agent)| agent.health == Health::Healthy);
    let online_ids: BTreeSet<&str> = online_agents.map(|(_, agent)| agent.id.as_str()).collect();
    let monitors_where = |in_group: bool, fails: bool| -> BTreeSet<MonitorId> {
        let results = input.results.iter().filter(|(assignment, failing)| {
            let agent = assignment.agent_id.as_str();
            online_ids.contains(agent) && group_ids.contains(agent) == in_group && *failing == fails
        });
        results.map(|(assignment, _)| assignment.monitor_id).collect()
    };

    let failing_in_group = monitors_where(true, true);
    let passing_elsewhere = monitors_where(false, false);
    let failing_elsewhere = monitors_where(false, true);
    &(&failing_in_group & &passing_elsewhere) - &failing_elsewhere
}
