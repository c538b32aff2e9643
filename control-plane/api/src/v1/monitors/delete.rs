//! `DELETE /monitors/{id}`.

use super::wake_background_tasks;
use crate::caller::Editor;
use crate::input::Id;
use crate::precondition::IfMatch;
use crate::{Api, Problem};
use axum::extract::State;
use http::StatusCode;
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::incident::IncidentCloseReason;
use hyperverge_control_core::people::Caller;
use hyperverge_control_services::evaluation;
use hyperverge_control_store::audit::{self, AuditEvent, Diff};
use hyperverge_control_store::monitors::{self, Monitor};
use hyperverge_control_store::{Tx, references};

/// Maximum number of dependent monitors listed in an error message.
const MAX_NAMES_IN_ERROR: usize = 5;

/// Deletes a monitor. Any open incident is resolved and a notification is sent. Past results and
/// incidents are kept. Fails if other monitors depend on this monitor. Use
/// `GET /monitors/{id}/references` to list the resources that reference it.
#[utoipa::path(delete, path = "/monitors/{id}", tag = "monitors", operation_id = "delete_monitor",
    params(("id" = Uuid, Path, description = "The monitor"),
        ("If-Match" = Option<String>, Header, description = "The ETag that you read. The answer is 412 if it has changed")),
    responses((status = 204)))]
pub(super) async fn delete(
    State(api): State<Api>,
    Editor(caller): Editor,
    Id(id): Id<MonitorId>,
    preconditions: IfMatch,
) -> Result<StatusCode, Problem> {
    let organisation = caller.organisation;
    let mut tx = api.shared.store.begin().await?;
    let monitor = monitors::lock(&mut tx, organisation, id)
        .await?
        .ok_or_else(|| Problem::not_found("monitor"))?;
    preconditions.require(monitor.revision)?;
    delete_locked_monitor(&mut tx, &caller, &monitor).await?;
    tx.commit().await?;
    wake_background_tasks(&api);
    api.shared.status_pages.invalidate();
    Ok(StatusCode::NO_CONTENT)
}

/// Deletes a monitor that the caller has already locked.
pub(super) async fn delete_locked_monitor(
    tx: &mut Tx,
    caller: &Caller,
    monitor: &Monitor,
) -> Result<(), Problem> {
    let dependents =
        references::find_dependents(tx, caller.organisation, &monitor.spec.name).await?;
    if !dependents.is_empty() {
        return Err(has_dependents_error(dependents.iter().map(|(_, name)| &**name)));
    }
    delete_many(tx, caller, std::slice::from_ref(monitor)).await
}

pub(super) fn has_dependents_error<'a>(dependents: impl Iterator<Item = &'a str>) -> Problem {
    let names: Vec<&str> = dependents.take(MAX_NAMES_IN_ERROR).collect();
    let message = "this monitor is in `depends_on` of other monitors; change them first";
    Problem::conflict(format!("{message}: {}", names.join(", ")))
}

/// Deletes monitors in bulk. The caller must lock them and ensure that no remaining monitor depends
/// on them.
pub(super) async fn delete_many(
    tx: &mut Tx,
    caller: &Caller,
    to_delete: &[Monitor],
) -> Result<(), Problem> {
    let now = tx.now().await?;
    let specs: Vec<_> = to_delete.iter().map(|monitor| (monitor.id, &monitor.spec)).collect();
    evaluation::reset_monitors(tx, caller.organisation, &specs, IncidentCloseReason::Deleted, now)
        .await?;
    monitors::delete_all(tx, caller.organisation, to_delete, now).await?;
    let entries = to_delete.iter().map(|monitor| {
        let id = monitor.id.to_string();
        let name = &*monitor.spec.name;
        AuditEvent { action: "deleted", kind: "monitor", id, name, changes: Diff::default() }
    });
    Ok(audit::record_all(tx, caller, entries.collect()).await?)
}
