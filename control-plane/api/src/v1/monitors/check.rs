//! `POST /monitors/{id}/check`: runs an immediate check from each region and stores the results.

use super::asked::absent;
use super::results::result_view;
use super::trial::{MINUTE, millis};
use crate::caller::Editor;
use crate::input::Id;
use crate::limits::{CHANGE_ARRIVES, CHECKED_RESULTS, CHECKS_A_MINUTE, TRIAL_GRACE, TRIAL_POLL};
use crate::{Api, Problem};
use axum::Json;
use axum::extract::State;
use hyperverge_api_types as types;
use hyperverge_control_base::clock;
use hyperverge_control_core::assignment;
use hyperverge_control_core::ids::{MonitorId, OrganisationId, RegionId};
use hyperverge_control_core::trial::predict_verdict;
use hyperverge_control_store::confirmations::{self, NewConfirmation};
use hyperverge_control_store::{assignments, history, monitors, results};
use hyperverge_protocol::BURST_CAPABILITY;
use hyperverge_protocol::monitor::Kind;
use std::collections::BTreeMap;

/// Checks a monitor immediately, once from each of its regions. The results are treated like
/// scheduled checks, so a failure may open an incident.
#[utoipa::path(post, path = "/monitors/{id}/check", tag = "monitors", operation_id = "check_monitor",
    params(("id" = Uuid, Path, description = "The monitor")), 
    responses((status = 200, body = types::Check), (status = 429, description = "Too many checks in this minute")))]
pub(super) async fn check(
    State(api): State<Api>,
    Editor(caller): Editor,
    Id(id): Id<MonitorId>,
) -> Result<Json<types::Check>, Problem> {
    let organisation = caller.organisation;
    arrived(&api, organisation, id).await?;
    let mut tx = api.shared.store.begin().await?;
    let monitor = monitors::lock(&mut tx, organisation, id)
        .await?
        .ok_or_else(|| Problem::not_found("monitor"))?;
    if !monitor.spec.enabled {
        return Err(Problem::conflict("the monitor is paused, so no agent checks it"));
    }
    if monitor.spec.kind == Kind::Heartbeat {
        return Err(Problem::conflict("agents do not check a job, because it reports itself"));
    }

    let now = tx.now().await?;
    if confirmations::count_manual_rounds(&mut tx, organisation, now - millis(MINUTE)).await?
        >= CHECKS_A_MINUTE
    {
        return Err(Problem::too_many_requests(MINUTE / 4));
    }

    let wait = monitor.spec.timeout().0 + TRIAL_GRACE;
    let new = NewConfirmation {
        id: clock::new_id(),
        monitor_id: id,
        revision: monitor.revision,
        region_id: RegionId::nil(),
        agent_id: String::new(),
        host: monitor.spec.connection_host(),
        max_failures: 1,
        requested_at: now,
        expires_at: now + millis(wait),
    };
    let burst =
        confirmations::start_manual_round(&mut tx, organisation, &new, BURST_CAPABILITY).await?;
    let regions = assignments::list_active_regions(&mut tx, organisation).await?;
    tx.commit().await?;
    api.shared.wake.confirmations.notify_one();

    let began = clock::monotonic();
    let (mut tx, asked) = loop {
        let mut tx = api.shared.store.read().await?;
        let asked = confirmations::load_round_progress(&mut tx, organisation, burst).await?;
        if asked.values().all(|answered| *answered) || began.elapsed() >= wait {
            break (tx, asked);
        }
        drop(tx);
        tokio::time::sleep(TRIAL_POLL).await;
    };

    let found = results::list_page(&mut tx, organisation, id, None, None, CHECKED_RESULTS).await?;
    // A region may check several times to confirm a failure. Results are sorted newest first, so
    // keep each region's first entry.
    let mut seen = BTreeMap::new();
    for result in found.into_iter().filter(|result| result.position.burst_id == burst) {
        seen.entry(result.region.clone()).or_insert(result);
    }

    let watched = assignment::Monitor::from_spec(id, monitor.revision, &monitor.spec);
    let named = regions.into_iter().filter(|it| watched.runs_in(it)).map(|it| it.name);
    let missing: Vec<_> = named
        .filter(|name| !seen.contains_key(name))
        .map(|name| {
            let why = match asked.contains_key(&name) {
                true => "its agent did not answer in time",
                false => "no agent checks it there",
            };
            absent(name, why)
        })
        .collect();

    let outcomes: Vec<_> = seen.values().map(|result| history::decode_outcome(result.outcome)).collect();
    let count = u32::try_from(seen.len() + missing.len()).unwrap_or(u32::MAX);
    let verdict = predict_verdict(monitor.spec.policy.quorum, count, &outcomes).into();
    let trace_url = monitor.spec.trace_url.as_deref();
    let items = seen.into_values().map(|it| result_view(it, trace_url)).collect();
    Ok(Json(types::Check { verdict, items, missing, preview: None }))
}

/// Waits for a recent monitor change to reach the agents, because they can only check monitors that
/// they have received.
async fn arrived(api: &Api, organisation: OrganisationId, id: MonitorId) -> Result<(), Problem> {
    let began = clock::monotonic();
    while began.elapsed() < CHANGE_ARRIVES {
        let mut tx = api.shared.store.read().await?;
        let since = tx.now().await? - millis(MINUTE);
        if !assignments::is_change_propagating(&mut tx, organisation, id, since).await? {
            break;
        }
        drop(tx);
        tokio::time::sleep(TRIAL_POLL).await;
    }
    Ok(())
}
