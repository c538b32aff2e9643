//! Endpoints for uptime corrections, which let editors exclude a period from uptime or record an
//! outage manually.

mod view;

use crate::caller::{Editor, Viewer};
use crate::create::CreateRequest;
use crate::input::{Id, JsonBody, Params};
use crate::page::{Page, PageQuery, Paged};
use crate::resource::{self, CrudResource};
use crate::{Api, Problem};
use axum::{extract::State, response::Response};
use http::StatusCode;
use hyperverge_api_types::{Correction, NewCorrection};
use hyperverge_control_core::ids::CorrectionId;
use hyperverge_control_store::manual_corrections::{self, CORRECTIONS};
use utoipa_axum::{router::OpenApiRouter, routes};

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default().routes(routes!(list, create)).routes(routes!(get, delete))
}

/// Lists uptime corrections, newest first. Use `GET /history` to get the corrections for a single
/// monitor.
#[utoipa::path(get, path = "/corrections", tag = "reports", operation_id = "list_corrections",
    params(PageQuery), responses((status = 200, body = Page<Correction>)))]
async fn list(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Params(query): Params<PageQuery>,
) -> Result<Paged<Correction>, Problem> {
    resource::list(&api, caller, &query, |_| Vec::new()).await
}

/// Creates an uptime correction. History, status pages and reports show the reason for the
/// correction, and retain the measured uptime.
#[utoipa::path(post, path = "/corrections", tag = "reports", operation_id = "create_correction",
    params(("Idempotency-Key" = Option<String>, Header, description = "The same key and body get the same answer for a day")),
    request_body = NewCorrection, responses((status = 201, body = Correction)))]
async fn create(
    State(api): State<Api>,
    Editor(caller): Editor,
    request: CreateRequest,
    body: JsonBody,
) -> Result<Response, Problem> {
    resource::create::<Correction>(&api, caller, request, &body.0, body.parse_draft()?).await
}

/// Returns a correction.
#[utoipa::path(get, path = "/corrections/{id}", tag = "reports", operation_id = "get_correction",
    params(("id" = Uuid, Path, description = "The correction")), responses((status = 200, body = Correction)))]
async fn get(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Id(id): Id<CorrectionId>,
) -> Result<Response, Problem> {
    resource::get::<Correction>(&api, caller, id).await
}

/// Deletes a correction, restoring the measured uptime for its period.
#[utoipa::path(delete, path = "/corrections/{id}", tag = "reports", operation_id = "delete_correction",
    params(("id" = Uuid, Path, description = "The correction")), responses((status = 204)))]
async fn delete(
    State(api): State<Api>,
    Editor(caller): Editor,
    Id(id): Id<CorrectionId>,
) -> Result<StatusCode, Problem> {
    let mut tx = api.shared.store.begin().await?;
    let row = CORRECTIONS.lock(&mut tx, caller.organisation, id).await?;
    let row = row.ok_or_else(|| Problem::not_found(Correction::NAME))?;
    resource::audit_deletion::<Correction>(&mut tx, caller, row).await?;
    manual_corrections::delete(&mut tx, caller.organisation, id).await?;
    tx.commit().await?;
    Correction::after_commit(&api);
    Ok(StatusCode::NO_CONTENT)
}
