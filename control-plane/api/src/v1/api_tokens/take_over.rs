//! `POST /api-tokens/{id}/take-over`.

use crate::caller::Admin;
use crate::input::Id;
use crate::v1::people::Grantor;
use crate::{Api, Problem};
use axum::extract::State;
use http::StatusCode;
use hyperverge_control_core::audit::{Diff, Field};
use hyperverge_control_core::ids::ApiTokenId;
use hyperverge_control_store::audit::{self, AuditEvent};
use hyperverge_control_store::{api_tokens, users};

/// Transfers an API token to you, so that it keeps working after its owner leaves. Its secret and
/// effective role are unchanged, and anyone who has a copy can still use it.
#[utoipa::path(post, path = "/api-tokens/{id}/take-over", tag = "people", operation_id = "take_over_api_token",
    params(("id" = Uuid, Path, description = "The token")), responses((status = 204)))]
pub(super) async fn take_over(
    State(api): State<Api>,
    Admin(caller): Admin,
    Id(id): Id<ApiTokenId>,
) -> Result<StatusCode, Problem> {
    let organisation = caller.organisation;
    let mut tx = api.shared.store.begin().await?;
    let grantor = Grantor::lock(&mut tx, &caller).await?;
    let token = api_tokens::get(&mut tx, organisation, id).await?;
    let token = token.ok_or_else(|| Problem::not_found("API token"))?;

    // Cap the role at the previous owner's, because a demoted owner may still have a copy of the
    // token.
    let before = users::get(&mut tx, organisation, token.person_id).await?;
    let role = before.as_ref().map_or(token.role, |person| person.role.min(token.role));
    grantor.require_to_govern(role)?;
    api_tokens::transfer(&mut tx, organisation, &token, grantor.person, role).await?;

    let after = users::get(&mut tx, organisation, grantor.person).await?;
    let [before, after] =
        [&before, &after].map(|user| Field::Person(user.as_ref().map(|user| user.email.as_str())));
    let (id, changes) = (id.to_string(), Diff::between(&before, &after));
    let act = AuditEvent { action: "took over", kind: "api-token", id, name: &token.name, changes };
    audit::record(&mut tx, &caller, act).await?;
    tx.commit().await?;
    Ok(StatusCode::NO_CONTENT)
}
