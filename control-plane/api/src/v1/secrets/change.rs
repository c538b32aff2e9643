//! `PUT` and `PATCH /secrets/{id}`.

use super::revision::{SecretChange, propagate_changes, update_locked_secret};
use super::{fetch_external_values, lock_secret, response_with_etag};
use crate::caller::Editor;
use crate::input::{Id, JsonBody};
use crate::precondition::IfMatch;
use crate::{Api, Problem, returned};
use axum::extract::State;
use axum::response::Response;
use hyperverge_api_types as types;
use hyperverge_control_core::ids::SecretId;
use hyperverge_control_core::people::Caller;
use serde::de::DeserializeOwned;

/// Replaces a named secret. If both `value` and `source` are omitted, the current value is kept.
#[utoipa::path(put, path = "/secrets/{id}", tag = "monitors", operation_id = "replace_secret",
    params(("id" = Uuid, Path, description = "The secret"),
        ("If-Match" = Option<String>, Header, description = "The ETag that you read. The answer is 412 if it has changed")),
    request_body = types::NewNamedSecret, responses((status = 200, body = types::Secret)))]
pub(super) async fn put(
    State(api): State<Api>,
    Editor(caller): Editor,
    Id(id): Id<SecretId>,
    preconditions: IfMatch,
    body: JsonBody,
) -> Result<Response, Problem> {
    update_secret::<types::NewNamedSecret>(&api, caller, id, &preconditions, &body).await
}

/// Updates a named secret. A new `value` takes effect within seconds for all monitors and channels
/// that use the secret.
#[utoipa::path(patch, path = "/secrets/{id}", tag = "monitors", operation_id = "change_secret",
    params(("id" = Uuid, Path, description = "The secret"),
        ("If-Match" = Option<String>, Header, description = "The ETag that you read. The answer is 412 if it has changed")),
    request_body = SecretChange, responses((status = 200, body = types::Secret)))]
pub(super) async fn patch(
    State(api): State<Api>,
    Editor(caller): Editor,
    Id(id): Id<SecretId>,
    preconditions: IfMatch,
    body: JsonBody,
) -> Result<Response, Problem> {
    update_secret::<SecretChange>(&api, caller, id, &preconditions, &body).await
}

async fn update_secret<T: DeserializeOwned + Into<SecretChange>>(
    api: &Api,
    caller: Caller,
    id: SecretId,
    preconditions: &IfMatch,
    body: &JsonBody,
) -> Result<Response, Problem> {
    let organisation = caller.organisation;
    let (body_revision, change) = body
        .parse_update::<T>(&returned::SECRET, id)
        .map(|(revision, draft)| (revision, draft.map(T::into)))?;
    let sources = change.value.source.iter().flatten().cloned().collect();
    let values = fetch_external_values(api, caller, sources).await;

    let (_bulk_permit, mut tx) = api.bulk_writes.begin(&api.shared.store).await?;
    let old_row = lock_secret(&mut tx, organisation, id).await?;
    preconditions.require(old_row.revision)?;
    body_revision.require(old_row.revision)?;
    let (secret, changes) =
        update_locked_secret(&mut tx, api, caller, old_row, change, &values).await?;
    propagate_changes(&mut tx, api, organisation, id, &changes).await?;
    tx.commit().await?;

    api.shared.wake_signals.planner.notify_one();
    api.shared.wake_signals.delivery.notify_one();
    Ok(response_with_etag(&secret))
}
