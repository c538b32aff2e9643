//! `DELETE /secrets/{id}`.

use super::{lock_secret, require_unused};
use crate::caller::Admin;
use crate::input::Id;
use crate::precondition::IfMatch;
use crate::{Api, Problem};
use axum::extract::State;
use http::StatusCode;
use hyperverge_control_core::ids::SecretId;
use hyperverge_control_core::people::Caller;
use hyperverge_control_store::named_secrets::{self, StoredSecret};
use hyperverge_control_store::{Tx, audit};

/// Deletes a named secret. Fails if any monitor or channel uses the secret.
#[utoipa::path(delete, path = "/secrets/{id}", tag = "monitors", operation_id = "delete_secret",
    params(("id" = Uuid, Path, description = "The secret"),
        ("If-Match" = Option<String>, Header, description = "The ETag that you read. The answer is 412 if it has changed")),
    responses((status = 204), (status = 409, description = "It is in use")))]
pub(super) async fn delete(
    State(api): State<Api>,
    Admin(caller): Admin,
    Id(id): Id<SecretId>,
    preconditions: IfMatch,
) -> Result<StatusCode, Problem> {
    let mut tx = api.shared.store.begin().await?;
    let row = lock_secret(&mut tx, caller.organisation, id).await?;
    preconditions.require(row.revision)?;
    delete_locked_secret(&mut tx, &caller, &row).await?;
    tx.commit().await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Deletes a secret that the caller has already locked.
pub(super) async fn delete_locked_secret(
    tx: &mut Tx,
    caller: &Caller,
    row: &StoredSecret,
) -> Result<(), Problem> {
    require_unused(tx, caller.organisation, row.id, "deleted").await?;
    named_secrets::delete(tx, caller.organisation, row.id).await?;
    Ok(audit::record_action(tx, caller, "deleted", ("secret", row.id, &row.name)).await?)
}
