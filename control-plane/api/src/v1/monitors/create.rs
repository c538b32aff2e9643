//! `POST /monitors`.

use super::{
    capabilities, heartbeat, map_name_conflict, references, secrets, validate_draft,
    wake_background_tasks,
};
use crate::caller::Editor;
use crate::create::{BeginOutcome, CreateOperation, CreateRequest};
use crate::from_stored::FromStored;
use crate::input::{JsonBody, Params};
use crate::{Api, Problem, returned};
use axum::extract::State;
use axum::response::Response;
use hyperverge_api_types as types;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::people::Caller;
use hyperverge_control_store::monitors::{self, Monitor};
use hyperverge_control_store::named_secrets::uses;
use hyperverge_control_store::{Tx, comparisons};
use hyperverge_protocol::json::Draft;
use hyperverge_protocol::monitor::MonitorSpec;
use serde::Deserialize;
use uuid::Uuid;

#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct CreateQuery {
    /// The ID of a monitor to clone. Pass `__redacted__` to reuse one of its secrets, provided that
    /// the secret's destination is unchanged.
    clone_of: Option<Uuid>,
}

/// Creates a monitor. Only the name and target are required.
#[utoipa::path(post, path = "/monitors", tag = "monitors", operation_id = "create_monitor",
    params(("Idempotency-Key" = Option<String>, Header, description = "The same key and body get the same answer for a day"), CreateQuery),
    request_body = MonitorSpec, responses((status = 201, body = types::Monitor)))]
pub(super) async fn create(
    State(api): State<Api>,
    Editor(caller): Editor,
    request: CreateRequest,
    Params(query): Params<CreateQuery>,
    body: JsonBody,
) -> Result<Response, Problem> {
    let source_spec = match query.clone_of {
        Some(id) => load_clone_source(&api, caller, MonitorId::from_uuid(id)).await?,
        None => None,
    };
    let draft = validate_draft(body.parse_create(&returned::MONITOR)?, source_spec.as_ref());

    let mut operation = match CreateOperation::begin(&api, caller, request, &body.0).await? {
        BeginOutcome::Started(operation) => operation,
        BeginOutcome::Replayed(response) => return Ok(response),
    };

    let monitor = insert(&mut operation.tx, &api, caller, draft).await?;
    let warnings =
        capabilities::collect_warnings(&mut operation.tx, caller.organisation, &monitor.spec)
            .await?;
    let view = types::Monitor { warnings, ..FromStored::from_stored(monitor) };
    let response = operation.finish(&api, &view).await?;
    wake_background_tasks(&api);
    Ok(response)
}

/// Loads the specification of the monitor being cloned, including secrets. Returns `None` if the
/// secrets can't be decrypted.
async fn load_clone_source(
    api: &Api,
    caller: Caller,
    id: MonitorId,
) -> Result<Option<MonitorSpec>, Problem> {
    let mut tx = api.shared.store.read().await?;
    let monitor = monitors::get(&mut tx, caller.organisation, id).await?;
    let monitor =
        monitor.ok_or_else(|| Problem::invalid_field("clone_of", "must be the id of a monitor"))?;
    Ok(monitor.decrypt_spec(&api.shared.keys, caller.organisation).ok())
}

/// Validates and stores a new monitor.
async fn insert(
    tx: &mut Tx,
    api: &Api,
    caller: Caller,
    draft: Draft<MonitorSpec>,
) -> Result<Monitor, Problem> {
    let count = monitors::count(tx, caller.organisation).await?;
    let (id, spec) = prepare_monitor(tx, api, caller, draft, count).await?;
    insert_prepared(tx, api, caller.organisation, &[(id, &spec)]).await?;
    monitors::get(tx, caller.organisation, id).await?.ok_or_else(|| Problem::not_found("monitor"))
}

/// Validates a new monitor, assigns it an ID and records the named secrets that it uses.
/// `monitor_count` is the organisation's current number of monitors.
pub(super) async fn prepare_monitor(
    tx: &mut Tx,
    api: &Api,
    caller: Caller,
    draft: Draft<MonitorSpec>,
    monitor_count: i64,
) -> Result<(MonitorId, MonitorSpec), Problem> {
    let organisation = caller.organisation;
    let spec = references::validate(tx, organisation, draft, None).await?;
    let resolved_spec = secrets::resolve(tx, api, caller, &spec, None).await?;

    let limit = i64::from(api.shared.settings().limits.monitors);
    if monitor_count >= limit {
        let detail = format!("an organisation may have at most {limit} monitors");
        return Err(Problem::conflict(detail));
    }

    let id = hyperverge_control_base::clock::new_id();
    if !resolved_spec.secret_ids.is_empty() {
        uses::replace(tx, organisation, id, &resolved_spec.secret_ids).await?;
    }
    Ok((id, spec))
}

/// Stores monitors returned by [`prepare_monitor`].
pub(super) async fn insert_prepared(
    tx: &mut Tx,
    api: &Api,
    organisation: OrganisationId,
    specs: &[(MonitorId, &MonitorSpec)],
) -> Result<(), Problem> {
    let now = tx.now().await?;
    monitors::insert_all(tx, &api.shared.keys, organisation, specs, now)
        .await
        .map_err(map_name_conflict)?;
    for &(id, spec) in specs {
        heartbeat::init_state(tx, api, (organisation, id), spec, now).await?;
        if !spec.agree.is_empty() {
            comparisons::set_enabled(tx, organisation, id, true).await?;
        }
    }
    Ok(())
}
