//! Decides whether the latest agent version, the canary, is safe to roll out.
//!
//! Counting failed checks isn't enough, because an agent that crashes or hangs reports none.

use super::{Health, VersionGroup, VersionInput, VersionedAgent};

/// A reason not to roll out the canary's version.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CanaryProblem {
    #[error("monitors that fail only on this version: {count}")]
    ExclusiveFailures { count: usize },
    #[error(
        "monitors that started failing after the upgrade, and run on no other version: {count}"
    )]
    UncomparedFailures { count: usize },
    #[error("its online agents are drained and have no results, so resume one of them")]
    Drained,
    #[error("monitors need a feature that only older versions have")]
    LostFeature,
    #[error("{host_name} is offline")]
    Offline { host_name: String },
    #[error("{host_name} is quarantined")]
    Quarantined { host_name: String },
    #[error("{host_name} has been unreliable since its upgrade")]
    Unreliable { host_name: String },
    #[error(
        "it has not reported a result yet, so try again after a check interval. If this lasts, \
         check that its agents have monitors, and that their egress policy allows the targets"
    )]
    NoResults,
}

/// Compares the first of `groups` with the others. A fleet with one version has no canary.
pub fn find_canary_problems(
    input: &VersionInput<'_>,
    groups: &[VersionGroup],
) -> Vec<CanaryProblem> {
    let [canary, previous, ..] = groups else { return Vec::new() };
    let agents: Vec<_> =
        input.agents.iter().filter(|entry| canary.agents.contains(&entry.agent.id)).collect();

    let mut problems = Vec::new();
    if !canary.exclusive_failures.is_empty() {
        problems.push(CanaryProblem::ExclusiveFailures { count: canary.exclusive_failures.len() });
    }
    if !canary.uncompared_failures.is_empty() {
        problems
            .push(CanaryProblem::UncomparedFailures { count: canary.uncompared_failures.len() });
    }
    let has_lost_capability = canary
        .missing_capabilities
        .iter()
        .any(|name| !previous.missing_capabilities.contains(name));
    if has_lost_capability && !canary.unsupported_monitors.is_empty() {
        problems.push(CanaryProblem::LostFeature);
    }

    let is_any_online = agents.iter().any(|entry| entry.agent.health == Health::Healthy);
    for VersionedAgent { agent, upgrade, .. } in &agents {
        let host_name = upgrade.host_name.clone();
        let may_be_offline = is_any_online && (agent.is_draining || upgrade.is_ephemeral);
        if agent.health == Health::Healthy {
            if upgrade.distrusted_at > Some(upgrade.version_since) {
                problems.push(CanaryProblem::Unreliable { host_name });
            }
        } else if agent.health == Health::Barred {
            problems.push(CanaryProblem::Quarantined { host_name });
        } else if !may_be_offline {
            problems.push(CanaryProblem::Offline { host_name });
        }
    }

    let mut online_agents = agents.iter().filter(|entry| entry.agent.health == Health::Healthy);
    if is_any_online
        && online_agents
            .all(|entry| entry.agent.is_draining && entry.upgrade.latest_result_at.is_none())
    {
        problems.push(CanaryProblem::Drained);
    }
    problems.dedup();
    if problems.is_empty() && awaits_first_result(input, &agents) {
        problems.push(CanaryProblem::NoResults);
    }
    problems
}

fn awaits_first_result(input: &VersionInput<'_>, agents: &[&VersionedAgent]) -> bool {
    // Look at the whole region, because a restarted or resumed agent has no monitors at first.
    let expects_results = input.regions.iter().any(|region| {
        agents.iter().any(|entry| entry.agent.region_id == region.id)
            && input.monitors.iter().any(|monitor| monitor.runs_in(region))
    });
    let has_results = agents
        .iter()
        .any(|entry| entry.upgrade.latest_result_at > Some(entry.upgrade.version_since));
    expects_results && !has_results
}
