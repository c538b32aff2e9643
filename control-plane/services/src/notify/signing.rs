//! A channel's signing keys. After a rotation, requests are also signed with the previous keys for
//! a while.
//!
//! The `v1` scheme uses a secret shared with the receiver. The `v1a` scheme uses a private key that
//! only the control plane holds, so anyone with the public key can verify its signatures.

use super::secret::{SecretError, SigningSecret, sealed_secret_place};
use super::signature::{sign, sign_asymmetric};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use ed25519_dalek::SigningKey;
use hyperverge_control_base::keys::Keys;
use hyperverge_control_core::ids::{ChannelId, OrganisationId};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::channels::Channel;
use rand::{CryptoRng, RngExt};
use serde::{Deserialize, Serialize};

const PUBLIC_PREFIX: &str = "whpk_";

/// A channel's active signing keys, most recent first.
pub(super) struct SigningKeys {
    secrets: Vec<Vec<u8>>,
    signers: Vec<SigningKey>,
}

#[derive(Serialize, Deserialize)]
struct Pair {
    secret: Vec<u8>,
    /// The Ed25519 private key. Channels created by older versions have none until their next key
    /// rotation.
    signer: Option<[u8; 32]>,
}

impl SigningKeys {
    pub(super) fn open(
        keys: &Keys,
        channel: &Channel,
        now: Timestamp,
    ) -> Result<Self, SecretError> {
        let mut pairs = vec![newest(keys, channel)?];
        let signing = &channel.signing;
        let previous = signing.sealed_previous.as_ref();
        if let Some(sealed) = previous.filter(|_| signing.previous_until.is_some_and(|at| now < at))
        {
            let place = sealed_previous_place(channel.organisation_id, channel.id);
            let json = keys.decrypt(place.as_bytes(), sealed)?;
            pairs.extend(serde_json::from_slice::<Pair>(&json).ok());
        }

        let signers = pairs.iter().filter_map(|pair| pair.signer.as_ref());
        Ok(Self {
            signers: signers.map(SigningKey::from_bytes).collect(),
            secrets: pairs.into_iter().map(|pair| pair.secret).collect(),
        })
    }

    /// Returns the `webhook-signature` header value, with one space-separated signature per key.
    pub(super) fn header(&self, id: &str, timestamp: i64, body: &[u8]) -> String {
        let symmetric = self.secrets.iter().map(|secret| sign(secret, id, timestamp, body));
        let asymmetric = self.signers.iter().map(|key| sign_asymmetric(key, id, timestamp, body));
        symmetric.chain(asymmetric).collect::<Vec<_>>().join(" ")
    }
}

/// Generates new keys for a channel. Requests are also signed with the old keys until `keep_until`.
pub fn renew_keys(
    keys: &Keys,
    channel: &mut Channel,
    keep_until: Option<Timestamp>,
    rng: &mut impl CryptoRng,
) -> Result<SigningSecret, SecretError> {
    let (organisation, id) = (channel.organisation_id, channel.id);
    let previous = match keep_until {
        Some(_) => Some(newest(keys, channel)?),
        None => None,
    };

    let signer = SigningKey::from_bytes(&rng.random());
    let secret = SigningSecret::generate(rng);
    let seal = |place: String, plain: &[u8]| keys.encrypt(place.as_bytes(), plain);
    let public = STANDARD.encode(signer.verifying_key().as_bytes());

    let signing = &mut channel.signing;
    signing.sealed_signer = Some(seal(sealed_signer_place(organisation, id), signer.as_bytes()));
    signing.public_key = Some(format!("{PUBLIC_PREFIX}{public}"));
    let previous = previous.and_then(|pair| serde_json::to_vec(&pair).ok());
    signing.sealed_previous =
        previous.map(|json| seal(sealed_previous_place(organisation, id), &json));
    signing.previous_until = keep_until;
    channel.sealed_secret = Some(secret.seal(keys, organisation, id));
    Ok(secret)
}

fn newest(keys: &Keys, channel: &Channel) -> Result<Pair, SecretError> {
    let sealed = channel.sealed_secret.as_ref().ok_or(SecretError::Missing)?;
    let (organisation, id) = (channel.organisation_id, channel.id);
    let open = |place: String, sealed: &[u8]| keys.decrypt(place.as_bytes(), sealed);
    let signer = channel.signing.sealed_signer.as_ref();
    let signer =
        signer.map(|sealed| open(sealed_signer_place(organisation, id), sealed)).transpose()?;
    Ok(Pair {
        secret: open(sealed_secret_place(organisation, id), sealed)?,
        signer: signer.and_then(|seed| seed.try_into().ok()),
    })
}

/// Returns the encryption context that binds a private key to its channel.
pub fn sealed_signer_place(organisation_id: OrganisationId, channel_id: ChannelId) -> String {
    format!("channel-signer/{organisation_id}/{channel_id}")
}

/// Returns the encryption context that binds the previous signing keys to their channel.
pub fn sealed_previous_place(organisation_id: OrganisationId, channel_id: ChannelId) -> String {
    format!("channel-previous/{organisation_id}/{channel_id}")
}

impl std::fmt::Debug for SigningKeys {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("SigningKeys")
    }
}
