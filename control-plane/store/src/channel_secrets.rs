//! Encrypts and decrypts channel configurations.
//!
//! A configuration is stored twice: in plain text with its secrets redacted, and encrypted in full.

use super::StoreError;
use super::channels::Channel;
use hyperverge_control_base::keys::Keys;
use hyperverge_control_core::ids::{ChannelId, OrganisationId};
use hyperverge_control_core::notification::{ChannelConfig, redact_channel};
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The encrypted payload for a channel that references named secrets. Other channels encrypt just
/// their configuration.
#[derive(Serialize, Deserialize)]
struct WithValues<T> {
    with_references: T,
    with_values: T,
}

/// Returns the redacted configuration and, if it contains secrets, the encrypted full
/// configuration.
pub fn conceal(
    keys: &Keys,
    organisation_id: OrganisationId,
    channel_id: ChannelId,
    config: &ChannelConfig,
) -> Result<(ChannelConfig, Option<Vec<u8>>), StoreError> {
    conceal_filled(keys, (organisation_id, channel_id), config, config)
}

/// Like [`encrypt_config`], but also encrypts `resolved`, the configuration with its named secrets
/// substituted.
pub fn conceal_filled(
    keys: &Keys,
    (organisation_id, channel_id): (OrganisationId, ChannelId),
    config: &ChannelConfig,
    filled: &ChannelConfig,
) -> Result<(ChannelConfig, Option<Vec<u8>>), StoreError> {
    let shown = redact_channel(config);
    let json = if filled != config {
        serde_json::to_vec(&WithValues { with_references: config, with_values: filled })
    } else if shown == *config {
        return Ok((shown, None));
    } else {
        serde_json::to_vec(config)
    };

    let place = sealed_config_place(organisation_id, channel_id);
    Ok((shown, Some(keys.seal(place.as_bytes(), &json.map_err(unreadable)?))))
}

/// Returns the configuration as the user wrote it, including inline secrets.
pub fn whole_config(keys: &Keys, channel: &Channel) -> Result<ChannelConfig, StoreError> {
    open(keys, channel, |both| both.with_references)
}

/// Returns the configuration with inline secrets and the values of its named secrets.
pub fn sent_config(keys: &Keys, channel: &Channel) -> Result<ChannelConfig, StoreError> {
    open(keys, channel, |both| both.with_values)
}

fn open(
    keys: &Keys,
    channel: &Channel,
    choose: fn(WithValues<Value>) -> Value,
) -> Result<ChannelConfig, StoreError> {
    let Some(sealed) = &channel.sealed_config else { return Ok(channel.config.clone()) };
    let place = sealed_config_place(channel.organisation_id, channel.id);
    let json = keys.open_sealed(place.as_bytes(), sealed).map_err(unreadable)?;
    let json = serde_json::from_slice(&json).map(choose).or_else(|_| serde_json::from_slice(&json));
    ChannelConfig::stored(channel.kind(), json.map_err(unreadable)?).map_err(unreadable)
}

/// Returns the encryption context that binds a configuration's ciphertext to its channel.
pub fn sealed_config_place(organisation_id: OrganisationId, channel_id: ChannelId) -> String {
    format!("channel-config/{organisation_id}/{channel_id}")
}

fn unreadable(error: impl std::error::Error + Send + Sync + 'static) -> StoreError {
    StoreError::Column { column: "sealed_config", source: Box::new(error) }
}
