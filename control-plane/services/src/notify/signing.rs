//! A channel's signing keys. After a rotation, requests are also signed with the previous keys for
//! a while.
//!
//! The `v1` scheme uses a secret shared with the receiver. The `v1a` scheme uses a private key that
//! the receiver doesn't hold, so anyone with the public key can verify its signatures.

use super::secret::{SecretError, SigningSecret};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use ed25519_dalek::SigningKey;
use hyperverge_control_base::keys::Keys;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::channel_secrets::{
    previous_keys_context, private_key_context, signing_secret_context,
};
use hyperverge_control_store::channels::Channel;
use hyperverge_control_store::damage;
use hyperverge_protocol::wire::WebhookKeys;
use rand::{CryptoRng, RngExt};
use serde::{Deserialize, Serialize};

const PUBLIC_KEY_PREFIX: &str = "whpk_";

/// A channel's active signing keys, most recent first.
pub(super) struct SigningKeys(pub(super) WebhookKeys);

#[derive(Serialize, Deserialize)]
struct KeySet {
    secret: Vec<u8>,
    /// The Ed25519 private key. Channels created by older versions have none until their next key
    /// rotation.
    signer: Option<[u8; 32]>,
}

impl SigningKeys {
    pub(super) fn decrypt(
        keys: &Keys,
        channel: &Channel,
        now: Timestamp,
    ) -> Result<Self, SecretError> {
        let mut key_sets = vec![decrypt_current_keys(keys, channel)?];
        let signing = &channel.signing;
        let encrypted_previous_keys = signing.sealed_previous.as_ref();
        if let Some(ciphertext) = encrypted_previous_keys
            .filter(|_| signing.previous_until.is_some_and(|expires_at| now < expires_at))
        {
            let context = previous_keys_context(channel.organisation_id, channel.id);
            let json = keys.decrypt(context.as_bytes(), ciphertext)?;
            match serde_json::from_slice(&json) {
                Ok(key_set) => key_sets.push(key_set),
                Err(_) => damage::report("sealed_previous", Some(channel.id.as_uuid()), "invalid"),
            }
        }

        let signers = key_sets.iter().filter_map(|key_set| key_set.signer.as_ref());
        Ok(Self(WebhookKeys {
            signers: signers.map(|seed| seed.to_vec().into()).collect(),
            secrets: key_sets.into_iter().map(|key_set| key_set.secret.into()).collect(),
        }))
    }
}

/// Generates new keys for a channel. Requests are also signed with the old keys until `keep_until`.
pub fn rotate_signing_keys(
    keys: &Keys,
    channel: &mut Channel,
    keep_until: Option<Timestamp>,
    rng: &mut impl CryptoRng,
) -> Result<SigningSecret, SecretError> {
    let organisation = channel.organisation_id;
    let id = channel.id;
    let previous_keys = match keep_until {
        Some(_) => Some(decrypt_current_keys(keys, channel)?),
        None => None,
    };

    let signer = SigningKey::from_bytes(&rng.random());
    let secret = SigningSecret::generate(rng);
    let encrypt = |context: String, plaintext: &[u8]| keys.encrypt(context.as_bytes(), plaintext);
    let public_key = STANDARD.encode(signer.verifying_key().as_bytes());

    let signing = &mut channel.signing;
    signing.sealed_signer = Some(encrypt(private_key_context(organisation, id), signer.as_bytes()));
    signing.public_key = Some(format!("{PUBLIC_KEY_PREFIX}{public_key}"));
    let previous_keys_json = previous_keys.and_then(|key_set| serde_json::to_vec(&key_set).ok());
    signing.sealed_previous =
        previous_keys_json.map(|json| encrypt(previous_keys_context(organisation, id), &json));
    signing.previous_until = keep_until;
    channel.sealed_secret = Some(secret.encrypt(keys, organisation, id));
    Ok(secret)
}

fn decrypt_current_keys(keys: &Keys, channel: &Channel) -> Result<KeySet, SecretError> {
    let encrypted_secret = channel.sealed_secret.as_ref().ok_or(SecretError::Missing)?;
    let organisation = channel.organisation_id;
    let id = channel.id;
    let decrypt = |context: String, ciphertext: &[u8]| keys.decrypt(context.as_bytes(), ciphertext);
    let signer = channel.signing.sealed_signer.as_ref();
    let signer = signer
        .map(|ciphertext| decrypt(private_key_context(organisation, id), ciphertext))
        .transpose()?;
    Ok(KeySet {
        secret: decrypt(signing_secret_context(organisation, id), encrypted_secret)?,
        signer: signer.and_then(|seed| seed.try_into().ok()),
    })
}

impl std::fmt::Debug for SigningKeys {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("SigningKeys")
    }
}
