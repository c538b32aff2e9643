//! Webhook signing secrets, formatted as `whsec_` followed by 24 to 64 random bytes in base64.
//!
//! A secret is only shown once, when it is created. It is stored encrypted with the wrapping key
//! and bound to its channel.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use hyperverge_control_base::keys::{DecryptError, Keys};
use hyperverge_control_core::ids::{ChannelId, OrganisationId};
use hyperverge_control_store::channel_secrets::signing_secret_context;
use hyperverge_control_store::channels::Channel;
use rand::{CryptoRng, RngExt};

const PREFIX: &str = "whsec_";
const SECRET_BYTES: usize = 32;

/// A webhook's signing secret. Its value is only exposed by [`Self::reveal`].
#[derive(Clone, PartialEq, Eq)]
pub struct SigningSecret(Vec<u8>);

/// An error from loading a channel's signing secret.
#[derive(Debug, thiserror::Error)]
pub enum SecretError {
    #[error("the channel has no signing secret")]
    Missing,
    #[error("cannot decrypt the channel's signing secret")]
    Decrypt(#[from] DecryptError),
}

impl SigningSecret {
    /// Creates a random secret.
    pub fn generate(rng: &mut impl CryptoRng) -> Self {
        let key: [u8; SECRET_BYTES] = rng.random();
        Self(key.to_vec())
    }

    /// Returns the secret in the `whsec_` format that users configure in their receiver.
    pub fn reveal(&self) -> String {
        format!("{PREFIX}{}", STANDARD.encode(&self.0))
    }

    /// Encrypts the secret for this channel.
    pub fn encrypt(
        &self,
        keys: &Keys,
        organisation_id: OrganisationId,
        channel_id: ChannelId,
    ) -> Vec<u8> {
        keys.encrypt(signing_secret_context(organisation_id, channel_id).as_bytes(), &self.0)
    }

    /// Decrypts a stored channel's signing secret.
    pub fn decrypt(keys: &Keys, channel: &Channel) -> Result<Self, SecretError> {
        let ciphertext = channel.sealed_secret.as_ref().ok_or(SecretError::Missing)?;
        let context = signing_secret_context(channel.organisation_id, channel.id);
        Ok(Self(keys.decrypt(context.as_bytes(), ciphertext)?))
    }
}

impl std::fmt::Debug for SigningSecret {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("SigningSecret")
    }
}
