//! Selects the right signing key for each purpose, including during a rotation.

use super::ring::Key;
use super::{Fingerprints, KeyKind, Keys, Seed};
use ed25519_dalek::{SigningKey, VerifyingKey};

const MISSING_KEY_MESSAGE: &str =
    "every process has a link key, a session key and a public assignment key";

/// The public keys to embed in an enrolment token.
#[derive(Debug)]
pub struct TokenKeys {
    pub link: Vec<VerifyingKey>,
    pub assignment: VerifyingKey,
    pub fingerprints: Fingerprints,
}

impl Keys {
    /// Returns the key for the agent handshake.
    ///
    /// A gateway presents this key before it knows which agent is connecting, so it uses the oldest
    /// key, which all agents trust.
    pub fn link_key(&self) -> SigningKey {
        self.rings()[KeyKind::Link].oldest().signing_key().expect(MISSING_KEY_MESSAGE)
    }

    /// Returns the seed of the current link key, for deriving a key that is rotated with it.
    pub fn current_link_seed(&self) -> Seed {
        self.rings()[KeyKind::Link].current().seed.expect(MISSING_KEY_MESSAGE)
    }

    /// Returns the seeds of all link keys. This includes a staged key, because another replica may
    /// already have made it current.
    pub fn link_seeds(&self) -> Vec<Seed> {
        self.rings()[KeyKind::Link].keys.iter().filter_map(|key| key.seed).collect()
    }

    /// Returns the old and current public keys of the given kind, oldest first.
    pub fn public_keys(&self, kind: KeyKind) -> Vec<VerifyingKey> {
        self.rings()[kind].active_keys().iter().filter_map(|key| key.public_key).collect()
    }

    /// Returns the latest assignment key that an agent trusts, or `None` in an API-only process.
    pub fn assignment_key(&self, trusted_keys: &Fingerprints) -> Option<SigningKey> {
        let ring = &self.rings()[KeyKind::Assignment];
        let latest_key = ring.keys.iter().rfind(|key| trusted_keys.contains(&key.fingerprint));
        latest_key.unwrap_or(ring.oldest()).signing_key()
    }

    /// Returns `true` if `trusted_keys` includes at least one key of the given kind that has not
    /// been retired.
    pub fn has_trusted_key(&self, kind: KeyKind, trusted_keys: &Fingerprints) -> bool {
        self.rings()[kind].keys.iter().any(|key| trusted_keys.trusts(&key.fingerprint))
    }

    /// Returns the keys for an enrolment token, chosen so that the agent works both before and
    /// after old keys are retired.
    pub fn enrolment_keys(&self) -> TokenKeys {
        let rings = self.rings();
        let link_keys = rings[KeyKind::Link].active_keys();
        let assignment_key = rings[KeyKind::Assignment].current();
        TokenKeys {
            link: link_keys.iter().filter_map(|key| key.public_key).collect(),
            assignment: assignment_key.public_key.expect(MISSING_KEY_MESSAGE),
            fingerprints: link_keys
                .iter()
                .chain([assignment_key])
                .map(|key| &key.fingerprint)
                .collect(),
        }
    }

    /// Returns the key that signs access tokens.
    pub fn session_key(&self) -> SigningKey {
        self.rings()[KeyKind::Session].current().signing_key().expect(MISSING_KEY_MESSAGE)
    }

    /// Returns the public session key whose fingerprint starts with `key_id`.
    pub fn session_public_key(&self, key_id: &str) -> Option<VerifyingKey> {
        let matches_id = |key: &&Key| key.fingerprint.starts_with(key_id);
        self.rings()[KeyKind::Session].keys.iter().find(matches_id)?.public_key
    }
}
