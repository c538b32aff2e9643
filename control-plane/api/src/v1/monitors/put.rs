//! `PUT /monitors/{id}`: replaces a monitor.

use super::rename::PendingRename;
use super::{
    capabilities, heartbeat, map_name_conflict, references, secrets, validate_draft,
    wake_background_tasks,
};
use crate::caller::Editor;
use crate::from_stored::FromStored;
use crate::input::{Id, JsonBody};
use crate::precondition::IfMatch;
use crate::resource::Context;
use crate::returned::{self, ClientRevision};
use crate::{Api, Problem};
use axum::Json;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use http::header::ETAG;
use hyperverge_api_types as types;
use hyperverge_control_base::telemetry;
use hyperverge_control_core::audit::Diff;
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::incident::IncidentCloseReason;
use hyperverge_control_core::people::Caller;
use hyperverge_control_core::secrets::{redact, restore};
use hyperverge_control_services::evaluation;
use hyperverge_control_store::audit::{self, AuditEvent};
use hyperverge_control_store::monitors::{self, Monitor};
use hyperverge_control_store::named_secrets::uses;
use hyperverge_control_store::{Tx, comparisons};
use hyperverge_logging::error;
use hyperverge_protocol::json::Draft;
use hyperverge_protocol::monitor::MonitorSpec;

/// Replaces a monitor. Omitted fields are reset to their defaults. Pass `__redacted__` to keep an
/// existing secret, provided that its destination is unchanged.
#[utoipa::path(put, path = "/monitors/{id}", tag = "monitors", operation_id = "replace_monitor",
    params(("id" = Uuid, Path, description = "The monitor"),
        ("If-Match" = Option<String>, Header, description = "The ETag that you read. The answer is 412 if it has changed")),
    request_body = MonitorSpec,
    responses((status = 200, body = types::Monitor)))]
pub(super) async fn put(
    State(api): State<Api>,
    Editor(caller): Editor,
    Id(id): Id<MonitorId>,
    preconditions: IfMatch,
    body: JsonBody,
) -> Result<Response, Problem> {
    let (body_revision, draft) = body.parse_update(&returned::MONITOR, id)?;
    update_monitor(&api, caller, id, &preconditions, body_revision, |_| Ok(draft)).await
}

/// Updates a monitor by calling `change` on its current specification, in which secrets are
/// redacted. The revision is only incremented if the specification changes.
pub(super) async fn update_monitor(
    api: &Api,
    caller: Caller,
    id: MonitorId,
    preconditions: &IfMatch,
    body_revision: ClientRevision,
    change: impl FnOnce(&MonitorSpec) -> Result<Draft<MonitorSpec>, Problem>,
) -> Result<Response, Problem> {
    let organisation = caller.organisation;
    let mut tx = api.shared.store.begin().await?;
    let monitor = monitors::lock(&mut tx, organisation, id)
        .await?
        .ok_or_else(|| Problem::not_found("monitor"))?;
    preconditions.require(monitor.revision)?;
    body_revision.require(monitor.revision)?;

    let mut outcome = update_locked_monitor(&mut tx, api, caller, monitor, change).await?;
    hyperverge_control_store::states::apply_display_verdicts(
        &mut tx,
        organisation,
        std::slice::from_mut(&mut outcome.monitor),
    )
    .await?;
    if outcome.is_changed {
        tx.commit().await?;
        wake_background_tasks(api);
    }

    let view =
        types::Monitor { warnings: outcome.warnings, ..FromStored::from_stored(outcome.monitor) };
    Ok(([(ETAG, super::monitor_etag(&view))], Json(view)).into_response())
}

/// The result of updating a monitor.
pub(super) struct UpdateOutcome {
    pub(super) monitor: Monitor,
    warnings: Vec<String>,
    /// Whether the update created a new revision.
    pub(super) is_changed: bool,
    /// The changes recorded in the audit log.
    pub(super) changes: Diff,
}

/// Updates a monitor that the caller has already locked. Nothing is written if the new
/// specification is invalid.
pub(super) async fn update_locked_monitor(
    tx: &mut Tx,
    api: &Api,
    caller: Caller,
    mut monitor: Monitor,
    change: impl FnOnce(&MonitorSpec) -> Result<Draft<MonitorSpec>, Problem>,
) -> Result<UpdateOutcome, Problem> {
    let id = monitor.id;
    let organisation = caller.organisation;
    let keys = &api.shared.keys;
    let current_spec = monitor.decrypt_spec(keys, organisation).inspect_err(|error| {
        let error = telemetry::error_chain(error);
        error!(monitor = %id, error, "the stored secrets cannot be decrypted; enter them again");
    });
    let current_spec = current_spec.ok();
    let draft = validate_draft(change(&monitor.spec)?, current_spec.as_ref());
    if Some(&draft.value) == current_spec.as_ref() && draft.problems.is_empty() {
        let changes = Diff::default();
        return Ok(UpdateOutcome { monitor, warnings: Vec::new(), is_changed: false, changes });
    }

    let spec = references::validate(tx, organisation, draft, Some(&monitor.spec)).await?;
    let stored_monitor = current_spec.as_ref().map(|old_spec| (id, old_spec));
    let resolved_spec = secrets::resolve(tx, api, caller, &spec, stored_monitor).await?;
    let rename = PendingRename::prepare(tx, organisation, &monitor, &spec.name).await?;

    heartbeat::migrate_state(tx, api, (organisation, id), &spec).await?;
    let now = tx.now().await?;
    if let Some(close_reason) = IncidentCloseReason::from_spec_change(&monitor.spec, &spec) {
        evaluation::reset_monitor(tx, organisation, id, &monitor.spec, close_reason, now).await?;
    }

    let old_spec = monitor.spec.clone();
    monitor.revision += 1;
    uses::replace(tx, organisation, id, &resolved_spec.secret_ids).await?;
    monitors::replace(tx, keys, organisation, id, monitor.revision, &spec, now)
        .await
        .map_err(map_name_conflict)?;
    if let Some(rename) = rename {
        rename.update_references(&mut Context { tx, caller, now }, keys).await?;
    }
    heartbeat::init_state(tx, api, (organisation, id), &spec, now).await?;
    comparisons::set_enabled(tx, organisation, id, !spec.agree.is_empty()).await?;
    let monitor =
        monitors::get(tx, organisation, id).await?.ok_or_else(|| Problem::not_found("monitor"))?;

    // Detect secret changes separately, because the diff redacts secrets on both sides.
    let mut changes = Diff::between(&old_spec, &monitor.spec);
    let with_old_secrets = restore(redact(&spec), current_spec.as_ref());
    if changes.is_empty() || with_old_secrets.is_ok_and(|restored_spec| restored_spec != spec) {
        changes.add_secret_change("secrets");
    }

    let id = id.to_string();
    let name = &monitor.spec.name;
    let entry =
        AuditEvent { action: "changed", kind: "monitor", id, name, changes: changes.clone() };
    audit::record(tx, &caller, entry).await?;
    let warnings = capabilities::collect_warnings(tx, organisation, &monitor.spec).await?;
    Ok(UpdateOutcome { monitor, warnings, is_changed: true, changes })
}
