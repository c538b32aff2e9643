//! Endpoints for managing customer-facing status pages.

mod applied;
mod body;
mod password;
mod view;

pub(super) use applied::StatusPages;
pub(super) use view::propagate_region_rename;

use crate::caller::{Editor, Viewer};
use crate::create::CreateRequest;
use crate::input::{Id, JsonBody, Params};
use crate::page::{Page, PageQuery, Paged};
use crate::precondition::IfMatch;
use crate::{Api, Problem, resource};
use axum::Json;
use axum::extract::State;
use axum::response::Response;
use body::{CreateStatusPage, StatusPageChange, parse_new_page, parse_page_change};
use http::StatusCode;
use hyperverge_api_types as types;
use hyperverge_control_core::ids::StatusPageId;
use hyperverge_control_core::people::Caller;
use hyperverge_control_core::status_page::StatusPage;
use hyperverge_control_services::status;
use hyperverge_control_store::Tx;
use hyperverge_control_store::status_pages::{self, STATUS_PAGES, StoredPage};
use serde::Serialize;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default()
        .routes(routes!(list, create))
        .routes(routes!(preview))
        .routes(routes!(get, patch, delete))
}

/// Lists status pages, oldest first.
#[utoipa::path(get, path = "/status-pages", tag = "status pages", operation_id = "list_status_pages",
    params(PageQuery), responses((status = 200, body = Page<types::StatusPage>)))]
async fn list(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Params(query): Params<PageQuery>,
) -> Result<Paged<types::StatusPage>, Problem> {
    resource::list(&api, caller, &query, |_| Vec::new()).await
}

/// Creates a status page.
#[utoipa::path(post, path = "/status-pages", tag = "status pages", operation_id = "create_status_page",
    params(("Idempotency-Key" = Option<String>, Header, description = "The same key and body get the same answer for a day")),
    request_body = CreateStatusPage, responses((status = 201, body = types::StatusPage)))]
async fn create(
    State(api): State<Api>,
    Editor(caller): Editor,
    request: CreateRequest,
    body: JsonBody,
) -> Result<Response, Problem> {
    let draft = parse_new_page(&api, &body).await?;
    let response =
        resource::create::<types::StatusPage>(&api, caller, request, &body.0, draft).await?;
    api.shared.status_pages.invalidate();
    Ok(response)
}

/// A rendered preview of a status page.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = StatusPagePreview)]
struct PreviewView {
    /// The page as an HTML document. Links are relative to `/status/`.
    html: String,
}

/// Renders a preview of a status page without saving it.
#[utoipa::path(post, path = "/status-pages/preview", tag = "status pages", operation_id = "preview_status_page",
    request_body = CreateStatusPage, responses((status = 200, body = PreviewView)))]
async fn preview(
    State(api): State<Api>,
    Editor(caller): Editor,
    body: JsonBody,
) -> Result<Json<PreviewView>, Problem> {
    let page: StatusPage = body.parse::<CreateStatusPage>()?.into();
    let problems = page.validate();
    if !problems.is_empty() {
        return Err(Problem::invalid(problems));
    }
    let mut tx = api.shared.store.read().await?;
    let public_url = &api.shared.settings().server.public_url;
    let html = status::preview(&mut tx, caller.organisation, &page, public_url).await?;
    Ok(Json(PreviewView { html }))
}

/// Returns a status page.
#[utoipa::path(get, path = "/status-pages/{id}", tag = "status pages", operation_id = "get_status_page",
    params(("id" = Uuid, Path, description = "The page")),
    responses((status = 200, body = types::StatusPage, headers(("ETag" = String, description = "For If-Match and If-None-Match")))))]
async fn get(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Id(id): Id<StatusPageId>,
) -> Result<Response, Problem> {
    resource::get::<types::StatusPage>(&api, caller, id).await
}

/// Updates a status page. Changes are visible to visitors within 15 seconds. If the page is
/// renamed, its old URL redirects to the new one.
#[utoipa::path(patch, path = "/status-pages/{id}", tag = "status pages", operation_id = "change_status_page",
    params(("id" = Uuid, Path, description = "The page"),
        ("If-Match" = Option<String>, Header, description = "The ETag that you read. The answer is 412 if it has changed")),
    request_body = StatusPageChange, responses((status = 200, body = types::StatusPage)))]
async fn patch(
    State(api): State<Api>,
    Editor(caller): Editor,
    Id(id): Id<StatusPageId>,
    preconditions: IfMatch,
    body: JsonBody,
) -> Result<Response, Problem> {
    let stored_page =
        STATUS_PAGES.get(&mut api.shared.store.read().await?, caller.organisation, id).await?;
    let password = stored_page.ok_or_else(|| Problem::not_found("status page"))?.page.password;
    let change = parse_page_change(&api, &body, id, password.as_ref()).await?;
    let response =
        resource::update::<types::StatusPage>(&api, caller, id, &preconditions, change).await?;
    api.shared.status_pages.invalidate();
    Ok(response)
}

/// Deletes a status page and its posts.
#[utoipa::path(delete, path = "/status-pages/{id}", tag = "status pages", operation_id = "delete_status_page",
    params(("id" = Uuid, Path, description = "The page"),
        ("If-Match" = Option<String>, Header, description = "The ETag that you read. The answer is 412 if it has changed")),
    responses((status = 204)))]
async fn delete(
    State(api): State<Api>,
    Editor(caller): Editor,
    Id(id): Id<StatusPageId>,
    preconditions: IfMatch,
) -> Result<StatusCode, Problem> {
    let mut tx = api.shared.store.begin().await?;
    let row = resource::lock::<types::StatusPage>(&mut tx, caller, id, &preconditions).await?;
    delete_locked_page(&mut tx, caller, row).await?;
    tx.commit().await?;
    api.shared.status_pages.invalidate();
    Ok(StatusCode::NO_CONTENT)
}

async fn delete_locked_page(tx: &mut Tx, caller: Caller, row: StoredPage) -> Result<(), Problem> {
    let id = row.id;
    resource::audit_deletion::<types::StatusPage>(tx, caller, row).await?;
    Ok(status_pages::delete(tx, caller.organisation, id).await?)
}
