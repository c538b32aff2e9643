//! `GET /secrets` and `GET /secrets/{id}`.

use super::{load_secret_view, response_with_etag};
use crate::caller::Viewer;
use crate::input::{Id, Params};
use crate::page::{Page, PageQuery, Paged};
use crate::{Api, Problem};
use axum::extract::State;
use axum::response::Response;
use hyperverge_api_types as types;
use hyperverge_control_core::ids::SecretId;
use hyperverge_control_store::named_secrets::SECRETS;

/// Lists named secrets, oldest first. Secret values are never returned.
#[utoipa::path(get, path = "/secrets", tag = "monitors", operation_id = "list_secrets",
    params(PageQuery), responses((status = 200, body = Page<types::Secret>)))]
pub(super) async fn list(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Params(query): Params<PageQuery>,
) -> Result<Paged<types::Secret>, Problem> {
    let after_id = query.cursor_id()?;
    let limit = query.fetch_limit()?;
    let mut tx = api.shared.store.read().await?;
    let mut secrets = Vec::new();
    for row in SECRETS.list(&mut tx, caller.organisation, after_id, limit, Vec::new()).await? {
        secrets.push(load_secret_view(&mut tx, caller.organisation, row).await?);
    }
    Paged::new(secrets, &query, |secret| secret.id.to_string())
}

/// Returns a named secret's metadata and the resources that use it. The value is never returned.
#[utoipa::path(get, path = "/secrets/{id}", tag = "monitors", operation_id = "get_secret",
    params(("id" = Uuid, Path, description = "The secret")),
    responses((status = 200, body = types::Secret, headers(("ETag" = String, description = "For If-Match and If-None-Match")))))]
pub(super) async fn get(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Id(id): Id<SecretId>,
) -> Result<Response, Problem> {
    let mut tx = api.shared.store.read().await?;
    let row = SECRETS
        .get(&mut tx, caller.organisation, id)
        .await?
        .ok_or_else(|| Problem::not_found("secret"))?;
    Ok(response_with_etag(&load_secret_view(&mut tx, caller.organisation, row).await?))
}
