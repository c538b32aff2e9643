//! `POST /checks`: runs a one-off check from each region without saving a monitor.
//!
//! A scheduler signs the request, and the gateway that holds the agent's session forwards it. This
//! lets any API process reach any agent.

use super::pending_check::{NDJSON_CONTENT_TYPE, PendingCheck, accepts_ndjson, missing_region};
use super::preview::{PreviewQuery, PreviewReader};
use super::{references, secrets, validate_draft};
use crate::caller::TeamEditor;
use crate::input::{JsonBody, Params};
use crate::limits::{MAX_PACING_DELAY, MAX_TEST_RUNS_PER_MINUTE, TEST_RUN_GRACE_PERIOD};
use crate::resource::ParsedBody;
use crate::teams::Owned;
use crate::{Api, Problem, teams};
use axum::Json;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use http::HeaderMap;
use http::header::CONTENT_TYPE;
use hyperverge_api_types as types;
use hyperverge_control_base::clock;
use hyperverge_control_core::assignment::Monitor;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::people::teams::TEAM_LABEL;
use hyperverge_control_core::people::{Caller, Role};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_store::assignments::{self, Fleet};
use hyperverge_control_store::trials::{self, NewTrial};
use hyperverge_control_store::{Tx, monitors};
use hyperverge_protocol::monitor::{Kind, MonitorSpec};
use hyperverge_protocol::pacing::check_cost;
use std::collections::BTreeSet;
use std::time::Duration;

pub(super) const MINUTE: Duration = Duration::from_secs(60);

/// Runs a one-off check from each region without saving a monitor. No results are stored and no
/// notifications are sent.
///
/// If the body includes the `id` of an existing monitor, `__redacted__` placeholders use that
/// monitor's secrets, as in `PUT /monitors/{id}`.
///
/// With `Accept: application/x-ndjson`, a line is streamed each time a region responds. Each line
/// contains all results so far, so the last line is the complete response.
#[utoipa::path(post, path = "/checks", tag = "monitors", operation_id = "check_now",
    params(PreviewQuery), request_body = MonitorSpec, responses((status = 200, body = types::Check)))]
pub(super) async fn check(
    State(api): State<Api>,
    TeamEditor(caller): TeamEditor,
    Params(query): Params<PreviewQuery>,
    headers: HeaderMap,
    body: JsonBody,
) -> Result<Response, Problem> {
    let ParsedBody { id: source_id, draft, .. } = super::KIND.parse::<MonitorSpec>(&body)?;
    let source_monitor_id = source_id.map(MonitorId::from_uuid);
    let organisation = caller.organisation;
    let keys = &api.shared.keys;
    let mut tx = api.shared.store.begin().await?;
    let stored_spec = load_stored_spec(&mut tx, &api, organisation, source_monitor_id).await?;

    let submitted_spec = draft.value.clone();
    let draft = validate_draft(draft, stored_spec.as_ref());
    let spec = references::validate(&mut tx, organisation, draft, None).await?;
    authorise(&mut tx, caller, stored_spec.as_ref(), &spec).await?;
    let spec =
        secrets::resolve(&mut tx, &api, caller, &spec, source_monitor_id.zip(stored_spec.as_ref()))
            .await?
            .spec;
    // The specifications differ only if stored or named secrets were substituted. In that case,
    // only admins may see response bodies.
    let include_bodies = spec == submitted_spec || caller.role >= Role::Admin;
    if spec.kind == Kind::Heartbeat {
        return Err(Problem::invalid_field(
            "kind",
            "must not be heartbeat, because heartbeat monitors cannot be checked on demand",
        ));
    }

    let now = tx.now().await?;
    enforce_rate_limit(&mut tx, caller, now).await?;

    let fleet = assignments::load_fleet(&mut tx, organisation).await?;
    let (agents, missing_regions) = select_agents(&fleet, &spec);
    let timeout = spec.timeout().0 + TEST_RUN_GRACE_PERIOD;
    let start_by = now + to_time_delta(MAX_PACING_DELAY);
    let id = clock::new_id();
    let spec_json = serialize_spec(&spec)?;
    let test_run = NewTrial {
        organisation_id: organisation,
        id,
        requested_by: caller.actor,
        requested_at: now,
        expires_at: start_by + to_time_delta(TEST_RUN_GRACE_PERIOD),
        target_host: spec.target_host(),
        cost: check_cost(&spec),
        start_by,
        response_timeout: to_time_delta(timeout),
        test_id: None,
        wants_preview: query.preview,
        spec_json: &spec_json,
    };
    trials::delete_expired(&mut tx, organisation, now - to_time_delta(MINUTE)).await?;
    trials::enqueue(&mut tx, keys, &test_run, &agents).await?;
    tx.commit().await?;
    api.shared.wake_signals.confirmations.notify_one();

    let quorum = spec.policy.quorum;
    let is_streaming = accepts_ndjson(&headers);
    let preview =
        query.preview.then(|| PreviewReader { api: api.clone(), organisation, id, include_bodies });
    let pending_check = PendingCheck {
        api,
        organisation,
        id,
        quorum,
        trace_url: spec.trace_url,
        missing_regions,
        preview,
    };
    if is_streaming {
        return Ok(([(CONTENT_TYPE, NDJSON_CONTENT_TYPE)], pending_check.into_ndjson_stream())
            .into_response());
    }
    Ok(Json(pending_check.wait_for_all().await?).into_response())
}

/// Authorises a test run of `spec`, which can use the secrets and regions of `stored_spec`. Nothing
/// is saved, so `spec` needn't have a team.
pub(super) async fn authorise(
    tx: &mut Tx,
    caller: Caller,
    stored_spec: Option<&MonitorSpec>,
    spec: &MonitorSpec,
) -> Result<(), Problem> {
    let stored = stored_spec.map(|spec| spec as &dyn Owned);
    if let Some(stored) = stored {
        teams::authorise(tx, caller, stored).await?;
    }
    if spec.labels.contains_key(TEAM_LABEL) {
        teams::authorise(tx, caller, spec).await?;
    }
    teams::authorise_references(tx, caller, stored, spec).await
}

/// Returns `None` if there is no such monitor or its specification cannot be decrypted.
async fn load_stored_spec(
    tx: &mut Tx,
    api: &Api,
    organisation: OrganisationId,
    source_monitor_id: Option<MonitorId>,
) -> Result<Option<MonitorSpec>, Problem> {
    let stored_monitor = match source_monitor_id {
        Some(id) => monitors::get(tx, organisation, id).await?,
        None => None,
    };
    Ok(stored_monitor.and_then(|monitor| monitor.decrypt_spec(&api.shared.keys, organisation).ok()))
}

async fn enforce_rate_limit(tx: &mut Tx, caller: Caller, now: Timestamp) -> Result<(), Problem> {
    let minute = to_time_delta(MINUTE);
    if trials::count_recent_by_user(tx, caller.organisation, caller.actor, now - minute).await?
        >= MAX_TEST_RUNS_PER_MINUTE
    {
        return Err(Problem::too_many_requests(MINUTE / 4));
    }
    Ok(())
}

/// Selects an agent in each of the monitor's regions. Returns `(region, agent ID)` pairs, and the
/// regions that have no suitable agent.
pub(super) fn select_agents(
    fleet: &Fleet,
    spec: &MonitorSpec,
) -> (Vec<(String, String)>, Vec<types::MissingRegion>) {
    let monitor = Monitor::from_spec(MonitorId::nil(), 0, spec);
    let mut agents = Vec::new();
    let mut missing_regions = Vec::new();
    let matching_regions = fleet.regions.iter().filter(|region| monitor.runs_in(region));
    let explicit_regions = spec.regions.iter().filter(|_| !spec.runs_in_all_regions());
    let regions: BTreeSet<&String> =
        matching_regions.map(|region| &region.name).chain(explicit_regions).collect();

    for name in regions {
        let region = fleet.regions.iter().find(|region| region.name == *name);
        let online_agents = fleet.agents.iter().filter(|agent| {
            region.is_some_and(|region| region.id == agent.region_id) && agent.is_online()
        });
        // Prefer trusted agents that have all required capabilities.
        let candidates = online_agents.map(|agent| {
            let capabilities: BTreeSet<String> = agent.capabilities.iter().cloned().collect();
            let missing_capability =
                monitor.missing_capabilities(&capabilities).next().map(ToOwned::to_owned);
            (missing_capability, agent.distrusted, agent)
        });

        match candidates.min_by_key(|(missing_capability, is_distrusted, _)| {
            (missing_capability.clone(), *is_distrusted)
        }) {
            Some((None, _, agent)) => agents.push((name.clone(), agent.id.clone())),
            Some((Some(capability), ..)) => {
                missing_regions.push(missing_region(
                    name.clone(),
                    format!("this region's agents lack the {capability} capability"),
                ));
            }
            None => missing_regions
                .push(missing_region(name.clone(), "no agent is online in this region")),
        }
    }
    (agents, missing_regions)
}

fn serialize_spec(spec: &MonitorSpec) -> Result<String, Problem> {
    serde_json::to_string(spec).map_err(Problem::internal)
}

pub(super) fn to_time_delta(duration: Duration) -> TimeDelta {
    TimeDelta::from_std(duration)
}
