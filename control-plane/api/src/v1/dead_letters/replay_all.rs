//! `POST /dead-letters/replay`.

use crate::caller::TeamEditor;
use crate::input::JsonBody;
use crate::{Api, Problem, teams};
use axum::Json;
use axum::extract::State;
use hyperverge_api_types as types;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::audit::{self, AuditEvent, Diff, Field};
use hyperverge_control_store::{channels, deliveries};
use hyperverge_protocol::problem::FieldProblem;

/// Resends failed notifications in bulk. For a team editor, only their teams' channels are included.
#[utoipa::path(post, path = "/dead-letters/replay", tag = "notification", operation_id = "replay_dead_letters",
    request_body = types::ResendRequest, responses((status = 200, body = types::ResendResult)))]
pub(super) async fn replay_all(
    State(api): State<Api>,
    TeamEditor(caller): TeamEditor,
    body: JsonBody,
) -> Result<Json<types::ResendResult>, Problem> {
    let types::ResendRequest { channel: name, from, to } = body.parse()?;
    let organisation = caller.organisation;
    let mut tx = api.shared.store.begin().await?;
    let now = tx.now().await?;
    let selected_channels = match &name {
        None => channels::list_all(&mut tx, organisation).await?,
        Some(name) => {
            let unknown_channel = || {
                Problem::invalid(vec![FieldProblem::new(
                    "channel",
                    "refers to a channel that does not exist",
                )])
            };
            let channel = channels::find_by_name(&mut tx, organisation, name.trim()).await?;
            let channel = channel.ok_or_else(unknown_channel)?;
            teams::authorise(&mut tx, caller, &channel).await?;
            vec![channel]
        }
    };

    let time_range = from.map_or(Timestamp::UNIX_EPOCH, Timestamp::from)
        ..to.map_or(Timestamp::MAX, Timestamp::from);
    let mut channel_ids = Vec::new();
    let mut disabled_channels = Vec::new();
    for channel in selected_channels {
        if !teams::is_authorised(&mut tx, caller, &channel).await? {
            continue;
        }
        match channel.disabled_reason {
            Some(_) => disabled_channels.push(channel.name),
            None => channel_ids.push(channel.id),
        }
    }
    let replayed_count =
        deliveries::replay_all(&mut tx, organisation, channel_ids, time_range, now).await?;

    let changes = Diff::added(&Field::Replayed(replayed_count));
    let kind = "dead-letter";
    let name = name.as_deref().map_or("all channels", str::trim);
    let entry = AuditEvent { action: "resent", kind, id: String::new(), name, changes };
    audit::record(&mut tx, &caller, entry).await?;
    tx.commit().await?;
    api.shared.wake_signals.delivery.notify_one();
    Ok(Json(types::ResendResult { replayed: replayed_count, disabled_channels }))
}
