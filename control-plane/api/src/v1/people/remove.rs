//! `DELETE /people/{id}`.

use super::{ensure_not_last_owner, load_managed_user};
use crate::caller::Admin;
use crate::input::Id;
use crate::precondition::IfMatch;
use crate::{Api, Problem};
use axum::extract::State;
use http::StatusCode;
use hyperverge_control_core::ids::UserId;
use hyperverge_control_store::{access, audit};

/// Removes a user. All credentials listed by `GET /people/{id}/access` are revoked immediately,
/// because the user may have kept copies.
#[utoipa::path(delete, path = "/people/{id}", tag = "people", operation_id = "remove_person",
    params(("id" = Uuid, Path, description = "The user ID"), IfMatch), responses((status = 204)))]
pub(super) async fn remove(
    State(api): State<Api>,
    Admin(caller): Admin,
    Id(id): Id<UserId>,
    if_match: IfMatch,
) -> Result<StatusCode, Problem> {
    let mut tx = api.shared.store.begin().await?;
    let (_, user) = load_managed_user(&mut tx, &caller, id).await?;
    if_match.require(super::load_revision(&mut tx, &user).await?)?;
    ensure_not_last_owner(&mut tx, &user).await?;
    audit::record_action(&mut tx, &caller, "removed", ("person", id, &user.email)).await?;
    access::remove(&mut tx, &user).await?;
    tx.commit().await?;
    Ok(StatusCode::NO_CONTENT)
}
