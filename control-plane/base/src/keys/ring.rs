//! Key rings, which hold a process's keys of one kind.

use super::{KeyKind, KeyState, KnownKey, Seed};
use ed25519_dalek::{SigningKey, VerifyingKey};
use hyperverge_protocol::identity::Fingerprint;

/// A key and its fingerprint.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct Key {
    pub(super) fingerprint: String,
    /// The private key material. An API-only process doesn't have this for the assignment key.
    pub(super) seed: Option<Seed>,
    /// The public key, or `None` for the symmetric wrapping key.
    pub(super) public_key: Option<VerifyingKey>,
}

impl Key {
    pub(super) fn from_seed(kind: KeyKind, seed: Seed) -> Self {
        let public_key =
            (kind != KeyKind::Wrapping).then(|| SigningKey::from_bytes(&seed).verifying_key());
        Self { fingerprint: kind.fingerprint(&seed), seed: Some(seed), public_key }
    }

    pub(super) fn from_public_key(key: VerifyingKey) -> Self {
        Self {
            fingerprint: Fingerprint::from_key(&key).to_string(),
            seed: None,
            public_key: Some(key),
        }
    }

    pub(super) fn signing_key(&self) -> Option<SigningKey> {
        self.seed.as_ref().map(SigningKey::from_bytes)
    }
}

/// A non-empty list of keys in rotation order: old keys, the current key, then any staged key.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct KeyRing {
    pub(super) keys: Vec<Key>,
    current_index: usize,
}

impl KeyRing {
    /// Creates a ring whose first key is current. [`Self::reconcile`] may later select a different
    /// key.
    pub(super) fn new(keys: Vec<Key>) -> Self {
        Self { keys, current_index: 0 }
    }

    pub(super) fn from_seeds(kind: KeyKind, seeds: &[Seed]) -> Self {
        Self::new(seeds.iter().map(|seed| Key::from_seed(kind, *seed)).collect())
    }

    pub(super) fn oldest(&self) -> &Key {
        &self.keys[0]
    }

    pub(super) fn current(&self) -> &Key {
        &self.keys[self.current_index]
    }

    /// Returns the old keys followed by the current key.
    pub(super) fn active_keys(&self) -> &[Key] {
        &self.keys[..=self.current_index]
    }

    /// Builds a ring that matches the order and states in `known_keys`, using keys from `self` and
    /// `fallback_ring`.
    ///
    /// If an old or current key is unavailable, returns it as the error.
    pub(super) fn reconcile<'k>(
        &self,
        fallback_ring: Option<&Self>,
        known_keys: impl Iterator<Item = &'k KnownKey>,
    ) -> Result<Self, &'k KnownKey> {
        let available_keys =
            || self.keys.iter().chain(fallback_ring.into_iter().flat_map(|ring| &ring.keys));
        let mut ring = Self::new(Vec::new());

        for expected_key in known_keys {
            if expected_key.state == KeyState::Current {
                ring.current_index = ring.keys.len();
            }
            match available_keys().find(|key| key.fingerprint == expected_key.fingerprint) {
                Some(key) => ring.keys.push(key.clone()),
                None if expected_key.state == KeyState::Next => {}
                None => return Err(expected_key),
            }
        }
        Ok(if ring.keys.is_empty() { self.clone() } else { ring })
    }
}
