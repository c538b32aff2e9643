//! Endpoints for API tokens, which authenticate CI pipelines, scripts and the CLI.

mod create;
mod take_over;

use crate::caller::Admin;
use crate::page::{Page, PageQuery, Paged};
use crate::resource::{Access, Context, Endpoints, Identity, Kind, Loadable, Resource};
use crate::{Api, Problem, Timestamp as ApiTimestamp};
use axum::extract::State;
use axum::response::Response;
use http::Uri;
use hyperverge_api_types as types;
use hyperverge_control_core::ids::{ActorId, ApiTokenId, OrganisationId};
use hyperverge_control_core::people::Role;
use hyperverge_control_store::api_tokens::{self, ApiToken};
use hyperverge_control_store::{Tx, access, users};
use std::collections::BTreeMap;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

pub(super) const KIND: Kind = Kind {
    audit_kind: "api-token",
    delete_action: "revoked",
    read_role: Role::Admin,
    create_role: Role::Admin,
    ..Kind::new("/api-tokens", "API token", "people")
};

pub(super) fn router() -> OpenApiRouter<Api> {
    Endpoints::<types::ApiToken>::new()
        .get("get_api_token", "Returns an API token, without its secret.")
        .delete("revoke_api_token", "Revokes an API token with immediate effect, along with the API tokens, invitations and \
             enrolment tokens that were created with it.")
        .into_router()
        .routes(routes!(list, create::create))
        .routes(routes!(take_over::take_over))
}

impl Resource for types::ApiToken {
    type Row = ApiToken;

    const KIND: &'static Kind = &KIND;

    fn identity(&self) -> Identity<'_> {
        Identity { id: self.id, name: &self.name, revision: 1 }
    }

    async fn from_rows(ctx: &mut Context<'_>, rows: Vec<Self::Row>) -> Result<Vec<Self>, Problem> {
        to_responses(ctx.tx, ctx.organisation, rows).await
    }

    async fn delete(ctx: &mut Context<'_>, row: Self::Row) -> Result<bool, Problem> {
        Ok(access::revoke_api_token(ctx.tx, &(&ctx.caller).into(), ctx.organisation, row.id)
            .await?)
    }
}

impl Loadable for types::ApiToken {
    type Id = ApiTokenId;

    async fn load(
        ctx: &mut Context<'_>,
        id: Self::Id,
        _: Access<'_>,
    ) -> Result<Option<Self::Row>, Problem> {
        Ok(api_tokens::get(ctx.tx, ctx.organisation, id).await?)
    }
}

/// Lists API tokens that have not been revoked, most recent first. Without a `cursor` or a `limit`
/// below 200, the response contains all of them.
#[utoipa::path(get, path = "/api-tokens", tag = "people", operation_id = "list_api_tokens",
    params(PageQuery), responses((status = 200, body = types::ApiTokens)))]
async fn list(State(api): State<Api>, Admin(caller): Admin, uri: Uri) -> Result<Response, Problem> {
    let query = PageQuery::optional(&uri)?;
    let before_id = query.cursor_id()?.unwrap_or(ApiTokenId::max());
    let mut tx = api.shared.store.read().await?;
    let mut tokens = api_tokens::list(&mut tx, caller.organisation).await?;
    tokens.retain(|token| token.id < before_id);

    let tokens = to_responses(&mut tx, caller.organisation, tokens).await?;
    let page = Paged::if_requested(tokens, &query, |token| token.id.to_string())?;
    Ok(page
        .into_response_with(|Page { items, next_cursor }| types::ApiTokens { items, next_cursor }))
}

/// Converts stored tokens to responses, looking up the email addresses of their creators and
/// owners.
pub(super) async fn to_responses(
    tx: &mut Tx,
    organisation: OrganisationId,
    tokens: Vec<ApiToken>,
) -> Result<Vec<types::ApiToken>, Problem> {
    let user_ids =
        tokens.iter().flat_map(|token| [token.created_by, token.person_id.into()]).collect();
    let emails: BTreeMap<ActorId, String> =
        users::display_names(tx, organisation, user_ids).await?.into_iter().collect();

    let to_response = |token: ApiToken| types::ApiToken {
        id: token.id.as_uuid(),
        role: token.effective_role().unwrap_or(token.role).into(),
        teams: match token.person_role {
            Some(_) => token.effective_teams(),
            None => token.teams,
        },
        created_at: ApiTimestamp::from(token.created_at),
        created_by: emails.get(&token.created_by).cloned(),
        person: emails.get(&token.person_id.into()).cloned(),
        paused: token.person_role.is_none(),
        expires_at: token.expires_at.map(ApiTimestamp::from),
        used_at: token.used_at.map(ApiTimestamp::from),
        name: token.name,
        prefix: token.prefix,
    };
    Ok(tokens.into_iter().map(to_response).collect())
}
