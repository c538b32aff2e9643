//! `/monitors/{id}/heartbeat`: endpoints for listing a heartbeat monitor's pings and rotating its
//! key.

use crate::caller::{TeamEditor, Viewer};
use crate::idempotency::PostRequest;
use crate::input::Id;
use crate::{Api, Problem, Timestamp as ApiTimestamp, teams};
use axum::Json;
use axum::extract::State;
use axum::response::Response;
use http::StatusCode;
use hyperverge_api_types as types;
use hyperverge_control_base::clock;
use hyperverge_control_core::heartbeat::job_status;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_services::evaluation::{LockedJob, lock_job};
use hyperverge_control_store::monitors::{self, Monitor};
use hyperverge_control_store::{StoreError, Tx, audit, heartbeats};
use hyperverge_protocol::monitor::{Kind, MonitorSpec};
use rand::RngExt;

/// Returns a heartbeat monitor's ping URL and most recent pings.
#[utoipa::path(get, path = "/monitors/{id}/heartbeat", tag = "monitors", operation_id = "get_heartbeat",
    params(("id" = Uuid, Path, description = "The monitor ID")),
    responses((status = 200, body = types::Heartbeat), (status = 409, description = "The monitor is not a heartbeat monitor")))]
pub(super) async fn heartbeat(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Id(id): Id<MonitorId>,
) -> Result<Json<types::Heartbeat>, Problem> {
    let organisation = caller.organisation;
    let mut tx = api.shared.store.read().await?;
    let monitor = require_heartbeat_monitor(monitors::get(&mut tx, organisation, id).await?)?;
    let key = heartbeats::load_key(&mut tx, &api.shared.keys, (organisation, id)).await?;
    let now = tx.now().await?;
    let states = heartbeats::load_states(&mut tx, organisation, vec![id]).await?;
    let state = states.into_values().next().unwrap_or_default();
    let reports = heartbeats::list_reports(&mut tx, organisation, id).await?;
    let can_ping = caller.can_edit() && teams::is_authorised(&mut tx, caller, &monitor).await?;
    Ok(Json(types::Heartbeat {
        url: key.filter(|_| can_ping).map(|key| ping_url(&api, &key)),
        due_at: ApiTimestamp::from(job_status(&monitor.spec, &state, now).due_at),
        reports: reports
            .into_iter()
            .map(|report| types::JobReport {
                at: ApiTimestamp::from(report.at),
                kind: report.kind.as_str().to_owned(),
                exit_code: report.exit_code,
                log: report.log,
            })
            .collect(),
    }))
}

/// Rotates the key in a heartbeat monitor's ping URL. The old URL stops working immediately. The
/// monitor's state and ping history are preserved.
#[utoipa::path(post, path = "/monitors/{id}/heartbeat/rotate-key", tag = "monitors", operation_id = "rotate_heartbeat_key",
    params(("id" = Uuid, Path, description = "The monitor ID")),
    responses((status = 200, body = types::NewHeartbeatUrl), (status = 409, description = "The monitor is not a heartbeat monitor")))]
pub(super) async fn rotate_key(
    State(api): State<Api>,
    TeamEditor(caller): TeamEditor,
    Id(id): Id<MonitorId>,
    request: PostRequest,
) -> Result<Response, Problem> {
    let mut tx = api.shared.store.begin().await?;
    let monitor =
        require_heartbeat_monitor(monitors::lock(&mut tx, caller.organisation, id).await?)?;
    teams::authorise(&mut tx, caller, &monitor).await?;
    let key = generate_key();
    heartbeats::set_key(&mut tx, &api.shared.keys, (caller.organisation, id), &key).await?;
    audit::record_action(
        &mut tx,
        &caller,
        "made a new key for",
        ("monitor", id, &monitor.spec.name),
    )
    .await?;
    let body = types::NewHeartbeatUrl { url: ping_url(&api, &key) };
    request.commit(&api, tx, StatusCode::OK, &body).await
}

fn require_heartbeat_monitor(monitor: Option<Monitor>) -> Result<Monitor, Problem> {
    match monitor {
        Some(monitor) if monitor.spec.kind == Kind::Heartbeat => Ok(monitor),
        Some(_) => Err(Problem::conflict("only heartbeat monitors have a ping URL")),
        None => Err(Problem::not_found("monitor")),
    }
}

fn generate_key() -> String {
    format!("{:032x}", clock::rng().random::<u128>())
}

fn ping_url(api: &Api, key: &str) -> String {
    format!("{}/ping/{key}", api.shared.settings().server.anonymous_url())
}

/// Initialises ping tracking for a heartbeat monitor. Does nothing for other kinds of monitor.
pub(super) async fn init_state(
    tx: &mut Tx,
    api: &Api,
    monitor_key: (OrganisationId, MonitorId),
    spec: &MonitorSpec,
    now: Timestamp,
) -> Result<(), StoreError> {
    if spec.kind != Kind::Heartbeat {
        return Ok(());
    }
    heartbeats::register(tx, &api.shared.keys, monitor_key, &generate_key(), now).await
}

/// Carries a heartbeat monitor's state over to its new specification. Must be called before the
/// stored monitor is replaced.
pub(super) async fn migrate_state(
    tx: &mut Tx,
    api: &Api,
    monitor_key: (OrganisationId, MonitorId),
    new_spec: &MonitorSpec,
) -> Result<(), StoreError> {
    if new_spec.kind != Kind::Heartbeat {
        return Ok(());
    }

    let group_wait = api.shared.settings().correlator.group_wait();
    let now = tx.now().await?;
    let Some(LockedJob { spec, mut ping_state, .. }) =
        lock_job(tx, monitor_key, group_wait, now).await?
    else {
        return Ok(());
    };
    ping_state.apply_edit(&spec, new_spec, tx.now().await?);
    heartbeats::save_state(tx, monitor_key, &ping_state).await
}
