//! `POST /dead-letters/{id}/replay`.

use super::{authorise, not_found, outcome};
use crate::caller::TeamEditor;
use crate::input::Id;
use crate::{Api, Problem};
use axum::Json;
use axum::extract::State;
use hyperverge_api_types as types;
use hyperverge_control_core::ids::DeliveryId;
use hyperverge_control_store::{audit, deliveries};

/// Resends a failed notification with the same ID and a reset retry count. The notification states
/// how late it is and the current status of the incident. The response shows the result of the first
/// attempt, unless that takes more than 5 seconds.
#[utoipa::path(post, path = "/dead-letters/{id}/replay", tag = "notification", operation_id = "replay_dead_letter",
    params(("id" = Uuid, Path, description = "The failed notification ID")),
    responses((status = 200, body = types::DeadLetter), (status = 409, description = "The channel is disabled")))]
pub(super) async fn replay(
    State(api): State<Api>,
    TeamEditor(caller): TeamEditor,
    Id(id): Id<DeliveryId>,
) -> Result<Json<types::DeadLetter>, Problem> {
    let organisation = caller.organisation;
    let mut tx = api.shared.store.begin().await?;
    let channel = authorise(&mut tx, caller, id).await?;
    if let Some(reason) = &channel.disabled_reason {
        let detail =
            format!("the channel {} is disabled ({reason}); enable it first", channel.name);
        return Err(Problem::conflict(detail));
    }

    let now = tx.now().await?;
    if !deliveries::replay(&mut tx, organisation, id, now).await? {
        return Err(not_found());
    }

    audit::record_action(&mut tx, &caller, "resent", ("dead-letter", id, &channel.name)).await?;
    tx.commit().await?;

    let mut resent = outcome::wait_for_attempts(&api, organisation, &[id]).await?;
    let warnings = outcome::list_warnings(&resent, std::slice::from_ref(&channel));
    let response = super::to_response(resent.pop().ok_or_else(not_found)?, &channel);
    Ok(Json(types::DeadLetter { warnings, ..response }))
}
