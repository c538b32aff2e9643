//! `GET /agents`.

use super::order::AgentOrder;
use crate::caller::Viewer;
use crate::limits::AGENT_SCAN_BATCH_SIZE;
use crate::page::{ListQuery, Page, PageQuery, Paged};
use crate::v1::named;
use crate::{Api, Problem};
use axum::extract::State;
use hyperverge_api_types as types;
use hyperverge_control_core::fleet::AgentStatus;
use hyperverge_control_store::agents::{self, Agent, AgentFilter, AgentState};
use serde::Deserialize;
use std::collections::BTreeSet;
use strum::VariantArray;

/// Query parameters for listing agents.
#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(super) struct AgentQuery {
    /// Filters by a comma-separated list of states: `enrolled`, `quarantined` or `revoked`.
    #[param(example = "enrolled,quarantined")]
    state: Option<String>,
    /// Filters by a comma-separated list of statuses: `online`, `draining`, `offline`, `quarantined`
    /// or `revoked`.
    #[param(example = "offline,quarantined")]
    status: Option<String>,
    /// Filters by region name.
    region: Option<String>,
    /// Filters by version, such as `0.6` or `0.6.0`.
    #[param(example = "0.6.0")]
    version: Option<String>,
    /// Filters by whether the agent is older than the control plane.
    outdated: Option<bool>,
    /// Sorts by `id` (the default), `host`, `region`, `status`, `version` or `last_heartbeat`. A
    /// leading `-` reverses the order.
    #[param(example = "region")]
    sort: Option<String>,
}

/// Lists agents. Revoked agents are included unless you filter by state or status.
#[utoipa::path(get, path = "/agents", tag = "fleet", operation_id = "list_agents",
    params(PageQuery, AgentQuery), responses((status = 200, body = Page<types::Agent>)))]
pub(super) async fn list(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    ListQuery { page, filter: query }: ListQuery<AgentQuery>,
) -> Result<Paged<types::Agent>, Problem> {
    let cursor = page.decode_cursor()?;
    let limit = usize::try_from(page.fetch_limit()?).unwrap_or(usize::MAX);
    let order = query.sort.as_deref().map_or(Ok(AgentOrder::BY_ID), AgentOrder::parse)?;
    let statuses = &parse_statuses("state", query.state.as_deref())?
        & &parse_statuses("status", query.status.as_deref())?;
    let version = query.version.as_deref().map(|text| text.trim().trim_start_matches(['v', 'V']));
    let is_match = |agent: &Agent| {
        statuses.contains(&agent.status())
            && version.is_none_or(|version| matches_version(&agent.version, version))
            && query.outdated.is_none_or(|outdated| outdated == agent.is_outdated())
            && cursor
                .as_ref()
                .is_none_or(|cursor| order.compare_keys(&order.key(agent), cursor).is_gt())
    };

    let mut tx = api.shared.store.read().await?;
    let organisation = caller.organisation;
    let region = named::resolve_region(&mut tx, organisation, query.region.as_deref()).await?;
    // Autoscaling leaves many revoked agents, so only load them if they can match.
    let mut states = AgentState::VARIANTS.to_vec();
    states
        .retain(|state| *state != AgentState::Revoked || statuses.contains(&AgentStatus::Revoked));
    let filter = AgentFilter { states, region: region.map(|region| region.name) };

    // Statuses and sort keys are computed, so scan the agents and keep the first page of matches.
    let is_store_order = order == AgentOrder::BY_ID;
    let mut after_id = if is_store_order { cursor.clone() } else { None };
    let mut matches = Vec::new();
    while !is_store_order || matches.len() < limit {
        let batch = agents::list(
            &mut tx,
            organisation,
            &filter,
            after_id.as_deref(),
            AGENT_SCAN_BATCH_SIZE,
        )
        .await?;
        let Some(last) = batch.last() else { break };
        after_id = Some(last.id.clone());
        matches.extend(batch.into_iter().filter(is_match).map(|agent| (order.key(&agent), agent)));
        matches.sort_by(|(left, _), (right, _)| order.compare_keys(left, right));
        matches.truncate(limit);
    }

    let mut items = Vec::new();
    for (key, agent) in matches {
        items.push((key, super::to_response(&mut tx, agent).await?));
    }
    Ok(Paged::new(items, &page, |(key, _)| key.clone())?.map(|(_, agent)| agent))
}

/// Parses a list of statuses and states. Both parameters accept both, because the CLI has one flag.
fn parse_statuses(field: &str, text: Option<&str>) -> Result<BTreeSet<AgentStatus>, Problem> {
    const RULE: &str = "must be online, draining, offline, enrolled, quarantined or revoked";
    let mut statuses = BTreeSet::new();
    for name in
        text.unwrap_or("enrolled,quarantined,revoked").to_lowercase().split(',').map(str::trim)
    {
        if name == AgentState::Enrolled.as_str() {
            statuses.extend(AgentStatus::ENROLLED);
        } else {
            statuses.insert(name.parse().map_err(|_| Problem::invalid_field(field, RULE))?);
        }
    }
    Ok(statuses)
}

/// Returns `true` if `filter` is the version or its leading numbers. A package revision, as in
/// `0.6.0-1`, is ignored.
fn matches_version(version: &str, filter: &str) -> bool {
    let package = filter.rsplit_once('-').filter(|(_, revision)| revision.parse::<u32>().is_ok());
    let filter = package.map_or(filter, |(release, _)| release);
    version.strip_prefix(filter).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
}
