//! `PATCH /channels/{id}`.

use super::{map_name_conflict, references, validate_name, validate_time_settings};
use crate::caller::Editor;
use crate::from_stored::FromStored;
use crate::input::{Id, JsonBody, null_as_default};
use crate::precondition::IfMatch;
use crate::resource::Context;
use crate::{Api, Problem, returned};
use axum::Json;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use http::header::ETAG;
use hyperverge_api_types as types;
use hyperverge_api_types::inputs;
use hyperverge_control_base::keys::Keys;
use hyperverge_control_core::audit::Diff;
use hyperverge_control_core::ids::ChannelId;
use hyperverge_control_core::notification::{ChannelConfig, Templates, restore_channel_secrets};
use hyperverge_control_core::people::Caller;
use hyperverge_control_store::audit::{self, AuditEvent, Changes};
use hyperverge_control_store::channel_secrets::decrypt_config;
use hyperverge_control_store::channels::{self, Channel, MANUALLY_DISABLED_REASON};
use hyperverge_control_store::{Tx, alerts};
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::json::{Draft, merge_problems};
use hyperverge_protocol::names::slugs;
use hyperverge_protocol::problem::FieldProblem;
use serde::Deserialize;
use serde_json::Value;

/// The channel fields to update. Omitted fields are left unchanged.
#[derive(Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct ChannelChange {
    /// The new name. Monitors, routes and SLOs that reference the channel are updated
    /// automatically.
    #[schema(value_type = Option<inputs::Slug>)]
    #[serde(default, deserialize_with = "slugs")]
    name: Option<String>,
    /// The channel kind. Optional, and cannot be changed.
    kind: Option<String>,
    /// The complete configuration for this channel kind. Pass `__redacted__` to keep an existing
    /// secret, provided that the host is unchanged. A webhook's signing secret is not affected.
    #[schema(value_type = Option<inputs::ChannelConfig>)]
    config: Option<Value>,
    /// Custom title and text templates. Pass `{}` to restore the defaults.
    #[schema(value_type = Option<inputs::Templates>)]
    templates: Option<Templates>,
    /// Interval between reminders for an unacknowledged outage, from 1m to 7d. Null disables
    /// reminders.
    #[schema(value_type = Option<Span>)]
    #[serde(default, deserialize_with = "null_as_default")]
    remind_every: Option<Option<Span>>,
    /// The time zone used for timestamps in notifications. Null means UTC.
    #[schema(value_type = Option<String>, example = "Europe/Berlin")]
    #[serde(default, deserialize_with = "null_as_default")]
    time_zone: Option<Option<String>>,
    default: Option<bool>,
    /// Whether the channel is enabled. Passing `true` also re-enables a channel that was disabled
    /// because its receiver returned HTTP 410.
    enabled: Option<bool>,
}

/// Updates a channel.
#[utoipa::path(patch, path = "/channels/{id}", tag = "notification", operation_id = "change_channel",
    params(("id" = Uuid, Path, description = "The channel"),
        ("If-Match" = Option<String>, Header, description = "The ETag that you read. The answer is 412 if it has changed")),
    request_body = ChannelChange, responses((status = 200, body = types::Channel)))]
pub(super) async fn patch(
    State(api): State<Api>,
    Editor(caller): Editor,
    Id(id): Id<ChannelId>,
    preconditions: IfMatch,
    body: JsonBody,
) -> Result<Response, Problem> {
    let (body_revision, change) = body.parse_update::<ChannelChange>(&returned::CHANNEL, id)?;
    let mut tx = api.shared.store.begin().await?;
    let name = change.value.name.as_deref();
    let existing_channel =
        references::lock_for_update(&mut tx, caller.organisation, id, name).await?;
    preconditions.require(existing_channel.revision)?;
    body_revision.require(existing_channel.revision)?;

    let (channel, changes) =
        update_locked_channel(&mut tx, &api, &caller, existing_channel, change).await?;
    let view = super::build_responses(&mut tx, caller.organisation, vec![channel]).await?.remove(0);
    if !changes.is_empty() {
        tx.commit().await?;
        api.shared.wake_signals.delivery.notify_one();
        if changes.contains_key("name") {
            api.shared.wake_signals.planner.notify_one();
        }
    }
    Ok(([(ETAG, super::channel_etag(&view))], Json(view)).into_response())
}

/// Updates a channel that the caller has already locked. Returns the updated channel and the
/// changed fields.
pub(super) async fn update_locked_channel(
    tx: &mut Tx,
    api: &Api,
    caller: &Caller,
    existing_channel: Channel,
    change: Draft<ChannelChange>,
) -> Result<(Channel, Changes), Problem> {
    let mut channel = apply_change(tx, &api.shared.keys, existing_channel.clone(), change).await?;
    if channel == existing_channel {
        return Ok((channel, Changes::new()));
    }

    channel.revision += 1;
    channels::update(tx, &channel, existing_channel.revision).await.map_err(map_name_conflict)?;
    alerts::record_channel_edit(tx, &api.shared.keys, &existing_channel, &channel).await?;
    if channel.name != existing_channel.name {
        let now = tx.now().await?;
        let mut ctx = Context { tx, caller: *caller, now };
        references::propagate_rename(&mut ctx, &api.shared.keys, &existing_channel.name, &channel)
            .await?;
    }

    let old_channel = types::Channel::from_stored(existing_channel);
    let mut changes = Diff::between(&old_channel, &types::Channel::from_stored(channel.clone()));
    if changes.is_empty() {
        // Only a secret changed. The diff is empty because secrets appear as `__redacted__` on both
        // sides.
        changes.add_secret_change("config");
    }

    let id = channel.id.to_string();
    let name = channel.name.as_str();
    let entry =
        AuditEvent { action: "changed", kind: "channel", id, name, changes: changes.clone() };
    audit::record(tx, caller, entry).await?;
    Ok((channel, changes.into()))
}

async fn apply_change(
    tx: &mut Tx,
    keys: &Keys,
    mut channel: Channel,
    change: Draft<ChannelChange>,
) -> Result<Channel, Problem> {
    let Draft { value: change, problems: parse_errors } = change;
    let mut problems = Vec::new();
    if change.kind.is_some_and(|kind| kind.parse() != Ok(channel.kind())) {
        problems.push(FieldProblem::new("kind", "cannot change; create another channel"));
    }
    if let Some(name) = change.name {
        problems.extend(validate_name(&name));
        channel.name = name;
    }

    if let Some(config) = change.config {
        // Ignore decryption errors, so that an unreadable configuration can still be replaced.
        let stored_config = decrypt_config(keys, &channel).ok();
        let config = ChannelConfig::parse(channel.kind(), config).and_then(|config| {
            restore_channel_secrets(config, stored_config.as_ref()).map_err(|error| vec![error])
        });
        match config {
            // Don't re-encrypt an unchanged configuration, because the new ciphertext would look
            // like a change.
            Ok(config) if stored_config.as_ref() == Some(&config) => {}
            Ok(config) => {
                (channel.config, channel.sealed_config) = super::secrets::encrypt_config(
                    tx,
                    keys,
                    channel.organisation_id,
                    channel.id,
                    &config,
                    stored_config.as_ref(),
                )
                .await?;
            }
            Err(errors) => problems.extend(errors),
        }
    }

    if let Some(templates) = change.templates {
        problems.extend(templates.validate());
        channel.templates = templates;
    }
    channel.remind_every = change.remind_every.unwrap_or(channel.remind_every);
    channel.time_zone = change.time_zone.unwrap_or(channel.time_zone);
    problems.extend(validate_time_settings(channel.remind_every, channel.time_zone.as_deref()));

    let problems = merge_problems(parse_errors, problems);
    if !problems.is_empty() {
        return Err(Problem::invalid(problems));
    }

    channel.is_default = change.default.unwrap_or(channel.is_default);
    match change.enabled {
        Some(true) => channel.disabled_reason = None,
        Some(false) if channel.disabled_reason.is_none() => {
            channel.disabled_reason = Some(MANUALLY_DISABLED_REASON.to_owned());
        }
        Some(false) | None => {}
    }
    Ok(channel)
}
