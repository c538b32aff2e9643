//! Compares agent versions across the fleet, to support canary upgrades.

use super::{Agent, Health, Monitor, Region};
use crate::fleet::version_sort_key;
use crate::ids::MonitorId;
use crate::time::Timestamp;
use hyperverge_protocol::monitor::{FEATURES, Kind};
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
    /// Monitors that fail only on this group's agents and pass on another group's agents,
    /// excluding failures that began before the agent's upgrade.
    pub exclusive_failures: BTreeSet<MonitorId>,
    /// Like `exclusive_failures`, for the monitors that no other group checks.
    pub uncompared_failures: BTreeSet<MonitorId>,
}

/// An agent that has connected at least once.
#[derive(Debug, Clone)]
pub struct VersionedAgent {
    pub agent: Agent,
    pub version: String,
    pub upgrade: UpgradeState,
}

/// When an agent got its current version, and how it has behaved since.
#[derive(Debug, Clone)]
pub struct UpgradeState {
    pub host_name: String,
    pub is_ephemeral: bool,
    /// Checks that started after this time were run by the current version.
    pub version_since: Timestamp,
    pub distrusted_at: Option<Timestamp>,
    /// The start of the latest check that passed or failed, among the agent's current monitors.
    pub latest_result_at: Option<Timestamp>,
}

/// A monitor's latest result on one agent.
#[derive(Debug, Clone)]
pub struct AgentResult {
    pub monitor_id: MonitorId,
    pub agent_id: String,
    /// When the monitor started failing in the agent's region, or `None` if it passes.
    pub failing_since: Option<Timestamp>,
}

/// The fleet state needed to compare agent versions.
#[derive(Debug)]
pub struct VersionInput<'a> {
    pub agents: &'a [VersionedAgent],
    pub regions: &'a [Region],
    pub monitors: &'a [Monitor],
    /// Every agent's result for the monitors that are failing in at least one region.
    pub results: &'a [AgentResult],
}

/// Groups agents by version and missing capabilities, latest version first.
pub fn compare_versions(input: &VersionInput<'_>) -> Vec<VersionGroup> {
    let mut agents_by_group: BTreeMap<(&str, Vec<&'static str>), Vec<&Agent>> = BTreeMap::new();
    for VersionedAgent { version, agent, .. } in input.agents {
        agents_by_group.entry((version, find_missing_capabilities(agent))).or_default().push(agent);
    }

    let mut groups: Vec<VersionGroup> = (agents_by_group.into_iter())
        .map(|((version, missing_capabilities), agents)| {
            let failures = find_new_failures(input, &agents);
            VersionGroup {
                version: version.to_owned(),
                unsupported_monitors: find_unsupported_monitors(
                    input,
                    &agents,
                    &missing_capabilities,
                ),
                exclusive_failures: failures.exclusive,
                uncompared_failures: failures.uncompared,
                agents: agents.iter().map(|agent| agent.id.clone()).collect(),
                missing_capabilities,
            }
        })
        .collect();

    groups.sort_by_cached_key(|group| {
        (std::cmp::Reverse(version_sort_key(&group.version)), group.missing_capabilities.len())
    });
    groups
}

/// Returns the capabilities that `agent` lacks. ICMP is excluded, because permission to ping
/// depends on the host rather than the version.
fn find_missing_capabilities(agent: &Agent) -> Vec<&'static str> {
    let kinds = Kind::ALL.into_iter().filter(|kind| !matches!(kind, Kind::Heartbeat | Kind::Icmp));
    let capabilities = kinds.map(Kind::capability).chain(FEATURES);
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

struct NewFailures {
    exclusive: BTreeSet<MonitorId>,
    uncompared: BTreeSet<MonitorId>,
}

fn find_new_failures(input: &VersionInput<'_>, agents: &[&Agent]) -> NewFailures {
    let group_ids: BTreeSet<&str> = agents.iter().map(|agent| agent.id.as_str()).collect();
    let online_agents = input.agents.iter().filter(|entry| entry.agent.health == Health::Healthy);
    let upgrade_times: BTreeMap<&str, Timestamp> =
        online_agents.map(|entry| (entry.agent.id.as_str(), entry.upgrade.version_since)).collect();

    let mut newly_failing = BTreeSet::new();
    let mut passing_elsewhere = BTreeSet::new();
    let mut failing_elsewhere = BTreeSet::new();
    for result in input.results {
        let Some(upgraded_at) = upgrade_times.get(result.agent_id.as_str()) else { continue };
        let monitors = match (group_ids.contains(result.agent_id.as_str()), result.failing_since) {
            (true, Some(since)) if since > *upgraded_at => &mut newly_failing,
            (true, _) => continue,
            (false, Some(_)) => &mut failing_elsewhere,
            (false, None) => &mut passing_elsewhere,
        };
        monitors.insert(result.monitor_id);
    }
    let failures = &newly_failing - &failing_elsewhere;
    NewFailures {
        exclusive: &failures & &passing_elsewhere,
        uncompared: &failures - &passing_elsewhere,
    }
}
