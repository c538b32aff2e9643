//! `POST /api-tokens/{id}/take-over`.

use crate::caller::Admin;
use crate::input::Id;
use crate::v1::people::VerifiedAdmin;
use crate::{Api, Problem};
use axum::extract::State;
use http::StatusCode;
use hyperverge_control_core::audit::{Diff, Field};
use hyperverge_control_core::ids::ApiTokenId;
use hyperverge_control_core::people::teams::{Grant, token_teams};
use hyperverge_control_store::audit::{self, AuditEvent};
use hyperverge_control_store::{api_tokens, teams, users};

/// Makes you the owner of an API token, so that it keeps working after its previous owner leaves.
/// Its secret and effective role are unchanged, and anyone who has a copy can still use it.
/// If you are signed in as a user, it also survives the revocation of the token that created it.
#[utoipa::path(post, path = "/api-tokens/{id}/take-over", tag = "people", operation_id = "take_over_api_token",
    params(("id" = Uuid, Path, description = "The API token ID")), responses((status = 204)))]
pub(super) async fn take_over(
    State(api): State<Api>,
    Admin(caller): Admin,
    Id(id): Id<ApiTokenId>,
) -> Result<StatusCode, Problem> {
    let organisation = caller.organisation;
    let mut tx = api.shared.store.begin().await?;
    let grantor = VerifiedAdmin::lock(&mut tx, &caller).await?;
    let token = api_tokens::get(&mut tx, organisation, id).await?;
    let token = token.ok_or_else(|| Problem::not_found("API token"))?;

    // Cap the role at the previous owner's, because a demoted owner may still have a copy of the
    // token.
    let previous_owner = users::get(&mut tx, organisation, token.person_id).await?;
    let role = previous_owner.as_ref().map_or(token.role, |owner| owner.role.min(token.role));
    grantor.ensure_can_manage(role)?;
    let owner_teams = teams::for_user(&mut tx, organisation, token.person_id).await?.all();
    let owner =
        previous_owner.as_ref().map(|owner| Grant { role: owner.role, teams: &owner_teams });
    let grant = Grant { role, teams: &token_teams(token.grant(), owner.unwrap_or(token.grant())) };
    api_tokens::transfer(&mut tx, organisation, &token, grantor.user_id, grant).await?;
    // Otherwise, a leaked token could make its descendants independent.
    if caller.token_family.is_some() {
        api_tokens::detach(&mut tx, organisation, id).await?;
    }

    let new_owner = users::get(&mut tx, organisation, grantor.user_id).await?;
    let [old_owner_field, new_owner_field] = [&previous_owner, &new_owner]
        .map(|user| Field::Person(user.as_ref().map(|user| user.email.as_str())));
    let id = id.to_string();
    let changes = Diff::between(&old_owner_field, &new_owner_field);
    let entry =
        AuditEvent { action: "took over", kind: "api-token", id, name: &token.name, changes };
    audit::record(&mut tx, &caller, entry).await?;
    tx.commit().await?;
    Ok(StatusCode::NO_CONTENT)
}
