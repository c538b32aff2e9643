//! `GET /agents/versions`.

use crate::caller::Viewer;
use crate::install::Installer;
use crate::limits::{MAX_VERSION_REPORT_FAILURES, MAX_VERSION_REPORT_MONITORS};
use crate::v1::monitors::capabilities::load_requirements;
use crate::{Api, Problem};
use axum::Json;
use axum::extract::State;
use hyperverge_api_types as types;
use hyperverge_control_core::assignment::{
    Health, VersionInput, VersionedAgent, compare_versions, find_canary_problems,
};
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_store::{agents, assignments, monitors};
use std::collections::{BTreeMap, BTreeSet};

/// Compares agent versions, listing the monitors that each version cannot run and those that fail
/// only on that version. Use it to verify one upgraded agent before upgrading the rest.
#[utoipa::path(get, path = "/agents/versions", tag = "fleet", operation_id = "compare_agent_versions",
    responses((status = 200, body = types::AgentVersions)))]
pub(super) async fn versions(
    State(api): State<Api>,
    Viewer(caller): Viewer,
) -> Result<Json<types::AgentVersions>, Problem> {
    let organisation = caller.organisation;
    let mut tx = api.shared.store.read().await?;
    let now = tx.now().await?;
    let fleet = assignments::load_fleet(&mut tx, organisation).await?;
    let mut upgrades = agents::list_upgrade_states(&mut tx, organisation).await?;
    let specs = monitors::load_all_enabled(&mut tx, organisation).await?;
    let results =
        assignments::list_for_failing_monitors(&mut tx, organisation, MAX_VERSION_REPORT_FAILURES)
            .await?;
    let redacted_specs: Vec<_> = specs.iter().map(|(id, monitor)| (*id, &*monitor.spec)).collect();
    let monitors =
        load_requirements(&mut tx, &api.shared.keys, organisation, &redacted_specs).await?;
    drop(tx);

    let agents: Vec<_> = fleet
        .agents
        .iter()
        .filter(|agent| !agent.capabilities.is_empty())
        .filter_map(|agent| {
            Some(VersionedAgent {
                upgrade: upgrades.remove(&agent.id)?,
                agent: agent.to_planner_agent(now),
                version: agent.version.clone(),
            })
        })
        .collect();
    let input = VersionInput {
        agents: &agents,
        regions: &fleet.regions,
        monitors: &monitors,
        results: &results,
    };

    let names: BTreeMap<MonitorId, &str> =
        specs.iter().map(|(id, monitor)| (*id, &*monitor.spec.name)).collect();
    let sample_names = |ids: &BTreeSet<MonitorId>| {
        let sorted_names: BTreeSet<&str> =
            ids.iter().filter_map(|id| names.get(id).copied()).collect();
        let monitors = sorted_names
            .iter()
            .take(MAX_VERSION_REPORT_MONITORS)
            .map(|name| (*name).to_owned())
            .collect();
        types::MonitorSample { count: sorted_names.len(), monitors }
    };

    // A quarantined agent isn't listed, but its version must not pass as a healthy canary.
    let canary_problems = find_canary_problems(&input, &compare_versions(&input));
    let listed_agents: Vec<_> =
        agents.iter().filter(|entry| entry.agent.health != Health::Barred).cloned().collect();
    let groups = compare_versions(&VersionInput { agents: &listed_agents, ..input });
    let upgrade_command = Installer::load(&api).await.upgrade_command();
    let items = groups.into_iter().map(|group| types::AgentVersion {
        cannot_run: sample_names(&group.unsupported_monitors),
        fails_alone: sample_names(&group.exclusive_failures),
        lacks: group.missing_capabilities.into_iter().map(str::to_owned).collect(),
        version: group.version,
        agents: group.agents,
    });
    let control_plane = env!("CARGO_PKG_VERSION").to_owned();
    Ok(Json(types::AgentVersions {
        control_plane,
        items: items.collect(),
        canary_problems: canary_problems.iter().map(ToString::to_string).collect(),
        upgrade_command,
    }))
}
