//! Applies channels defined in configuration files.

use super::create::insert;
use super::delete::delete_locked_channel;
use super::patch::update_locked_channel;
use crate::input::JsonBody;
use crate::v1::apply::{ManagedResource, UpsertOutcome};
use crate::{Api, Problem, returned};
use hyperverge_control_core::audit::Diff;
use hyperverge_control_core::ids::ChannelId;
use hyperverge_control_core::people::Caller;
use hyperverge_control_store::audit::{self, AuditEvent};
use hyperverge_control_store::{Tx, channels};
use hyperverge_protocol::names::to_slug;
use serde_json::{Value, json};

pub(in crate::v1) struct Channels;

impl ManagedResource for Channels {
    type Id = ChannelId;

    async fn upsert(
        tx: &mut Tx,
        api: &Api,
        caller: Caller,
        body: JsonBody,
        existing_id: Option<ChannelId>,
    ) -> Result<UpsertOutcome, Problem> {
        let organisation = caller.organisation;
        let mut desired_channel: Value = body.parse()?;
        let name = to_slug(desired_channel["name"].as_str().unwrap_or_default().to_owned());

        let Some(id) = existing_id else {
            let created_channel =
                insert(tx, api, organisation, body.parse_create(&returned::CHANNEL)?).await?;
            let changes = Diff::added(&created_channel.channel);
            let id = created_channel.channel.id;
            let kind = "channel";
            let entry = AuditEvent {
                action: "created",
                kind,
                id: id.to_string(),
                name: &name,
                changes: changes.clone(),
            };
            audit::record(tx, &caller, entry).await?;
            return Ok(UpsertOutcome { id: Some(id), name, is_new: true, changes: changes.into() });
        };

        // Reset omitted fields to their defaults. `enabled` is deliberately excluded, so that a
        // channel disabled because its receiver is gone stays disabled unless the file enables it.
        for (field, default) in [
            ("default", json!(true)),
            ("templates", json!({})),
            ("remind_every", Value::Null),
            ("time_zone", Value::Null),
        ] {
            if desired_channel.get(field).is_none_or(Value::is_null) {
                desired_channel[field] = default;
            }
        }

        let existing_channel =
            super::references::lock_for_update(tx, organisation, id, Some(&name)).await?;
        let (_, change) =
            JsonBody(desired_channel.to_string().into()).parse_update(&returned::CHANNEL, id)?;
        let (_, changes) =
            update_locked_channel(tx, api, &caller, existing_channel, change).await?;
        Ok(UpsertOutcome { id: Some(id.as_uuid()), name, is_new: false, changes })
    }

    async fn delete(tx: &mut Tx, caller: Caller, id: ChannelId) -> Result<Option<String>, Problem> {
        let Some(channel) = channels::lock(tx, caller.organisation, id).await? else {
            return Ok(None);
        };
        delete_locked_channel(tx, &caller, &channel).await?;
        Ok(Some(channel.name))
    }
}
