//! The keys of one kind that a process has.

use super::{KeyKind, KeyState, KnownKey, Seed};
use ed25519_dalek::{SigningKey, VerifyingKey};
use hyperverge_protocol::identity::Fingerprint;

/// One key.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct Key {
    pub(super) fingerprint: String,
    /// `None` for the assignment key of a process that is only `api`.
    pub(super) seed: Option<Seed>,
    /// `None` for the wrapping key.
    pub(super) public: Option<VerifyingKey>,
}

impl Key {
    pub(super) fn private(kind: KeyKind, seed: Seed) -> Self {
        let public =
            (kind != KeyKind::Wrapping).then(|| SigningKey::from_bytes(&seed).verifying_key());
        Self { fingerprint: kind.fingerprint(&seed), seed: Some(seed), public }
    }

    pub(super) fn public(key: VerifyingKey) -> Self {
        Self { fingerprint: Fingerprint::of(&key).to_string(), seed: None, public: Some(key) }
    }

    pub(super) fn signing(&self) -> Option<SigningKey> {
        self.seed.as_ref().map(SigningKey::from_bytes)
    }
}

/// At least one key. The old ones come before the current one, and the next one after it.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct Ring {
    pub(super) keys: Vec<Key>,
    current: usize,
}

impl Ring {
    /// The first key is the current one until [`Self::arranged`] says otherwise.
    pub(super) fn new(keys: Vec<Key>) -> Self {
        Self { keys, current: 0 }
    }

    pub(super) fn of(kind: KeyKind, seeds: &[Seed]) -> Self {
        Self::new(seeds.iter().map(|seed| Key::private(kind, *seed)).collect())
    }

    pub(super) fn oldest(&self) -> &Key {
        &self.keys[0]
    }

    pub(super) fn current(&self) -> &Key {
        &self.keys[self.current]
    }

    /// The old keys and the current one.
    pub(super) fn active(&self) -> &[Key] {
        &self.keys[..=self.current]
    }

    /// Its keys and those of `more` that the installation knows, in the order of `known`. Fails
    /// with a key that is needed and missing.
    pub(super) fn arranged<'k>(
        &self,
        more: Option<&Self>,
        known: impl Iterator<Item = &'k KnownKey>,
    ) -> Result<Self, &'k KnownKey> {
        let held = || self.keys.iter().chain(more.into_iter().flat_map(|ring| &ring.keys));
        let mut ring = Self::new(Vec::new());
        for one in known {
            if one.state == KeyState::Current {
                ring.current = ring.keys.len();
            }
            match held().find(|key| key.fingerprint == one.fingerprint) {
                Some(key) => ring.keys.push(key.clone()),
                None if one.state == KeyState::Next => {}
                None => return Err(one),
            }
        }
        Ok(if ring.keys.is_empty() { self.clone() } else { ring })
    }
}
