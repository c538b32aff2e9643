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
struct ConfigPair<T> {
    with_references: T,
    with_values: T,
}

/// Returns the encryption context that binds a signing secret to its channel.
pub fn signing_secret_context(organisation_id: OrganisationId, channel_id: ChannelId) -> String {
    format!("channel/{organisation_id}/{channel_id}")
}

/// Returns the encryption context that binds a private key to its channel.
pub fn private_key_context(organisation_id: OrganisationId, channel_id: ChannelId) -> String {
    format!("channel-signer/{organisation_id}/{channel_id}")
}

/// Returns the encryption context that binds the previous signing keys to their channel.
pub fn previous_keys_context(organisation_id: OrganisationId, channel_id: ChannelId) -> String {
    format!("channel-previous/{organisation_id}/{channel_id}")
}

/// Returns the redacted configuration and, if it contains secrets, the encrypted full
/// configuration.
pub fn encrypt_config(
    keys: &Keys,
    organisation_id: OrganisationId,
    channel_id: ChannelId,
    config: &ChannelConfig,
) -> Result<(ChannelConfig, Option<Vec<u8>>), StoreError> {
    encrypt_resolved_config(keys, organisation_id, channel_id, config, config)
}

/// Like [`encrypt_config`], but also encrypts `resolved_config`, the configuration with its named
/// secrets substituted.
pub fn encrypt_resolved_config(
    keys: &Keys,
    organisation_id: OrganisationId,
    channel_id: ChannelId,
    config: &ChannelConfig,
    resolved_config: &ChannelConfig,
) -> Result<(ChannelConfig, Option<Vec<u8>>), StoreError> {
    let redacted_config = redact_channel(config);
    let json = if resolved_config != config {
        serde_json::to_vec(&ConfigPair { with_references: config, with_values: resolved_config })
    } else if redacted_config == *config {
        return Ok((redacted_config, None));
    } else {
        serde_json::to_vec(config)
    };

    let context = config_encryption_context(organisation_id, channel_id);
    Ok((
        redacted_config,
        Some(keys.encrypt(context.as_bytes(), &json.map_err(config_column_error)?)),
    ))
}

/// Returns the configuration as the user wrote it, including inline secrets.
pub fn decrypt_config(keys: &Keys, channel: &Channel) -> Result<ChannelConfig, StoreError> {
    decrypt(keys, channel, |pair| pair.with_references)
}

/// Returns the configuration with inline secrets and the values of its named secrets.
pub fn decrypt_resolved_config(
    keys: &Keys,
    channel: &Channel,
) -> Result<ChannelConfig, StoreError> {
    decrypt(keys, channel, |pair| pair.with_values)
}

fn decrypt(
    keys: &Keys,
    channel: &Channel,
    select_config: fn(ConfigPair<Value>) -> Value,
) -> Result<ChannelConfig, StoreError> {
    let Some(ciphertext) = &channel.sealed_config else { return Ok(channel.config.clone()) };
    let context = config_encryption_context(channel.organisation_id, channel.id);
    let json = keys.decrypt(context.as_bytes(), ciphertext).map_err(config_column_error)?;
    let json =
        serde_json::from_slice(&json).map(select_config).or_else(|_| serde_json::from_slice(&json));
    ChannelConfig::stored(channel.kind(), json.map_err(config_column_error)?)
        .map_err(config_column_error)
}

/// Returns the encryption context that binds a configuration's ciphertext to its channel.
pub fn config_encryption_context(organisation_id: OrganisationId, channel_id: ChannelId) -> String {
    format!("channel-config/{organisation_id}/{channel_id}")
}

fn config_column_error(error: impl std::error::Error + Send + Sync + 'static) -> StoreError {
    StoreError::Column { column: "sealed_config", source: Box::new(error) }
}
