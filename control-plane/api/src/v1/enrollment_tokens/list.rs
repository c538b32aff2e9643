//! `GET /enrollment-tokens`.

use crate::caller::Admin;
use crate::from_stored::FromStored;
use crate::input::Params;
use crate::page::{Page, PageQuery, Paged};
use crate::{Api, Problem, Timestamp as ApiTimestamp};
use axum::extract::State;
use hyperverge_api_types as types;
use hyperverge_control_core::ids::EnrollmentTokenId;
use hyperverge_control_store::tokens::{self, EnrollmentToken};

/// Lists enrolment tokens, newest first.
#[utoipa::path(get, path = "/enrollment-tokens", tag = "fleet", operation_id = "list_enrollment_tokens",
    params(PageQuery), responses((status = 200, body = Page<types::EnrollmentToken>)))]
pub(super) async fn list(
    State(api): State<Api>,
    Admin(caller): Admin,
    Params(query): Params<PageQuery>,
) -> Result<Paged<types::EnrollmentToken>, Problem> {
    let before_id = query.cursor_id()?.unwrap_or(EnrollmentTokenId::max());
    let mut tx = api.shared.store.read().await?;
    let rows =
        tokens::list_page(&mut tx, caller.organisation, before_id, query.fetch_limit()?).await?;
    Ok(Paged::new(rows, &query, |token| token.id.to_string())?
        .map(types::EnrollmentToken::from_stored))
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
