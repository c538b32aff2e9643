//! `DELETE /enrollment-tokens/{id}`.

use crate::caller::Admin;
use crate::input::Id;
use crate::{Api, Problem};
use axum::extract::State;
use http::StatusCode;
use hyperverge_control_core::ids::EnrollmentTokenId;
use hyperverge_control_store::{audit, tokens};

/// Deletes an enrolment token. Agents that have already used it remain enrolled.
#[utoipa::path(delete, path = "/enrollment-tokens/{id}", tag = "fleet", operation_id = "delete_enrollment_token",
    params(("id" = Uuid, Path, description = "The token")), responses((status = 204)))]
pub(super) async fn delete(
    State(api): State<Api>,
    Admin(caller): Admin,
    Id(id): Id<EnrollmentTokenId>,
) -> Result<StatusCode, Problem> {
    let mut tx = api.shared.store.begin().await?;
    if !tokens::delete(&mut tx, caller.organisation, id).await? {
        return Err(Problem::not_found("enrolment token"));
    }
    audit::record_action(&mut tx, &caller, "deleted", ("enrollment-token", id, "")).await?;
    tx.commit().await?;
    Ok(StatusCode::NO_CONTENT)
}
