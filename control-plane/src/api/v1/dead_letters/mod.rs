//! Dead letters: notifications that could not be delivered. People resend or discard them.

mod delete;
mod discard;
mod list;
mod replay;
mod replay_all;

use crate::api::{Api, Problem, Timestamp};
use crate::store::channels::{self, Channel};
use crate::store::deliveries::{self, Delivery};
use crate::store::{StoreError, Tx, audit};
use hyperverge_control_core::notification::NoticeKind;
use hyperverge_control_core::people::Caller;
use serde::Serialize;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;
use uuid::Uuid;

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default()
        .routes(routes!(list::list))
        .routes(routes!(delete::delete))
        .routes(routes!(replay::replay))
        .routes(routes!(replay_all::replay_all))
        .routes(routes!(discard::discard))
}

/// A notification that could not be delivered.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = DeadLetter)]
struct DeadLetterView {
    id: Uuid,
    incident_id: Uuid,
    /// `opened`, `widened` or `resolved`.
    #[schema(value_type = String, example = "opened")]
    kind: NoticeKind,
    /// What the incident is about.
    subject: String,
    summary: String,
    channel_id: Uuid,
    channel: String,
    /// The address of the recipient. Empty for channels with a single recipient.
    recipient: String,
    /// `dead`, or `pending` after you resent it.
    state: String,
    /// The number of attempts since it was created or resent.
    attempts: u32,
    last_error: Option<String>,
    /// Whether an attempt was sent and not answered, so that it may have arrived.
    may_have_arrived: bool,
    created_at: Timestamp,
    /// When it became a dead letter.
    dead_at: Option<Timestamp>,
    /// When it was last resent.
    replayed_at: Option<Timestamp>,
}

impl DeadLetterView {
    fn new(delivery: Delivery, channel: &Channel) -> Self {
        Self {
            id: delivery.id,
            incident_id: delivery.notice.incident_id,
            kind: delivery.notice.kind,
            subject: delivery.notice.subject.name,
            summary: delivery.notice.summary,
            channel_id: delivery.channel_id,
            channel: channel.name.clone(),
            recipient: delivery.recipient,
            state: delivery.state.to_string(),
            attempts: delivery.attempts,
            last_error: delivery.last_error,
            may_have_arrived: delivery.outcome_unknown,
            created_at: Timestamp(delivery.created_at),
            dead_at: delivery.settled_at.map(Timestamp),
            replayed_at: delivery.replayed_at.map(Timestamp),
        }
    }
}

/// The channel of a dead letter. Deleting a channel discards its dead letters.
async fn channel_of(tx: &mut Tx, delivery: &Delivery) -> Result<Option<Channel>, StoreError> {
    channels::get(tx, delivery.organisation_id, delivery.channel_id).await
}

fn not_found() -> Problem {
    Problem::not_found("dead letter")
}

/// Discards a dead letter.
async fn end(api: &Api, caller: Caller, id: Uuid) -> Result<(), Problem> {
    let mut tx = api.shared.store.begin().await?;
    let now = tx.now().await?;
    if !deliveries::discard(&mut tx, caller.organisation, id, now).await? {
        return Err(not_found());
    }
    audit::note(&mut tx, &caller, "discarded", ("dead-letter", id, "")).await?;
    Ok(tx.commit().await?)
}
