//! Endpoints for API tokens, which authenticate CI pipelines, scripts and the CLI.

mod create;
mod take_over;

use crate::caller::Admin;
use crate::input::Id;
use crate::{Api, Problem, Timestamp as ApiTimestamp};
use axum::Json;
use axum::extract::State;
use http::StatusCode;
use hyperverge_api_types as types;
use hyperverge_control_core::ids::{ApiTokenId, OrganisationId, UserId};
use hyperverge_control_store::api_tokens::{self, ApiToken};
use hyperverge_control_store::{Tx, audit, users};
use std::collections::BTreeMap;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default()
        .routes(routes!(list, create::create))
        .routes(routes!(revoke))
        .routes(routes!(take_over::take_over))
}

/// Lists API tokens that have not been revoked, most recent first.
#[utoipa::path(get, path = "/api-tokens", tag = "people", operation_id = "list_api_tokens",
    responses((status = 200, body = types::ApiTokens)))]
async fn list(
    State(api): State<Api>,
    Admin(caller): Admin,
) -> Result<Json<types::ApiTokens>, Problem> {
    let mut tx = api.shared.store.read().await?;
    let tokens = api_tokens::list(&mut tx, caller.organisation).await?;
    Ok(Json(types::ApiTokens { items: to_responses(&mut tx, caller.organisation, tokens).await? }))
}

/// Converts stored tokens to responses, looking up the email addresses of their creators and
/// owners.
pub(super) async fn to_responses(
    tx: &mut Tx,
    organisation: OrganisationId,
    tokens: Vec<ApiToken>,
) -> Result<Vec<types::ApiToken>, Problem> {
    let user_ids = tokens.iter().flat_map(|token| [token.created_by, token.person_id]).collect();
    let emails: BTreeMap<UserId, String> =
        users::display_names(tx, organisation, user_ids).await?.into_iter().collect();

    let to_response = |token: ApiToken| types::ApiToken {
        id: token.id.as_uuid(),
        role: token.effective_role().unwrap_or(token.role).into(),
        created_at: ApiTimestamp::from(token.created_at),
        created_by: emails.get(&token.created_by).cloned(),
        person: emails.get(&token.person_id).cloned(),
        paused: token.person_role.is_none(),
        expires_at: token.expires_at.map(ApiTimestamp::from),
        used_at: token.used_at.map(ApiTimestamp::from),
        name: token.name,
        prefix: token.prefix,
    };
    Ok(tokens.into_iter().map(to_response).collect())
}

/// Revokes an API token with immediate effect.
#[utoipa::path(delete, path = "/api-tokens/{id}", tag = "people", operation_id = "revoke_api_token",
    params(("id" = Uuid, Path, description = "The token")), responses((status = 204)))]
async fn revoke(
    State(api): State<Api>,
    Admin(caller): Admin,
    Id(id): Id<ApiTokenId>,
) -> Result<StatusCode, Problem> {
    let mut tx = api.shared.store.begin().await?;
    let now = tx.now().await?;
    let name = api_tokens::revoke(&mut tx, caller.organisation, id, now).await?;
    let name = name.ok_or_else(|| Problem::not_found("API token"))?;
    audit::record_action(&mut tx, &caller, "revoked", ("api-token", id, &name)).await?;
    tx.commit().await?;
    Ok(StatusCode::NO_CONTENT)
}
