//! `PUT /monitors/{id}`: replaces a monitor.

use super::rename::Rename;
use super::{ability, heartbeat, judge, name_taken, references, secrets, wake};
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
use hyperverge_control_core::incident::ClosureReason;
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
    let (seen, draft) = body.returned(&returned::MONITOR, id)?;
    replace(&api, caller, id, (&preconditions, seen), |_| Ok(draft)).await
}

/// Updates a monitor by calling `change` on its current specification, in which secrets are
/// redacted. The revision is only incremented if the specification changes.
pub(super) async fn replace(
    api: &Api,
    caller: Caller,
    id: MonitorId,
    (preconditions, seen): (&IfMatch, ClientRevision),
    change: impl FnOnce(&MonitorSpec) -> Result<Draft<MonitorSpec>, Problem>,
) -> Result<Response, Problem> {
    let organisation = caller.organisation;
    let mut tx = api.shared.store.begin().await?;
    let monitor = monitors::lock(&mut tx, organisation, id)
        .await?
        .ok_or_else(|| Problem::not_found("monitor"))?;
    preconditions.require(monitor.revision)?;
    seen.require(monitor.revision)?;

    let mut revised = revise(&mut tx, api, caller, monitor, change).await?;
    hyperverge_control_store::states::apply_display_verdicts(
        &mut tx,
        organisation,
        std::slice::from_mut(&mut revised.monitor),
    )
    .await?;
    if revised.is_new {
        tx.commit().await?;
        wake(api);
    }

    let view =
        types::Monitor { warnings: revised.warnings, ..FromStored::from_stored(revised.monitor) };
    Ok(([(ETAG, super::etag_of(&view))], Json(view)).into_response())
}

/// The result of updating a monitor.
pub(super) struct Revised {
    pub(super) monitor: Monitor,
    warnings: Vec<String>,
    /// Whether the update created a new revision.
    pub(super) is_new: bool,
    /// The changes recorded in the audit log.
    pub(super) changes: Diff,
}

/// Updates a monitor that the caller has already locked. Nothing is written if the new
/// specification is invalid.
pub(super) async fn revise(
    tx: &mut Tx,
    api: &Api,
    caller: Caller,
    mut monitor: Monitor,
    change: impl FnOnce(&MonitorSpec) -> Result<Draft<MonitorSpec>, Problem>,
) -> Result<Revised, Problem> {
    let (id, organisation, keys) = (monitor.id, caller.organisation, &api.shared.keys);
    let present = monitor.decrypt_spec(keys, organisation).inspect_err(|error| {
        let error = telemetry::error_chain(error);
        error!(monitor = %id, error, "the stored secrets cannot be decrypted; enter them again");
    });
    let present = present.ok();
    let draft = judge(change(&monitor.spec)?, present.as_ref());
    if Some(&draft.value) == present.as_ref() && draft.problems.is_empty() {
        let changes = Diff::default();
        return Ok(Revised { monitor, warnings: Vec::new(), is_new: false, changes });
    }

    let spec = references::require(tx, organisation, draft, Some(&monitor.spec)).await?;
    let stored = present.as_ref().map(|present| (id, present));
    let filled = secrets::require(tx, api, caller, &spec, stored).await?;
    let rename = Rename::lock(tx, organisation, &monitor, &spec.name).await?;

    heartbeat::edit(tx, api, (organisation, id), &spec).await?;
    let now = tx.now().await?;
    if let Some(ending) = ClosureReason::from_spec_change(&monitor.spec, &spec) {
        evaluation::reset_monitor(tx, organisation, id, &monitor.spec, ending, now).await?;
    }

    let before = monitor.spec.clone();
    monitor.revision += 1;
    uses::replace(tx, organisation, id, &filled.secrets).await?;
    monitors::replace(tx, keys, organisation, id, monitor.revision, &spec, now)
        .await
        .map_err(name_taken)?;
    if let Some(rename) = rename {
        rename.follow(&mut Context { tx, caller, now }, keys).await?;
    }
    heartbeat::expect(tx, api, (organisation, id), &spec, now).await?;
    comparisons::set_enabled(tx, (organisation, id), !spec.agree.is_empty()).await?;
    let monitor =
        monitors::get(tx, organisation, id).await?.ok_or_else(|| Problem::not_found("monitor"))?;

    // Detect secret changes separately, because the diff redacts secrets on both sides.
    let mut changes = Diff::between(&before, &monitor.spec);
    let with_old_secrets = restore(redact(&spec), present.as_ref());
    if changes.is_empty() || with_old_secrets.is_ok_and(|old| old != spec) {
        changes.add_secret_change("secrets");
    }

    let (id, name) = (id.to_string(), &monitor.spec.name);
    let act = AuditEvent { action: "changed", kind: "monitor", id, name, changes: changes.clone() };
    audit::record(tx, &caller, act).await?;
    let warnings = ability::warnings(tx, organisation, &monitor.spec).await?;
    Ok(Revised { monitor, warnings, is_new: true, changes })
}
