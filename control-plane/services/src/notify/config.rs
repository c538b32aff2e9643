//! Decrypts a channel's configuration and signing keys for an attempt.

use super::signing::SigningKeys;
use hyperverge_control_base::keys::Keys;
use hyperverge_control_core::notification::ChannelConfig;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::channel_secrets::decrypt_resolved_config;
use hyperverge_control_store::channels::Channel;

/// A channel with its secrets decrypted. Only kept in memory for the duration of an attempt.
#[derive(Debug)]
pub(super) struct OpenChannel {
    pub(super) config: ChannelConfig,
    /// The keys used to sign requests, if this channel type supports signing.
    pub(super) signing: Option<SigningKeys>,
}

impl OpenChannel {
    /// Decrypts the channel's secrets, returning an error message on failure.
    pub(super) fn open(keys: &Keys, channel: &Channel, now: Timestamp) -> Result<Self, String> {
        let config = decrypt_resolved_config(keys, channel).map_err(|error| error.to_string())?;
        let is_signed = channel.kind().info().is_signed;
        let signing = is_signed.then(|| SigningKeys::open(keys, channel, now));
        let signing = signing.transpose().map_err(|error| error.to_string())?;
        Ok(Self { config, signing })
    }
}
