//! Channels: where an organisation's notifications go.

use super::{Row, StoreError, Tx};
use crate::{from_row, params};
use hyperverge_control_core::ids::{ChannelId, OrganisationId};
use hyperverge_control_core::notification::limits::ROUTE_CHANNELS;
use hyperverge_control_core::notification::{ChannelConfig, ChannelKind, Templates};
use hyperverge_control_core::paging::{ChannelTarget, RecipientResolver};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_protocol::duration::Span;

/// A stored channel.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Channel {
    pub organisation_id: OrganisationId,
    pub id: ChannelId,
    pub name: String,
    /// The configuration with a marker in place of each secret.
    pub config: ChannelConfig,
    /// The complete configuration, encrypted; `None` if it has no secrets.
    pub sealed_config: Option<Vec<u8>>,
    /// The channel's own title and text.
    pub templates: Templates,
    /// How often it is reminded of an outage that nobody acknowledges.
    pub remind_every: Option<Span>,
    /// The time zone of the times in its messages; `None` for UTC.
    pub time_zone: Option<String>,
    /// Encrypted with the wrapping key, bound to organisation and id.
    pub sealed_secret: Option<Vec<u8>>,
    pub signing: Signing,
    /// Whether it is notified about monitors that name no channel.
    pub is_default: bool,
    /// Why the channel is disabled, if it is. Its notifications become dead letters.
    pub disabled: Option<String>,
    /// When the receiver last stopped accepting notifications, ms; `None` if it accepts them.
    pub failing_since: Option<Timestamp>,
    /// Starts at 1. It is also the ETag.
    pub revision: i64,
    pub created_at: Timestamp,
}

/// The Ed25519 keys of a channel that signs. A channel of an older version gets them with its next
/// rotation.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Signing {
    /// The private key of `v1a` signatures, encrypted.
    pub sealed_signer: Option<Vec<u8>>,
    /// The key that verifies them.
    pub public_key: Option<String>,
    /// All keys before the last rotation, encrypted.
    pub sealed_previous: Option<Vec<u8>>,
    /// The earlier keys also sign until this time, ms.
    pub previous_until: Option<Timestamp>,
}

/// The reason of a channel that a person disabled.
pub const DISABLED_BY_HAND: &str = "disabled by hand";

impl Channel {
    /// Whether somebody expects notifications from this channel.
    pub fn is_wanted(&self) -> bool {
        self.disabled.as_deref() != Some(DISABLED_BY_HAND)
    }

    /// [`Self::remind_every`] in ms.
    pub fn remind_every_ms(&self) -> Option<TimeDelta> {
        self.remind_every.map(|every| TimeDelta::from_std(every.0))
    }

    /// The kind of the channel.
    pub fn kind(&self) -> ChannelKind {
        self.config.kind()
    }
}

/// The organisation's channels with these names, without names that do not exist. Disabled ones are
/// included, so that missed notifications show as dead letters.
pub async fn by_names(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    names: &[String],
) -> Result<Vec<Channel>, StoreError> {
    let mut channels = Vec::new();
    for name in names {
        channels.extend(by_name(tx, organisation_id, name).await?);
    }
    Ok(channels)
}

/// The channel with this name.
pub async fn by_name(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    name: &str,
) -> Result<Option<Channel>, StoreError> {
    const SQL: &str = "SELECT * FROM channels WHERE organisation_id = $1 AND name = $2";
    let row = tx.fetch_optional(SQL, params![organisation_id, name]).await?;
    row.as_ref().map(read).transpose()
}

/// Every channel of the organisation, by name.
pub async fn all(tx: &mut Tx, organisation_id: OrganisationId) -> Result<Vec<Channel>, StoreError> {
    const SQL: &str = "SELECT * FROM channels WHERE organisation_id = $1 ORDER BY name LIMIT $2";
    let rows = tx.fetch_all(SQL, params![organisation_id, crate::limits::CHANNELS]).await?;
    rows.iter().map(read).collect()
}

/// The channels for monitors that name none, by name.
pub async fn defaults(
    tx: &mut Tx,
    organisation_id: OrganisationId,
) -> Result<Vec<Channel>, StoreError> {
    const SQL: &str =
        "SELECT * FROM channels WHERE organisation_id = $1 AND is_default ORDER BY name LIMIT 100";
    let rows = tx.fetch_all(SQL, params![organisation_id]).await?;
    rows.iter().map(read).collect()
}

/// The channel with this id.
pub async fn get(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    id: ChannelId,
) -> Result<Option<Channel>, StoreError> {
    const SQL: &str = "SELECT * FROM channels WHERE organisation_id = $1 AND id = $2";
    let row = tx.fetch_optional(SQL, params![organisation_id, id]).await?;
    row.as_ref().map(read).transpose()
}

/// The channel with this id, locked until the commit.
pub async fn lock(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    id: ChannelId,
) -> Result<Option<Channel>, StoreError> {
    const PLAIN: &str = "SELECT * FROM channels WHERE organisation_id = $1 AND id = $2";
    const LOCKING: &str =
        "SELECT * FROM channels WHERE organisation_id = $1 AND id = $2 FOR UPDATE";
    let sql = tx.for_update(PLAIN, LOCKING);
    let row = tx.fetch_optional(sql, params![organisation_id, id]).await?;
    row.as_ref().map(read).transpose()
}

/// Locks the channels with these names until the commit, so that nobody deletes them meanwhile.
/// Returns the indexes of names that do not exist. Looks up at most [`ROUTE_CHANNELS`], because
/// nothing may name more.
pub async fn lock_names(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    names: &[String],
) -> Result<Vec<usize>, StoreError> {
    const PLAIN: &str = "SELECT id FROM channels WHERE organisation_id = $1 AND name = $2";
    const LOCKING: &str =
        "SELECT id FROM channels WHERE organisation_id = $1 AND name = $2 FOR UPDATE";
    // Lock in the order of names, so that two transactions cannot deadlock.
    let mut order: Vec<usize> = (0..names.len().min(ROUTE_CHANNELS)).collect();
    order.sort_by_key(|index| &names[*index]);
    let mut missing = Vec::new();
    for index in order {
        let sql = tx.for_update(PLAIN, LOCKING);
        let row = tx.fetch_optional(sql, params![organisation_id, &names[index]]).await?;
        if row.is_none() {
            missing.push(index);
        }
    }
    missing.sort_unstable();
    Ok(missing)
}

/// A page of channels in the order of their creation, after the id `after`.
pub async fn list(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    after: Option<ChannelId>,
    limit: i64,
) -> Result<Vec<Channel>, StoreError> {
    const SQL: &str = "SELECT * FROM channels WHERE organisation_id = $1 AND id > $2
        ORDER BY id LIMIT $3";
    let after = after.unwrap_or(ChannelId::nil());
    let rows = tx.fetch_all(SQL, params![organisation_id, after, limit]).await?;
    rows.iter().map(read).collect()
}

/// How many channels the organisation has.
pub async fn count(tx: &mut Tx, organisation_id: OrganisationId) -> Result<i64, StoreError> {
    const SQL: &str = "SELECT COUNT(*) AS channels FROM channels WHERE organisation_id = $1";
    match tx.fetch_optional(SQL, params![organisation_id]).await? {
        Some(row) => row.get("channels"),
        None => Ok(0),
    }
}

/// Adds a channel. Returns [`StoreError::Conflict`] if its name is taken.
pub async fn insert(tx: &mut Tx, channel: &Channel) -> Result<(), StoreError> {
    const SQL: &str = "INSERT INTO channels (organisation_id, id, name, kind, open_config,
            sealed_config, sealed_secret, is_default, state, state_reason, templates, sealed_signer,
            public_key, sealed_previous, previous_until, remind_every, time_zone, failing_since,
            revision, created_at)
        VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15, $16, $17, $18,
            $19, $20)";
    let mut values = params![channel.organisation_id, channel.id];
    values.extend(written(channel)?);
    values.extend(params![channel.failing_since, channel.revision, channel.created_at]);
    tx.execute(SQL, values).await?;
    super::alerts::marks::all(tx, channel.organisation_id).await
}

/// Updates a channel if it still has the revision `was`. Returns whether it had. Returns
/// [`StoreError::Conflict`] if its new name is taken.
pub async fn update(tx: &mut Tx, channel: &Channel, was: i64) -> Result<bool, StoreError> {
    const SQL: &str = "UPDATE channels SET name = $3, kind = $4, open_config = $5,
            sealed_config = $6, sealed_secret = $7, is_default = $8, state = $9,
            state_reason = $10, templates = $11, sealed_signer = $12, public_key = $13,
            sealed_previous = $14, previous_until = $15, remind_every = $16, time_zone = $17,
            revision = $18, failing_since = $19
        WHERE organisation_id = $1 AND id = $2 AND revision = $20";
    let mut values = params![channel.organisation_id, channel.id];
    values.extend(written(channel)?);
    values.extend(params![channel.revision, channel.failing_since, was]);
    super::alerts::marks::all(tx, channel.organisation_id).await?;
    Ok(tx.execute(SQL, values).await? == 1)
}

/// Deletes a channel. Returns whether it existed.
pub async fn delete(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    id: ChannelId,
) -> Result<bool, StoreError> {
    const SQL: &str = "DELETE FROM channels WHERE organisation_id = $1 AND id = $2";
    super::alerts::marks::all(tx, organisation_id).await?;
    Ok(tx.execute(SQL, params![organisation_id, id]).await? == 1)
}

/// The channels and routes, at `now`.
pub async fn recipients(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    now: Timestamp,
) -> Result<RecipientResolver, StoreError> {
    let channels = all(tx, organisation_id).await?.into_iter().map(|one| {
        let info = one.kind().info();
        let target = ChannelTarget {
            remind_every_ms: one.remind_every_ms(),
            is_disabled: one.disabled.is_some(),
            name: one.name,
            is_default: one.is_default,
            is_read: info.is_read,
            is_per_incident: info.forgets,
        };
        (one.id, target)
    });
    let (channels, routes) = (channels.collect(), super::routes::all(tx, organisation_id).await?);
    Ok(RecipientResolver { channels, routes, at: now })
}

/// Disables a channel because its receiver is gone.
pub async fn disable(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    id: ChannelId,
    reason: &str,
) -> Result<(), StoreError> {
    const SQL: &str = "UPDATE channels SET state = 'disabled', state_reason = $3,
            revision = revision + 1
        WHERE organisation_id = $1 AND id = $2 AND state = 'active'";
    tx.execute(SQL, params![organisation_id, id, reason]).await?;
    Ok(())
}

/// Stores that an attempt was accepted (`None`) or failed (`since`). The first failure's time is
/// kept.
pub async fn note_health(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    id: ChannelId,
    failing_since: Option<Timestamp>,
) -> Result<(), StoreError> {
    const FAILING: &str = "UPDATE channels SET failing_since = $3
        WHERE organisation_id = $1 AND id = $2 AND failing_since IS NULL";
    const WELL: &str = "UPDATE channels SET failing_since = NULL
        WHERE organisation_id = $1 AND id = $2 AND failing_since IS NOT NULL";
    match failing_since {
        Some(since) => tx.execute(FAILING, params![organisation_id, id, since]).await?,
        None => tx.execute(WELL, params![organisation_id, id]).await?,
    };
    Ok(())
}

fn written(channel: &Channel) -> Result<Vec<super::Value>, StoreError> {
    let config = super::json_text("open_config", &channel.config)?;
    let state = if channel.disabled.is_some() { "disabled" } else { "active" };
    let templates = &channel.templates;
    let templates =
        (!templates.is_empty()).then(|| super::json_text("templates", templates)).transpose()?;
    let signing = channel.signing.clone();
    Ok(params![
        &channel.name,
        channel.kind().as_str(),
        config,
        channel.sealed_config.clone(),
        channel.sealed_secret.clone(),
        channel.is_default,
        state,
        channel.disabled.clone(),
        templates,
        signing.sealed_signer,
        signing.public_key,
        signing.sealed_previous,
        signing.previous_until,
        channel.remind_every_ms(),
        channel.time_zone.clone()
    ])
}

/// Reads a row of `channels`.
pub(super) fn read(row: &Row) -> Result<Channel, StoreError> {
    let state: String = row.get("state")?;
    let reason: Option<String> = row.get("state_reason")?;
    let remind_every: Option<TimeDelta> = row.get("remind_every")?;
    Ok(from_row!(row => Channel {
        get: organisation_id, id, name, sealed_config, sealed_secret, is_default, failing_since,
            time_zone, revision, created_at;
        .. config: read_config(row)?,
        templates: read_templates(row)?,
        remind_every: remind_every.map(|ms| Span(ms.abs().to_std())),
        signing: from_row!(row => Signing {
            get: sealed_signer, public_key, sealed_previous, previous_until;
        }),
        disabled: (state != "active").then(|| reason.unwrap_or(state)),
    }))
}

fn read_config(row: &Row) -> Result<ChannelConfig, StoreError> {
    let kind: ChannelKind = row.word("kind")?;
    ChannelConfig::stored(kind, row.json("open_config")?)
        .map_err(|error| StoreError::Column { column: "open_config", source: Box::new(error) })
}

fn read_templates(row: &Row) -> Result<Templates, StoreError> {
    let text: Option<String> = row.get("templates")?;
    let read = text.map(|text| serde_json::from_str(&text)).transpose();
    read.map(Option::unwrap_or_default)
        .map_err(|error| StoreError::Column { column: "templates", source: Box::new(error) })
}
