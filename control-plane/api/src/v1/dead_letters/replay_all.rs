//! `POST /dead-letters/replay`.

use super::outcome;
use crate::caller::TeamEditor;
use crate::input::JsonBody;
use crate::limits::MAX_AWAITED_RESENDS;
use crate::{Api, Problem, teams};
use axum::Json;
use axum::extract::State;
use hyperverge_api_types as types;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::audit::{self, AuditEvent, Diff, Field};
use hyperverge_control_store::{channels, deliveries};
use hyperverge_protocol::problem::FieldProblem;

/// Resends failed notifications in bulk. For a team editor, only their teams' channels are included.
/// The response shows the results of the attempts that finish within 5 seconds.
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
    for channel in &selected_channels {
        if !teams::is_authorised(&mut tx, caller, channel).await? {
            continue;
        }
        match channel.disabled_reason {
            Some(_) => disabled_channels.push(channel.name.clone()),
            None => channel_ids.push(channel.id),
        }
    }
    let ids = deliveries::replay_all(&mut tx, organisation, channel_ids, time_range, now).await?;

    let replayed = ids.len() as u64;
    let changes = Diff::added(&Field::Replayed(replayed));
    let name = name.as_deref().map_or("all channels", str::trim);
    let entry =
        AuditEvent { action: "resent", kind: "dead-letter", id: String::new(), name, changes };
    audit::record(&mut tx, &caller, entry).await?;
    tx.commit().await?;

    let awaited_ids = &ids[..ids.len().min(MAX_AWAITED_RESENDS)];
    let resent = outcome::wait_for_attempts(&api, organisation, awaited_ids).await?;
    let delivered =
        resent.iter().filter(|item| item.was_accepted_by(Timestamp::MAX)).count() as u64;
    let failed = resent.iter().filter(|item| item.last_error.is_some()).count() as u64;
    let mut warnings = outcome::list_warnings(&resent, &selected_channels);
    for name in &disabled_channels {
        warnings.push(format!("Skipped the disabled channel {name}. Enable it and try again."));
    }
    Ok(Json(types::ResendResult { replayed, delivered, failed, disabled_channels, warnings }))
}
