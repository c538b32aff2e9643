//! The installation's cryptographic keys.
//!
//! | Key | Protects | Needed by |
//! |---|---|---|
//! | link | The agent handshake | Gateway. The API embeds the public key in enrolment tokens |
//! | assignment | Assignment sets | Scheduler. Never an API-only process |
//! | session | Access tokens | API |
//! | wrapping | Stored secrets (XChaCha20-Poly1305) | Every role |
//!
//! The keys are separate so that compromising one role's key doesn't expose the others. Anyone who
//! holds the assignment key can control the agents.
//!
//! During a rotation, several keys of the same kind coexist. Keys are loaded from files or
//! settings. The database stores only fingerprints, which identify the current key.
//!
//! | File | Purpose |
//! |---|---|
//! | `keys/files.rs` | Reads key files, and creates them on first start |
//! | `keys/signing.rs`, `keys/seal.rs` | Select the key for signing or encryption |
//! | `keys/derived.rs` | Derives the setup code and further keys |
//! | `keys/next.rs` | Replaces the wrapping key while the installation is stopped |
//! | `startup/known_keys.rs`, `scheduler/src/keys.rs` | Sync with the database at startup and at run time |
//! | `rotation/` | Implements the `keys` subcommands |

mod derived;
mod files;
mod kind;
mod known;
mod next;
mod ring;
pub mod seal;
mod signing;
mod texts;

pub use derived::derive_p256_key;
pub use files::{KeyFileError, OnMissingKey, load, load_fingerprints, read_seeds};
pub use kind::{KeyKind, Seed, encode_hex_keys};
pub use known::{Fingerprints, KeyState, KnownKey, UnknownWord};
pub use next::StagedWrappingKey;
pub use seal::DecryptError;
pub use signing::TokenKeys;
pub use texts::{EncodedKeys, KeyFile};

use rand::{CryptoRng, RngExt};
use ring::KeyRing;
use std::sync::Arc;
use tokio::sync::watch;

/// A shared handle to this process's keys. A key rotation is visible to all clones.
#[derive(Clone)]
pub struct Keys(watch::Sender<Arc<KeyRings>>);

#[derive(Clone, PartialEq, Eq)]
struct KeyRings([KeyRing; 4]);

impl std::ops::Index<KeyKind> for KeyRings {
    type Output = KeyRing;
    fn index(&self, kind: KeyKind) -> &KeyRing {
        &self.0[kind as usize]
    }
}

/// A subscription to key changes.
#[derive(Debug)]
pub struct KeyChanges(watch::Receiver<Arc<KeyRings>>);

impl KeyChanges {
    /// Waits until the keys change.
    pub async fn changed(&mut self) {
        if self.0.changed().await.is_err() {
            std::future::pending::<()>().await;
        }
    }
}

impl Keys {
    fn new(rings: [KeyRing; 4]) -> Self {
        Self(watch::Sender::new(Arc::new(KeyRings(rings))))
    }

    /// Creates new keys. Tests use this with a seeded generator.
    pub fn generate(rng: &mut impl CryptoRng) -> Self {
        Self::new(KeyKind::ALL.map(|kind| KeyRing::from_seeds(kind, &[rng.random()])))
    }

    fn rings(&self) -> Arc<KeyRings> {
        self.0.borrow().clone()
    }

    /// Returns a copy in which the keys of one kind are replaced by `current` and `additional`.
    pub fn with_keys(&self, kind: KeyKind, current: Seed, additional: &[Seed]) -> Self {
        let mut rings = self.rings().0.clone();
        rings[kind as usize] = KeyRing::from_seeds(kind, &[&[current], additional].concat());
        Self::new(rings)
    }

    /// Updates the loaded keys to match the fingerprints and states in `key_records`, taking any
    /// missing keys from `fallback_keys`. Unlisted keys are dropped.
    ///
    /// If a required key is unavailable, returns that key as the error and changes nothing.
    pub fn reconcile<'k>(
        &self,
        fallback_keys: Option<&Self>,
        key_records: &'k [KnownKey],
    ) -> Result<(), &'k KnownKey> {
        let mut rings = KeyRings::clone(&self.rings());
        let fallback_rings = fallback_keys.map(Self::rings);
        for kind in KeyKind::ALL {
            let known_keys = key_records.iter().filter(|key| key.kind == kind);
            rings.0[kind as usize] = rings[kind].reconcile(
                fallback_rings.as_ref().map(|extra_rings| &extra_rings[kind]),
                known_keys,
            )?;
        }

        if rings != *self.rings() {
            self.0.send_replace(Arc::new(rings));
        }
        Ok(())
    }

    /// Subscribes to key changes.
    pub fn subscribe(&self) -> KeyChanges {
        KeyChanges(self.0.subscribe())
    }

    /// Returns the fingerprint of the current key of the given kind.
    pub fn current_fingerprint(&self, kind: KeyKind) -> String {
        self.rings()[kind].current().fingerprint.clone()
    }

    /// Returns the fingerprints of the current key and of any old keys that are not yet retired.
    pub fn active_fingerprints(&self, kind: KeyKind) -> Fingerprints {
        self.rings()[kind].active_keys().iter().map(|key| &key.fingerprint).collect()
    }

    /// Returns the fingerprints of all loaded keys.
    pub fn all_fingerprints(&self) -> Fingerprints {
        self.rings().0.iter().flat_map(|ring| &ring.keys).map(|key| &key.fingerprint).collect()
    }
}

impl std::fmt::Debug for Keys {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("Keys").field(&self.all_fingerprints()).finish()
    }
}

impl std::fmt::Debug for KeyRings {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_list().entries(self.0.iter().map(|ring| &ring.current().fingerprint)).finish()
    }
}
