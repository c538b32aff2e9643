//! Compares agent versions across the fleet, to support canary upgrades.

use super::{Agent, Current, Health, Monitor, Region};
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
    pub lacks: Vec<&'static str>,
    pub agents: Vec<String>,
    /// Monitors in the group's regions that require a missing capability.
    pub cannot_run: BTreeSet<MonitorId>,
    /// Monitors that fail only on this group's agents and pass on another group's agents.
    pub fails_alone: BTreeSet<MonitorId>,
}

/// The fleet state needed to compare agent versions.
#[derive(Debug)]
pub struct VersionInput<'a> {
    /// Enrolled agents that have connected, each with its version.
    pub agents: &'a [(String, Agent)],
    pub regions: &'a [Region],
    pub monitors: &'a [Monitor],
    /// Assignments that have results for a failing monitor, each paired with whether that
    /// assignment is failing.
    pub results: &'a [(Current, bool)],
}

/// Groups agents by version and missing capabilities, latest version first.
pub fn compare_versions(input: &VersionInput<'_>) -> Vec<VersionGroup> {
    let mut members: BTreeMap<(&str, Vec<&'static str>), Vec<&Agent>> = BTreeMap::new();
    for (version, agent) in input.agents {
        members.entry((version, lacks(agent))).or_default().push(agent);
    }

    let mut groups: Vec<VersionGroup> = (members.into_iter())
        .map(|((version, lacks), agents)| VersionGroup {
            version: version.to_owned(),
            cannot_run: cannot_run(input, &agents, &lacks),
            fails_alone: fails_alone(input, &agents),
            agents: agents.iter().map(|agent| agent.id.clone()).collect(),
            lacks,
        })
        .collect();

    groups.sort_by_cached_key(|group| {
        let numbers = group.version.split(['.', '-', '+']).map_while(|it| it.parse::<u64>().ok());
        (std::cmp::Reverse(numbers.collect::<Vec<_>>()), group.lacks.len())
    });
    groups
}

/// Returns the capabilities that `agent` lacks. ICMP is excluded, because permission to ping
/// depends on the host rather than the version.
fn lacks(agent: &Agent) -> Vec<&'static str> {
    let kinds = Kind::ALL.into_iter().filter(|kind| !matches!(kind, Kind::Heartbeat | Kind::Icmp));
    let link = [ADDRESSES_CAPABILITY, BURST_CAPABILITY, FIRST_CHECK_CAPABILITY, TRIAL_CAPABILITY];
    let all = kinds.map(Kind::capability).chain(FEATURES).chain(link).chain([TRACE_CAPABILITY]);
    all.filter(|word| !agent.capabilities.contains(*word)).collect()
}

fn cannot_run(input: &VersionInput<'_>, agents: &[&Agent], lacks: &[&str]) -> BTreeSet<MonitorId> {
    let has_agent = |region: &&Region| agents.iter().any(|agent| agent.region_id == region.id);
    let regions: Vec<&Region> = input.regions.iter().filter(has_agent).collect();
    let needs =
        |monitor: &Monitor, word: &str| monitor.capability == word || monitor.needs.contains(word);
    let unable = input.monitors.iter().filter(|monitor| {
        lacks.iter().any(|word| needs(monitor, word))
            && regions.iter().any(|region| monitor.runs_in(region))
    });
    unable.map(|monitor| monitor.id).collect()
}

fn fails_alone(input: &VersionInput<'_>, agents: &[&Agent]) -> BTreeSet<MonitorId> {
    let ours: BTreeSet<&str> = agents.iter().map(|agent| agent.id.as_str()).collect();
    let online = input.agents.iter().filter(|(_, agent)| agent.health == Health::Healthy);
    let online: BTreeSet<&str> = online.map(|(_, agent)| agent.id.as_str()).collect();
    let monitors = |is_ours: bool, fails: bool| -> BTreeSet<MonitorId> {
        let results = input.results.iter().filter(|(held, failing)| {
            let agent = held.agent_id.as_str();
            online.contains(agent) && ours.contains(agent) == is_ours && *failing == fails
        });
        results.map(|(held, _)| held.monitor_id).collect()
    };

    let failing_in_group = monitors(true, true);
    let passing_elsewhere = monitors(false, false);
    let failing_elsewhere = monitors(false, true);
    &(&failing_in_group & &passing_elsewhere) - &failing_elsewhere
}
