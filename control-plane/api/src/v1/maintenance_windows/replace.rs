//! `POST /maintenance-windows/{id}/replace`: updates any field, following the same rules as
//! applying a configuration file.

use super::applied::{MaintenanceWindows, has_expired};
use crate::caller::Editor;
use crate::input::{Id, JsonBody};
use crate::precondition::IfMatch;
use crate::v1::apply::ManagedResource;
use crate::v1::suppressions::NewSuppression;
use crate::{Api, Problem, resource, returned};
use axum::extract::State;
use axum::response::Response;
use hyperverge_api_types::{MaintenanceWindow, NewMaintenanceWindow};
use hyperverge_control_core::ids::SuppressionId;
use hyperverge_control_store::sources;

/// Updates any field of a maintenance window. To preserve history, changing the start time, labels
/// or days ends the existing window and returns a new one.
#[utoipa::path(post, path = "/maintenance-windows/{id}/replace", tag = "notification", operation_id = "replace_maintenance_window",
    params(("id" = Uuid, Path, description = "The maintenance window"),
        ("If-Match" = Option<String>, Header, description = "The ETag that you read. The answer is 412 if it has changed")),
    request_body = NewMaintenanceWindow,
    responses((status = 200, body = MaintenanceWindow), (status = 409, description = "It has ended already")))]
pub(super) async fn replace(
    State(api): State<Api>,
    Editor(caller): Editor,
    Id(id): Id<SuppressionId>,
    preconditions: IfMatch,
    body: JsonBody,
) -> Result<Response, Problem> {
    let (body_revision, draft) =
        body.parse_update::<NewMaintenanceWindow>(&returned::MAINTENANCE_WINDOW, id)?;
    let new_window = NewSuppression::from(draft.into_result(Vec::new()).map_err(Problem::invalid)?);
    let mut tx = api.shared.store.begin().await?;
    let row = resource::lock::<MaintenanceWindow>(&mut tx, caller, id, &preconditions).await?;
    body_revision.require(row.revision)?;

    let now = tx.now().await?;
    if row.expires_at() <= now {
        return Err(Problem::conflict("it has ended, so it cannot change; create a new one"));
    }
    if has_expired(&new_window, now) {
        let field = if new_window.repeats.is_some() { "repeats.until" } else { "ends_at" };
        return Err(Problem::invalid_field(field, "must be in the future"));
    }

    let outcome = MaintenanceWindows::upsert(&mut tx, &api, caller, body, Some(id)).await?;
    let new_id = outcome.id.map_or(id, SuppressionId::from_uuid);
    sources::transfer(&mut tx, caller.organisation, id, new_id).await?;
    tx.commit().await?;
    api.shared.wake_signals.correlator.notify_one();
    resource::get::<MaintenanceWindow>(&api, caller, new_id).await
}
