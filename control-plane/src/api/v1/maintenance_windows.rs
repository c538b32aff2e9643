//! Maintenance windows: they suppress notifications about announced work.

use super::apply::{Applied, Put};
use super::suppressions::{self, Change, New, Schedule, SuppressionView, SuppressionsQuery};
use crate::api::caller::{Editor, Viewer};
use crate::api::create::CreateRequest;
use crate::api::input::{Id, JsonBody, Params};
use crate::api::page::{Page, Paged};
use crate::api::precondition::IfMatch;
use crate::api::{Api, Problem, Timestamp, resource, returned};
use crate::store::suppressions::{MAINTENANCE_WINDOWS, StoredSuppression};
use crate::store::{Record, Tx, monitors};
use crate::{limits, params};
use axum::extract::State;
use axum::response::Response;
use http::StatusCode;
use hyperverge_api_types as types;
use hyperverge_api_types::inputs;
use hyperverge_control_core::notification::limits::SUPPRESSION_MONITORS;
use hyperverge_control_core::notification::name_changes::rename_in;
use hyperverge_control_core::notification::suppression::SuppressionKind;
use hyperverge_control_core::people::Caller;
use hyperverge_protocol::json::Draft;
use serde::Deserialize;
use serde_json::Value;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;
use uuid::Uuid;

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default().routes(routes!(list, create)).routes(routes!(get, patch, delete))
}

impl SuppressionView for types::MaintenanceWindow {
    const KIND: SuppressionKind = SuppressionKind::Maintenance;

    fn new(name: String, shared: types::Suppression, schedule: Schedule) -> Self {
        let Schedule { repeats, next_starts_at } = schedule;
        Self { name, shared, repeats: repeats.map(Into::into), next_starts_at }
    }

    fn shared(&self) -> &types::Suppression {
        &self.shared
    }

    fn next_starts_at(&self) -> Option<Timestamp> {
        self.next_starts_at
    }
}

/// The fields to change. Others keep their values.
#[derive(Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
struct MaintenanceWindowChange {
    /// The new end, which must be in the future. To end the window now, use `DELETE`.
    ends_at: Option<Timestamp>,
    #[schema(value_type = Option<inputs::Line>)]
    name: Option<String>,
    /// Cannot change. You can leave it out.
    matchers: Option<types::Matchers>,
    /// Cannot change. You can leave it out.
    starts_at: Option<Timestamp>,
    /// Only `until` can change.
    repeats: Option<types::Repeats>,
}

impl From<types::NewMaintenanceWindow> for New {
    fn from(new: types::NewMaintenanceWindow) -> Self {
        Self {
            text: new.name,
            matchers: new.matchers,
            starts_at: new.starts_at,
            ends_at: new.ends_at,
            repeats: new.repeats,
        }
    }
}

impl From<MaintenanceWindowChange> for Change {
    fn from(change: MaintenanceWindowChange) -> Self {
        Self {
            text: change.name,
            matchers: change.matchers,
            is_from_file: false,
            starts_at: change.starts_at,
            ends_at: change.ends_at,
            repeats: change.repeats,
        }
    }
}

/// Lists maintenance windows, the newest first. Ended ones are kept as long as results.
#[utoipa::path(get, path = "/maintenance-windows", tag = "notification", operation_id = "list_maintenance_windows",
    params(SuppressionsQuery), responses((status = 200, body = Page<types::MaintenanceWindow>)))]
async fn list(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Params(query): Params<SuppressionsQuery>,
) -> Result<Paged<types::MaintenanceWindow>, Problem> {
    suppressions::list(&api, caller, query).await
}

/// Creates a maintenance window. It applies to waiting notifications at once.
#[utoipa::path(post, path = "/maintenance-windows", tag = "notification", operation_id = "create_maintenance_window",
    params(("Idempotency-Key" = Option<String>, Header, description = "The same key and body get the same answer for a day")),
    request_body = types::NewMaintenanceWindow, responses((status = 201, body = types::MaintenanceWindow)))]
async fn create(
    State(api): State<Api>,
    Editor(caller): Editor,
    request: CreateRequest,
    body: JsonBody,
) -> Result<Response, Problem> {
    let new = body.copied(&returned::MAINTENANCE_WINDOW)?.map(types::NewMaintenanceWindow::into);
    resource::create::<types::MaintenanceWindow>(&api, caller, request, &body.0, new).await
}

/// Returns a maintenance window.
#[utoipa::path(get, path = "/maintenance-windows/{id}", tag = "notification", operation_id = "get_maintenance_window",
    params(("id" = Uuid, Path, description = "The maintenance window")),
    responses((status = 200, body = types::MaintenanceWindow, headers(("ETag" = String, description = "For If-Match and If-None-Match")))))]
async fn get(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Id(id): Id,
) -> Result<Response, Problem> {
    resource::get::<types::MaintenanceWindow>(&api, caller, id).await
}

/// Changes the end or the text of a maintenance window that has not ended.
#[utoipa::path(patch, path = "/maintenance-windows/{id}", tag = "notification", operation_id = "change_maintenance_window",
    params(("id" = Uuid, Path, description = "The maintenance window"),
        ("If-Match" = Option<String>, Header, description = "The ETag that you read. The answer is 412 if it has changed")),
    request_body = MaintenanceWindowChange,
    responses((status = 200, body = types::MaintenanceWindow), (status = 409, description = "It has ended already")))]
async fn patch(
    State(api): State<Api>,
    Editor(caller): Editor,
    Id(id): Id,
    preconditions: IfMatch,
    body: JsonBody,
) -> Result<Response, Problem> {
    let (seen, change) = body.returned(&returned::MAINTENANCE_WINDOW, id)?;
    let change = change.map(MaintenanceWindowChange::into);
    resource::change::<types::MaintenanceWindow>(&api, caller, id, &preconditions, (seen, change))
        .await
}

/// Ends a maintenance window now. It stays in the list, to explain later why nobody was notified.
#[utoipa::path(delete, path = "/maintenance-windows/{id}", tag = "notification", operation_id = "end_maintenance_window",
    params(("id" = Uuid, Path, description = "The maintenance window"),
        ("If-Match" = Option<String>, Header, description = "The ETag that you read. The answer is 412 if it has changed")),
    responses((status = 204)))]
async fn delete(
    State(api): State<Api>,
    Editor(caller): Editor,
    Id(id): Id,
    preconditions: IfMatch,
) -> Result<StatusCode, Problem> {
    suppressions::end::<types::MaintenanceWindow>(&api, caller, id, &preconditions).await
}

/// Applies maintenance windows that files describe.
pub(super) struct MaintenanceWindows;

impl Applied for MaintenanceWindows {
    async fn put(tx: &mut Tx, _: &Api, caller: Caller, body: JsonBody) -> Result<Put, Problem> {
        let wanted: Value = body.read()?;
        let name = wanted["name"].as_str().unwrap_or_default().trim().to_owned();
        let now = tx.now().await?;
        let (limit, filter) = (limits::PAST_MAINTENANCE_WINDOWS, params![None::<bool>, now]);
        let all = MAINTENANCE_WINDOWS.list(tx, caller.organisation, None, limit, filter).await?;
        let mut present = all.into_iter().filter(|row| row.over_at() > now);
        let present = present.find(|row| row.suppression.text == name);
        let resource = &returned::MAINTENANCE_WINDOW;
        let new =
            || body.copied(resource).map(|draft| draft.map(types::NewMaintenanceWindow::into));
        let present = match present {
            Some(row) => MAINTENANCE_WINDOWS.lock(tx, caller.organisation, row.id()).await?,
            None => None,
        };
        let change = match &present {
            Some(row) => change_of_file(tx, caller.organisation, row, &body).await,
            None => Err(Problem::not_found("maintenance window")),
        };
        resource::put::<types::MaintenanceWindow>((tx, caller), name, present, (new, |_| change))
            .await
    }

    async fn end(tx: &mut Tx, caller: Caller, id: Uuid) -> Result<Option<String>, Problem> {
        let window = MAINTENANCE_WINDOWS.lock(tx, caller.organisation, id).await?;
        let Some(window) = window else { return Ok(None) };
        let name = window.suppression.text.clone();
        let is_over =
            !suppressions::end_row::<types::MaintenanceWindow>(tx, caller, window).await?;
        Ok((!is_over).then_some(name))
    }
}

/// The change that a file asks for. The former name of a renamed monitor still means that monitor,
/// unless another monitor has taken the name.
async fn change_of_file(
    tx: &mut Tx,
    organisation: Uuid,
    row: &StoredSuppression,
    body: &JsonBody,
) -> Result<Draft<Change>, Problem> {
    let (_, draft) = body.returned(&returned::MAINTENANCE_WINDOW, row.id())?;
    let mut draft: Draft<Change> = draft.map(MaintenanceWindowChange::into);
    draft.value.is_from_file = true;
    let Some(wanted) = &mut draft.value.matchers else { return Ok(draft) };
    let present = &row.suppression.matchers.monitors;
    let other = wanted.monitors.iter().take(SUPPRESSION_MONITORS);
    let other: Vec<String> = other.filter(|name| !present.contains(name)).cloned().collect();
    let known = monitors::ids_of(tx, organisation, other.clone()).await?;
    for name in other.iter().filter(|name| !known.contains_key(*name)) {
        let successor = row.name_changes.successor(name);
        if present.iter().any(|one| one == successor) {
            rename_in(&mut wanted.monitors, name, successor);
        }
    }
    Ok(draft)
}
