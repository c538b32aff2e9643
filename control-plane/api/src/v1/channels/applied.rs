//! Applies channels defined in configuration files.

use super::create::insert;
use super::delete::end;
use super::patch::revise;
use crate::input::JsonBody;
use crate::v1::apply::{Applied, Put};
use crate::{Api, Problem, returned};
use hyperverge_control_core::audit::Diff;
use hyperverge_control_core::ids::ChannelId;
use hyperverge_control_core::people::Caller;
use hyperverge_control_store::audit::{self, AuditEvent};
use hyperverge_control_store::{Tx, channels};
use hyperverge_protocol::names::to_slug;
use serde_json::{Value, json};

pub(in crate::v1) struct Channels;

impl Applied for Channels {
    type Id = ChannelId;

    async fn put(
        tx: &mut Tx,
        api: &Api,
        caller: Caller,
        body: JsonBody,
        present: Option<ChannelId>,
    ) -> Result<Put, Problem> {
        let organisation = caller.organisation;
        let mut wanted: Value = body.read()?;
        let name = to_slug(wanted["name"].as_str().unwrap_or_default().to_owned());

        let Some(id) = present else {
            let made = insert(tx, api, organisation, body.copied(&returned::CHANNEL)?).await?;
            let changes = Diff::added(&made.channel);
            let (id, kind) = (made.channel.id, "channel");
            let act = AuditEvent {
                action: "created",
                kind,
                id: id.to_string(),
                name: &name,
                changes: changes.clone(),
            };
            audit::record(tx, &caller, act).await?;
            return Ok(Put { id: Some(id), name, is_new: true, changes: changes.into() });
        };

        // Reset omitted fields to their defaults. `enabled` is deliberately excluded, so that a
        // channel disabled because its receiver is gone stays disabled unless the file enables it.
        for (field, default) in [
            ("default", json!(true)),
            ("templates", json!({})),
            ("remind_every", Value::Null),
            ("time_zone", Value::Null),
        ] {
            if wanted.get(field).is_none_or(Value::is_null) {
                wanted[field] = default;
            }
        }

        let present = super::references::lock(tx, organisation, id, Some(&name)).await?;
        let (_, change) = JsonBody(wanted.to_string().into()).returned(&returned::CHANNEL, id)?;
        let (_, changes) = revise(tx, api, &caller, present, change).await?;
        Ok(Put { id: Some(id.as_uuid()), name, is_new: false, changes })
    }

    async fn end(tx: &mut Tx, caller: Caller, id: ChannelId) -> Result<Option<String>, Problem> {
        let Some(channel) = channels::lock(tx, caller.organisation, id).await? else {
            return Ok(None);
        };
        end(tx, &caller, &channel).await?;
        Ok(Some(channel.name))
    }
}
