//! Endpoints for managing the enrolment tokens that new agents use to register.

mod create;
mod issue;
mod own_agent;

pub use own_agent::issue_local_agent_token;

use crate::from_stored::FromStored;
use crate::page::{ListQuery, Paged};
use crate::resource::{
    Access, Context, Endpoints, Identity, Kind, Listed, Loadable, NoFilter, Resource,
};
use crate::{Api, Problem, Timestamp as ApiTimestamp};
use hyperverge_api_types as types;
use hyperverge_control_core::ids::EnrollmentTokenId;
use hyperverge_control_core::people::Role;
use hyperverge_control_store::tokens::{self, EnrollmentToken};
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

pub(super) const KIND: Kind = Kind {
    audit_kind: "enrollment-token",
    read_role: Role::Admin,
    create_role: Role::Admin,
    ..Kind::new("/enrollment-tokens", "enrolment token", "fleet")
};

pub(super) fn router() -> OpenApiRouter<Api> {
    Endpoints::<types::EnrollmentToken>::new()
        .list("list_enrollment_tokens", "Lists enrolment tokens, newest first.")
        .get("get_enrollment_token", "Returns an enrolment token, without its secret.")
        .delete(
            "delete_enrollment_token",
            "Deletes an enrolment token. Agents that have already used it remain enrolled.",
        )
        .into_router()
        .routes(routes!(create::create))
}

impl Resource for types::EnrollmentToken {
    type Row = EnrollmentToken;

    const KIND: &'static Kind = &KIND;

    fn identity(&self) -> Identity<'_> {
        Identity { id: self.id, name: &self.region, revision: 1 }
    }

    async fn from_rows(_: &mut Context<'_>, rows: Vec<Self::Row>) -> Result<Vec<Self>, Problem> {
        Ok(rows.into_iter().map(Self::from_stored).collect())
    }

    async fn delete(ctx: &mut Context<'_>, row: Self::Row) -> Result<bool, Problem> {
        Ok(tokens::delete(ctx.tx, ctx.organisation, row.id).await?)
    }
}

impl Loadable for types::EnrollmentToken {
    type Id = EnrollmentTokenId;

    async fn load(
        ctx: &mut Context<'_>,
        id: Self::Id,
        _: Access<'_>,
    ) -> Result<Option<Self::Row>, Problem> {
        Ok(tokens::get(ctx.tx, ctx.organisation, id).await?)
    }
}

impl Listed for types::EnrollmentToken {
    type Filter = NoFilter;

    async fn load_page(
        ctx: &mut Context<'_>,
        query: &ListQuery<Self::Filter>,
    ) -> Result<Paged<Self::Row>, Problem> {
        let page = &query.page;
        let before_id = page.cursor_id()?.unwrap_or(EnrollmentTokenId::max());
        let rows =
            tokens::list_page(ctx.tx, ctx.organisation, before_id, page.fetch_limit()?).await?;
        Paged::new(rows, page, |token| token.id.to_string())
    }
}

impl FromStored<EnrollmentToken> for types::EnrollmentToken {
    fn from_stored(token: EnrollmentToken) -> Self {
        Self {
            id: token.id.as_uuid(),
            region: token.region,
            created_at: ApiTimestamp::from(token.created_at),
            created_by: token.created_by.as_uuid(),
            expires_at: ApiTimestamp::from(token.expires_at),
            used_at: token.used_at.map(ApiTimestamp::from),
            used_by: token.used_by,
            uses: token.uses,
            used: token.used,
            ephemeral: token.is_ephemeral,
        }
    }
}
