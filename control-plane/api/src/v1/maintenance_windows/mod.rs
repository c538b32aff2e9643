//! Endpoints for maintenance windows, which suppress notifications during scheduled maintenance.

mod applied;
mod replace;

pub(super) use applied::MaintenanceWindows;

use super::suppressions::{
    self, KindSpecificFields, NewSuppression, SuppressionChange, SuppressionView, SuppressionsQuery,
};
use crate::caller::{Editor, Viewer};
use crate::create::CreateRequest;
use crate::input::{Id, JsonBody, Params};
use crate::page::{Page, Paged};
use crate::precondition::IfMatch;
use crate::{Api, Problem, Timestamp as ApiTimestamp, resource, returned};
use axum::extract::State;
use axum::response::Response;
use http::StatusCode;
use hyperverge_api_types as types;
use hyperverge_api_types::inputs;
use hyperverge_control_core::ids::SuppressionId;
use hyperverge_control_core::notification::suppression::SuppressionKind;
use serde::Deserialize;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default()
        .routes(routes!(list, create))
        .routes(routes!(get, patch, delete))
        .routes(routes!(replace::replace))
}

impl SuppressionView for types::MaintenanceWindow {
    const KIND: SuppressionKind = SuppressionKind::Maintenance;

    fn new(name: String, common_fields: types::Suppression, extras: KindSpecificFields) -> Self {
        let KindSpecificFields { repeats, next_starts_at, .. } = extras;
        Self { name, shared: common_fields, repeats: repeats.map(Into::into), next_starts_at }
    }

    fn common_fields(&self) -> &types::Suppression {
        &self.shared
    }

    fn next_starts_at(&self) -> Option<ApiTimestamp> {
        self.next_starts_at
    }
}

/// The maintenance window fields to update. Omitted fields are left unchanged.
#[derive(Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
struct MaintenanceWindowChange {
    /// The new end time, which must be in the future. To end the window immediately, use `DELETE`.
    ends_at: Option<ApiTimestamp>,
    #[schema(value_type = Option<inputs::Line>)]
    name: Option<String>,
    /// The monitors that the window applies to. Optional, and cannot be changed.
    matchers: Option<types::Matchers>,
    /// The start time. Optional, and cannot be changed.
    starts_at: Option<ApiTimestamp>,
    /// The recurrence schedule. Only `until` can be changed.
    repeats: Option<types::Repeats>,
}

impl From<types::NewMaintenanceWindow> for NewSuppression {
    fn from(request: types::NewMaintenanceWindow) -> Self {
        Self {
            text: request.name,
            matchers: request.matchers,
            incident_id: None,
            starts_at: request.starts_at,
            ends_at: request.ends_at,
            repeats: request.repeats,
        }
    }
}

impl From<MaintenanceWindowChange> for SuppressionChange {
    fn from(change: MaintenanceWindowChange) -> Self {
        Self {
            text: change.name,
            matchers: change.matchers,
            incident_id: None,
            is_from_file: false,
            starts_at: change.starts_at,
            ends_at: change.ends_at,
            repeats: change.repeats,
        }
    }
}

/// Lists maintenance windows, newest first. Expired windows have the same retention period as check
/// results.
#[utoipa::path(get, path = "/maintenance-windows", tag = "notification", operation_id = "list_maintenance_windows",
    params(SuppressionsQuery), responses((status = 200, body = Page<types::MaintenanceWindow>)))]
async fn list(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Params(query): Params<SuppressionsQuery>,
) -> Result<Paged<types::MaintenanceWindow>, Problem> {
    suppressions::list(&api, caller, query).await
}

/// Creates a maintenance window. The window also applies immediately to notifications that are
/// already pending.
#[utoipa::path(post, path = "/maintenance-windows", tag = "notification", operation_id = "create_maintenance_window",
    params(("Idempotency-Key" = Option<String>, Header, description = "The same key and body get the same answer for a day")),
    request_body = types::NewMaintenanceWindow, responses((status = 201, body = types::MaintenanceWindow)))]
async fn create(
    State(api): State<Api>,
    Editor(caller): Editor,
    request: CreateRequest,
    body: JsonBody,
) -> Result<Response, Problem> {
    let draft =
        body.parse_create(&returned::MAINTENANCE_WINDOW)?.map(types::NewMaintenanceWindow::into);
    resource::create::<types::MaintenanceWindow>(&api, caller, request, &body.0, draft).await
}

/// Returns a maintenance window.
#[utoipa::path(get, path = "/maintenance-windows/{id}", tag = "notification", operation_id = "get_maintenance_window",
    params(("id" = Uuid, Path, description = "The maintenance window")),
    responses((status = 200, body = types::MaintenanceWindow, headers(("ETag" = String, description = "For If-Match and If-None-Match")))))]
async fn get(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Id(id): Id<SuppressionId>,
) -> Result<Response, Problem> {
    resource::get::<types::MaintenanceWindow>(&api, caller, id).await
}

/// Updates the end time or name of a maintenance window that has not yet ended.
#[utoipa::path(patch, path = "/maintenance-windows/{id}", tag = "notification", operation_id = "change_maintenance_window",
    params(("id" = Uuid, Path, description = "The maintenance window"),
        ("If-Match" = Option<String>, Header, description = "The ETag that you read. The answer is 412 if it has changed")),
    request_body = MaintenanceWindowChange,
    responses((status = 200, body = types::MaintenanceWindow), (status = 409, description = "It has ended already")))]
async fn patch(
    State(api): State<Api>,
    Editor(caller): Editor,
    Id(id): Id<SuppressionId>,
    preconditions: IfMatch,
    body: JsonBody,
) -> Result<Response, Problem> {
    let (body_revision, change) = body.parse_update(&returned::MAINTENANCE_WINDOW, id)?;
    let change = change.map(MaintenanceWindowChange::into);
    resource::update::<types::MaintenanceWindow>(
        &api,
        caller,
        id,
        &preconditions,
        (body_revision, change),
    )
    .await
}

/// Ends a maintenance window immediately. The window remains listed as a record of why
/// notifications were suppressed.
#[utoipa::path(delete, path = "/maintenance-windows/{id}", tag = "notification", operation_id = "end_maintenance_window",
    params(("id" = Uuid, Path, description = "The maintenance window"),
        ("If-Match" = Option<String>, Header, description = "The ETag that you read. The answer is 412 if it has changed")),
    responses((status = 204)))]
async fn delete(
    State(api): State<Api>,
    Editor(caller): Editor,
    Id(id): Id<SuppressionId>,
    preconditions: IfMatch,
) -> Result<StatusCode, Problem> {
    suppressions::expire::<types::MaintenanceWindow>(&api, caller, id, &preconditions).await
}
