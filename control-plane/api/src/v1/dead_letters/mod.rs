//! Endpoints for listing, resending and discarding dead letters (notifications that could not be
//! delivered).

mod delete;
mod discard;
mod list;
mod outcome;
mod replay;
mod replay_all;

use crate::{Api, Problem, Timestamp as ApiTimestamp, teams};
use hyperverge_api_types as types;
use hyperverge_control_core::ids::DeliveryId;
use hyperverge_control_core::people::Caller;
use hyperverge_control_store::channels::{self, Channel};
use hyperverge_control_store::deliveries::{self, Delivery};
use hyperverge_control_store::{StoreError, Tx, audit};
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default()
        .routes(routes!(list::list))
        .routes(routes!(delete::delete))
        .routes(routes!(replay::replay))
        .routes(routes!(replay_all::replay_all))
        .routes(routes!(discard::discard))
}

fn to_response(delivery: Delivery, channel: &Channel) -> types::DeadLetter {
    types::DeadLetter {
        id: delivery.id.as_uuid(),
        incident_id: delivery.notice.incident_id.as_uuid(),
        kind: delivery.notice.kind.into(),
        subject: delivery.notice.subject.name,
        summary: delivery.notice.summary,
        channel_id: delivery.channel_id.as_uuid(),
        channel: channel.name.clone(),
        recipient: delivery.recipient,
        state: delivery.state.to_string(),
        attempts: delivery.attempts,
        last_error: delivery.last_error,
        may_have_arrived: delivery.outcome_unknown,
        created_at: ApiTimestamp::from(delivery.created_at),
        dead_at: delivery.settled_at.map(ApiTimestamp::from),
        replayed_at: delivery.replayed_at.map(ApiTimestamp::from),
        warnings: Vec::new(),
    }
}

/// Loads a dead letter's channel. A deleted channel has no dead letters, because they are discarded
/// with it.
async fn load_channel(tx: &mut Tx, delivery: &Delivery) -> Result<Option<Channel>, StoreError> {
    channels::get(tx, delivery.organisation_id, delivery.channel_id).await
}

/// Returns a dead letter's channel, provided that the caller may act on its notifications.
async fn authorise(tx: &mut Tx, caller: Caller, id: DeliveryId) -> Result<Channel, Problem> {
    let dead_letter =
        deliveries::get_dead_letter(tx, caller.organisation, id).await?.ok_or_else(not_found)?;
    let channel = load_channel(tx, &dead_letter).await?.ok_or_else(not_found)?;
    teams::authorise(tx, caller, &channel).await?;
    Ok(channel)
}

fn not_found() -> Problem {
    Problem::not_found("failed notification")
}

/// Discards a dead letter and records the action in the audit log.
async fn discard_dead_letter(api: &Api, caller: Caller, id: DeliveryId) -> Result<(), Problem> {
    let mut tx = api.shared.store.begin().await?;
    let now = tx.now().await?;
    let channel = authorise(&mut tx, caller, id).await?;
    if !deliveries::discard(&mut tx, caller.organisation, id, now).await? {
        return Err(not_found());
    }
    audit::record_action(&mut tx, &caller, "discarded", ("dead-letter", id, &channel.name)).await?;
    Ok(tx.commit().await?)
}
