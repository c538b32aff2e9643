//! `POST /dead-letters/replay`.

use crate::api::caller::Editor;
use crate::api::{Api, Problem, Timestamp, input::JsonBody};
use crate::store::audit::{self, Act};
use crate::store::{channels, deliveries};
use axum::Json;
use axum::extract::State;
use hyperverge_protocol::problem::FieldProblem;
use serde::{Deserialize, Serialize};
use serde_json::json;

/// The dead letters to resend. `{}` means all.
#[derive(Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields, default)]
#[derive(Default)]
pub(super) struct Replay {
    /// Only those of this channel, by name.
    channel: Option<String>,
    /// Only those that became dead letters at this time or later.
    from: Option<Timestamp>,
    /// Only those that became dead letters before this time.
    to: Option<Timestamp>,
}

/// The number of resent notifications.
#[derive(Serialize, utoipa::ToSchema)]
pub(super) struct Replayed {
    replayed: u64,
    /// Disabled channels. Their dead letters were not resent.
    disabled_channels: Vec<String>,
}

/// Resends many dead letters.
#[utoipa::path(post, path = "/dead-letters/replay", tag = "notification", operation_id = "replay_dead_letters",
    request_body = Replay, responses((status = 200, body = Replayed)))]
pub(super) async fn replay_all(
    State(api): State<Api>,
    Editor(caller): Editor,
    body: JsonBody,
) -> Result<Json<Replayed>, Problem> {
    let Replay { channel: name, from, to } = body.read()?;
    let organisation = caller.organisation;
    let mut tx = api.shared.store.begin().await?;
    let now = tx.now().await?;
    let channel = match &name {
        None => None,
        Some(name) => {
            let unknown = || Problem::invalid(vec![FieldProblem::new("channel", "is not known")]);
            let found = channels::by_name(&mut tx, organisation, name.trim()).await?;
            Some(found.ok_or_else(unknown)?.id)
        }
    };
    let dead_at = from.map_or(0, |at| at.0)..to.map_or(i64::MAX, |at| at.0);
    let replayed = deliveries::replay_all(&mut tx, organisation, channel, dead_at, now).await?;
    let known = channels::all(&mut tx, organisation).await?.into_iter();
    let disabled = known
        .filter(|one| one.disabled.is_some() && channel.is_none_or(|channel| channel == one.id));
    let disabled_channels = disabled.map(|channel| channel.name).collect();
    let changes = [("replayed".to_owned(), json!([null, replayed]))].into_iter().collect();
    let (kind, name) = ("dead-letter", name.as_deref().unwrap_or_default());
    let act = Act { action: "resent", kind, id: String::new(), name, changes };
    audit::record(&mut tx, &caller, act).await?;
    tx.commit().await?;
    api.shared.wake.delivery.notify_one();
    Ok(Json(Replayed { replayed, disabled_channels }))
}
