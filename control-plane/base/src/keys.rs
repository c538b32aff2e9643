//! This installation's keys.
//!
//! | key | signs or encrypts | needed by |
//! |---|---|---|
//! | link | the link's handshake | gateway; the API puts its public half into tokens |
//! | assignment | assignment sets | scheduler; never a process that is only `api` |
//! | session | access tokens | api |
//! | wrapping | stored secrets (XChaCha20-Poly1305) | every role |
//!
//! They are separate, so that a stolen key of one role does not reveal the others. Anyone with the
//! assignment key controls what agents do.
//!
//! During a rotation there are several keys of a kind. Files and settings hold them, and the
//! database says by fingerprints which one is current. It never has a key itself.
//!
//! | file | does |
//! |---|---|
//! | `keys/files.rs` | reads key files, and creates them at the first start |
//! | `keys/signing.rs`, `keys/seal.rs` | choose the key for a signature or a secret |
//! | `keys/next.rs` | replaces the wrapping key of a stopped installation |
//! | `startup/known_keys.rs`, `scheduler/src/keys.rs` | follow the database, at the start and later |
//! | `rotation/` | has the commands `keys …` |

mod files;
mod kind;
mod known;
mod next;
mod ring;
pub mod seal;
mod signing;
mod texts;

pub use files::{Absent, KeyFileError, examine, open, read};
pub use kind::{KeyKind, Seed, hexadecimal_lines};
pub use known::{Fingerprints, KeyState, KnownKey, UnknownWord};
pub use next::NextKey;
pub use seal::SealError;
pub use signing::TokenKeys;
pub use texts::{KeyFile, KeyTexts};

use rand::{CryptoRng, RngExt};
use ring::Ring;
use std::sync::Arc;
use tokio::sync::watch;

/// The keys of one process. All clones follow a rotation.
#[derive(Clone)]
pub struct Keys(watch::Sender<Arc<Rings>>);

#[derive(Clone, PartialEq, Eq)]
struct Rings([Ring; 4]);

impl std::ops::Index<KeyKind> for Rings {
    type Output = Ring;
    fn index(&self, kind: KeyKind) -> &Ring {
        &self.0[kind as usize]
    }
}

/// Tells when the keys change.
#[derive(Debug)]
pub struct KeyChanges(watch::Receiver<Arc<Rings>>);

impl KeyChanges {
    /// Ends at the next change.
    pub async fn next(&mut self) {
        if self.0.changed().await.is_err() {
            std::future::pending::<()>().await;
        }
    }
}

impl Keys {
    fn new(rings: [Ring; 4]) -> Self {
        Self(watch::Sender::new(Arc::new(Rings(rings))))
    }

    /// Creates new keys. Tests use this with a seeded generator.
    pub fn generate(rng: &mut impl CryptoRng) -> Self {
        Self::new(KeyKind::ALL.map(|kind| Ring::of(kind, &[rng.random()])))
    }

    fn rings(&self) -> Arc<Rings> {
        self.0.borrow().clone()
    }

    /// A copy with other keys of one kind. The first of them is the current one.
    pub fn with(&self, kind: KeyKind, first: Seed, more: &[Seed]) -> Self {
        let mut rings = self.rings().0.clone();
        rings[kind as usize] = Ring::of(kind, &[&[first], more].concat());
        Self::new(rings)
    }

    /// Keeps those of its keys and of `more` that the installation knows, in their present states.
    /// Fails with a key that is needed and missing, and then changes nothing.
    pub fn arrange<'k>(
        &self,
        more: Option<&Self>,
        known: &'k [KnownKey],
    ) -> Result<(), &'k KnownKey> {
        let (mut rings, more) = (Rings::clone(&self.rings()), more.map(Self::rings));
        for kind in KeyKind::ALL {
            let of_kind = known.iter().filter(|key| key.kind == kind);
            rings.0[kind as usize] =
                rings[kind].arranged(more.as_ref().map(|it| &it[kind]), of_kind)?;
        }
        if rings != *self.rings() {
            self.0.send_replace(Arc::new(rings));
        }
        Ok(())
    }

    /// For a part that must act when the keys change.
    pub fn changes(&self) -> KeyChanges {
        KeyChanges(self.0.subscribe())
    }

    /// The fingerprint of the current key.
    pub fn current(&self, kind: KeyKind) -> String {
        self.rings()[kind].current().fingerprint.clone()
    }

    /// The fingerprints of the old keys and the current one.
    pub fn active(&self, kind: KeyKind) -> Fingerprints {
        self.rings()[kind].active().iter().map(|key| &key.fingerprint).collect()
    }

    /// The fingerprints of all keys that it has.
    pub fn held(&self) -> Fingerprints {
        self.rings().0.iter().flat_map(|ring| &ring.keys).map(|key| &key.fingerprint).collect()
    }
}

impl std::fmt::Debug for Keys {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("Keys").field(&self.held()).finish()
    }
}

impl std::fmt::Debug for Rings {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_list().entries(self.0.iter().map(|ring| &ring.current().fingerprint)).finish()
    }
}
