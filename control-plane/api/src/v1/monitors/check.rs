//! `POST /monitors/{id}/check`: runs an immediate check from each region and stores the results.

use super::pending_check::{missing_region, wait_for_next_poll};
use super::results::result_view;
use super::trial::{MINUTE, to_time_delta};
use crate::caller::TeamEditor;
use crate::input::Id;
use crate::limits::{
    MANUAL_CHECK_SEARCH_LIMIT, MAX_MANUAL_CHECKS_PER_MINUTE, MAX_PACING_DELAY,
    REVISION_PROPAGATION_TIMEOUT, TEST_RUN_GRACE_PERIOD,
};
use crate::{Api, Problem, teams};
use axum::Json;
use axum::extract::State;
use hyperverge_api_types as types;
use hyperverge_control_base::clock;
use hyperverge_control_core::assignment;
use hyperverge_control_core::ids::{Audience, ConfirmationId, MonitorId, OrganisationId, RegionId};
use hyperverge_control_core::pacing::endpoint_key;
use hyperverge_control_core::people::Caller;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_core::trial::predict_verdict;
use hyperverge_control_store::confirmations::{self, NewConfirmation, RoundProgress};
use hyperverge_control_store::monitors::{self, Monitor};
use hyperverge_control_store::results::{self, StoredResult};
use hyperverge_control_store::{Tx, assignments, history};
use hyperverge_protocol::monitor::Kind;
use hyperverge_protocol::pacing::check_cost;
use std::collections::BTreeMap;
use std::time::Duration;

/// Checks a monitor immediately, once from each of its regions. The results are treated like
/// scheduled checks, so a failure may open an incident.
#[utoipa::path(post, path = "/monitors/{id}/check", tag = "monitors", operation_id = "check_monitor",
    params(("id" = Uuid, Path, description = "The monitor ID")), 
    responses((status = 200, body = types::Check), (status = 429, description = "The per-minute limit for on-demand checks was exceeded")))]
pub(super) async fn check(
    State(api): State<Api>,
    TeamEditor(caller): TeamEditor,
    Id(id): Id<MonitorId>,
) -> Result<Json<types::Check>, Problem> {
    let organisation = caller.organisation;
    let start_by = api.shared.store.read().await?.now().await? + to_time_delta(MAX_PACING_DELAY);
    let (monitor, confirmation_id, progress) = loop {
        let (monitor, confirmation_id) = request_check(&api, caller, id, start_by).await?;
        let progress =
            wait_for_regions(&api, organisation, confirmation_id, response_timeout(&monitor))
                .await?;
        // A confirmation can replace the round before its turn. The next attempt shares its results.
        if !progress.is_replaced() {
            break (monitor, confirmation_id, progress);
        }
    };

    let mut tx = api.shared.store.read().await?;
    let regions = assignments::list_active_regions(&mut tx, organisation).await?;
    let latest_by_region = load_latest_results(&mut tx, organisation, id, confirmation_id).await?;

    let assigned_monitor = assignment::Monitor::from_spec(id, monitor.revision, &monitor.spec);
    let region_names = regions
        .into_iter()
        .filter(|region| assigned_monitor.runs_in(region))
        .map(|region| region.name);
    let missing_regions: Vec<_> = region_names
        .filter(|name| !latest_by_region.contains_key(name))
        .map(|name| {
            let reason = if progress.responses.contains_key(&name) {
                "the agent did not respond in time"
            } else {
                "no agent is assigned in this region"
            };
            missing_region(name, reason)
        })
        .collect();

    let outcomes: Vec<_> =
        latest_by_region.values().map(|result| history::decode_outcome(result.outcome)).collect();
    let region_count =
        u32::try_from(latest_by_region.len() + missing_regions.len()).unwrap_or(u32::MAX);
    let verdict = predict_verdict(monitor.spec.policy.quorum, region_count, &outcomes).into();
    let trace_url = monitor.spec.trace_url.as_deref();
    let items =
        latest_by_region.into_values().map(|result| result_view(result, trace_url)).collect();
    Ok(Json(types::Check { verdict, items, missing: missing_regions, preview: None }))
}

/// Starts or joins a round of checks, and returns the monitor and the round's ID.
async fn request_check(
    api: &Api,
    caller: Caller,
    id: MonitorId,
    start_by: Timestamp,
) -> Result<(Monitor, ConfirmationId), Problem> {
    let organisation = caller.organisation;
    wait_for_propagation(api, organisation, id).await?;
    let mut tx = api.shared.store.begin().await?;
    let monitor = monitors::lock(&mut tx, organisation, id)
        .await?
        .ok_or_else(|| Problem::not_found("monitor"))?;
    teams::authorise(&mut tx, caller, &monitor).await?;
    if !monitor.spec.enabled {
        return Err(Problem::conflict("the monitor is paused; resume it first"));
    }
    if monitor.spec.kind == Kind::Heartbeat {
        return Err(Problem::conflict(
            "heartbeat monitors cannot be checked on demand; send a ping instead",
        ));
    }

    let now = tx.now().await?;
    enforce_rate_limit(&mut tx, organisation, now).await?;

    let request = NewConfirmation {
        id: clock::new_id(),
        monitor_id: id,
        revision: monitor.revision,
        region_id: RegionId::nil(),
        agent_id: String::new(),
        host: monitor.spec.connection_host(),
        target_host: monitor.spec.target_host(),
        cost: check_cost(&monitor.spec),
        endpoint: endpoint_key(&monitor.spec),
        reserved_for: Audience::default(),
        max_failures: 1,
        requested_at: now,
        expires_at: now + to_time_delta(response_timeout(&monitor)),
    };
    let confirmation_id =
        confirmations::request_manual_check(&mut tx, organisation, &request, start_by).await?;
    tx.commit().await?;
    api.shared.wake_signals.confirmations.notify_one();
    Ok((monitor, confirmation_id))
}

fn response_timeout(monitor: &Monitor) -> Duration {
    monitor.spec.timeout().0 + TEST_RUN_GRACE_PERIOD
}

async fn enforce_rate_limit(
    tx: &mut Tx,
    organisation: OrganisationId,
    now: Timestamp,
) -> Result<(), Problem> {
    if confirmations::count_manual_checks(tx, organisation, now - to_time_delta(MINUTE)).await?
        >= MAX_MANUAL_CHECKS_PER_MINUTE
    {
        return Err(Problem::too_many_requests(MINUTE / 4));
    }
    Ok(())
}

/// Polls until every region has responded, or until `timeout` has passed since the round's turn.
async fn wait_for_regions(
    api: &Api,
    organisation: OrganisationId,
    confirmation_id: ConfirmationId,
    timeout: Duration,
) -> Result<RoundProgress, Problem> {
    let waiting_since = clock::monotonic();
    let mut start = waiting_since;
    loop {
        let mut tx = api.shared.store.read().await?;
        let progress =
            confirmations::load_round_progress(&mut tx, organisation, confirmation_id).await?;
        drop(tx);

        if progress.is_held {
            start = clock::monotonic();
        }
        if !progress.is_pending || progress.is_replaced() || start.elapsed() >= timeout {
            return Ok(progress);
        }
        wait_for_next_poll(waiting_since).await;
    }
}

/// Returns each region's latest result for a manual check, keyed by region name.
async fn load_latest_results(
    tx: &mut Tx,
    organisation: OrganisationId,
    id: MonitorId,
    confirmation_id: ConfirmationId,
) -> Result<BTreeMap<String, StoredResult>, Problem> {
    let recent_results =
        results::list_page(tx, organisation, id, None, None, MANUAL_CHECK_SEARCH_LIMIT).await?;
    // A region may check several times to confirm a failure. Results are sorted newest first, so
    // keep each region's first entry.
    let mut latest_by_region = BTreeMap::new();
    for result in recent_results
        .into_iter()
        .filter(|result| result.position.confirmation_id == confirmation_id)
    {
        latest_by_region.entry(result.region.clone()).or_insert(result);
    }
    Ok(latest_by_region)
}

/// Waits for a recent monitor change to reach the agents, because they can only check monitors that
/// they have received.
async fn wait_for_propagation(
    api: &Api,
    organisation: OrganisationId,
    id: MonitorId,
) -> Result<(), Problem> {
    let start = clock::monotonic();
    while start.elapsed() < REVISION_PROPAGATION_TIMEOUT {
        let mut tx = api.shared.store.read().await?;
        let since = tx.now().await? - to_time_delta(MINUTE);
        if !assignments::is_change_propagating(&mut tx, organisation, id, since).await? {
            break;
        }
        drop(tx);
        wait_for_next_poll(start).await;
    }
    Ok(())
}
