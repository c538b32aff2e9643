//! `DELETE /channels/{id}`.

use super::{lock_channel, references};
use crate::caller::Editor;
use crate::input::Id;
use crate::precondition::IfMatch;
use crate::{Api, Problem};
use axum::extract::State;
use http::StatusCode;
use hyperverge_control_core::ids::ChannelId;
use hyperverge_control_core::people::Caller;
use hyperverge_control_services::evaluation::resolve_deleted_channel;
use hyperverge_control_store::channels::{self, Channel};
use hyperverge_control_store::named_secrets::uses;
use hyperverge_control_store::{Tx, audit, deliveries};

/// Deletes a channel, along with its pending notifications and dead letters. Fails if a monitor,
/// route or SLO references the channel.
#[utoipa::path(delete, path = "/channels/{id}", tag = "notification", operation_id = "delete_channel",
    params(("id" = Uuid, Path, description = "The channel"),
        ("If-Match" = Option<String>, Header, description = "The ETag that you read. The answer is 412 if it has changed")),
    responses((status = 204)))]
pub(super) async fn delete(
    State(api): State<Api>,
    Editor(caller): Editor,
    Id(id): Id<ChannelId>,
    preconditions: IfMatch,
) -> Result<StatusCode, Problem> {
    let organisation = caller.organisation;
    let mut tx = api.shared.store.begin().await?;
    let channel = lock_channel(&mut tx, organisation, id).await?;
    preconditions.require(channel.revision)?;
    delete_locked_channel(&mut tx, &caller, &channel).await?;
    tx.commit().await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Deletes a channel that the caller has already locked.
pub(super) async fn delete_locked_channel(
    tx: &mut Tx,
    caller: &Caller,
    channel: &Channel,
) -> Result<(), Problem> {
    let organisation = caller.organisation;
    let id = channel.id;
    references::ensure_unreferenced(tx, channel).await?;
    let now = tx.now().await?;
    resolve_deleted_channel(tx, channel, now).await?;
    deliveries::discard_for_channel(tx, organisation, id, now).await?;
    uses::replace(tx, organisation, id, &[]).await?;
    channels::delete(tx, organisation, id).await?;
    audit::record_action(tx, caller, "deleted", ("channel", id, &channel.name)).await?;
    Ok(())
}
