//! `POST /maintenance-windows/{id}/end-occurrence`.

use super::KIND;
use crate::caller::TeamEditor;
use crate::id::Id;
use crate::idempotency::PostRequest;
use crate::resource::{self, Access, Context, Loaded, Resource};
use crate::{Api, Problem};
use axum::extract::State;
use axum::response::Response;
use http::StatusCode;
use hyperverge_api_types::{MaintenanceWindow, SuppressionState};
use hyperverge_control_core::audit::Diff;
use hyperverge_control_core::ids::SuppressionId;
use hyperverge_control_store::Record;
use hyperverge_control_store::suppressions::MAINTENANCE_WINDOWS;

/// Ends the maintenance that is in progress. A recurring window keeps its later occurrences.
#[utoipa::path(post, path = "/maintenance-windows/{id}/end-occurrence", tag = "notification",
    operation_id = "end_maintenance_occurrence",
    params(("id" = uuid::Uuid, Path, description = "The maintenance window ID")),
    responses((status = 200, body = MaintenanceWindow), (status = 409, description = "The window is not active")))]
pub(super) async fn end_occurrence(
    State(api): State<Api>,
    TeamEditor(caller): TeamEditor,
    Id(id): Id<SuppressionId>,
    request: PostRequest,
) -> Result<Response, Problem> {
    let mut tx = api.shared.store.begin().await?;
    let mut ctx = Context::new(&api, &mut tx, caller).await?;
    let Loaded { mut row, view } =
        resource::require::<MaintenanceWindow>(&mut ctx, id.as_uuid(), Access::LOCK).await?;
    if !view.shared.state.is(SuppressionState::Active) {
        return Err(Problem::conflict("this maintenance window has no occurrence in progress"));
    }

    match &mut row.recurrence {
        Some(recurrence) => recurrence.end_occurrence(ctx.now),
        None => row.expire(ctx.now),
    }
    row.bump_revision(ctx.now);
    MAINTENANCE_WINDOWS.update(ctx.tx, ctx.organisation, &row).await?;
    ctx.audit(&KIND, "ended an occurrence of", view.identity(), Diff::default()).await?;

    let view = Loaded::<MaintenanceWindow>::new(&mut ctx, row).await?.view;
    let response = request.commit(&api, tx, StatusCode::OK, &view).await?;
    (KIND.after_commit)(&api);
    Ok(response)
}
