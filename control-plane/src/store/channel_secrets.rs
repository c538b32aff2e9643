//! Stores a channel's configuration twice: readable without its secrets, and complete but
//! encrypted.

use super::StoreError;
use super::channels::Channel;
use crate::keys::Keys;
use hyperverge_control_core::notification::{ChannelConfig, redact_channel};
use uuid::Uuid;

/// Returns the configuration without secrets and, if it has any, the complete one encrypted.
pub fn conceal(
    keys: &Keys,
    organisation_id: Uuid,
    channel_id: Uuid,
    config: &ChannelConfig,
) -> Result<(ChannelConfig, Option<Vec<u8>>), StoreError> {
    let shown = redact_channel(config);
    if shown == *config {
        return Ok((shown, None));
    }
    let json = serde_json::to_vec(config).map_err(unreadable)?;
    let place = sealed_config_place(organisation_id, channel_id);
    Ok((shown, Some(keys.seal(place.as_bytes(), &json))))
}

/// The configuration with its secrets.
pub fn whole_config(keys: &Keys, channel: &Channel) -> Result<ChannelConfig, StoreError> {
    let Some(sealed) = &channel.sealed_config else { return Ok(channel.config.clone()) };
    let place = sealed_config_place(channel.organisation_id, channel.id);
    let json = keys.open_sealed(place.as_bytes(), sealed).map_err(unreadable)?;
    let json = serde_json::from_slice(&json).map_err(unreadable)?;
    ChannelConfig::stored(channel.kind(), json).map_err(unreadable)
}

/// The encryption binds a configuration to its channel.
pub(crate) fn sealed_config_place(organisation_id: Uuid, channel_id: Uuid) -> String {
    format!("channel-config/{organisation_id}/{channel_id}")
}

fn unreadable(error: impl std::error::Error + Send + Sync + 'static) -> StoreError {
    StoreError::Column { column: "sealed_config", source: Box::new(error) }
}
