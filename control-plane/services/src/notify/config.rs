//! Decrypts a channel's configuration and signing keys for an attempt.

use super::signing::SigningKeys;
use hyperverge_control_base::keys::Keys;
use hyperverge_control_core::notification::ChannelConfig;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::channel_secrets::decrypt_resolved_config;
use hyperverge_control_store::channels::Channel;

/// A channel with its secrets decrypted. Only kept in memory for the duration of an attempt.
#[derive(Debug)]
pub(super) struct DecryptedChannel {
    pub(super) config: ChannelConfig,
    /// The keys used to sign requests, if this channel type supports signing.
    pub(super) signing_keys: Option<SigningKeys>,
}

impl DecryptedChannel {
    /// Decrypts the channel's secrets, returning an error message on failure.
    pub(super) fn decrypt(keys: &Keys, channel: &Channel, now: Timestamp) -> Result<Self, String> {
        let config = decrypt_resolved_config(keys, channel).map_err(|error| error.to_string())?;
        let is_signed = channel.kind().info().is_signed;
        let signing_keys = is_signed.then(|| SigningKeys::decrypt(keys, channel, now));
        let signing_keys = signing_keys.transpose().map_err(|error| error.to_string())?;
        Ok(Self { config, signing_keys })
    }
}
