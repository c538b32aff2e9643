//! Exports an installation's keys as strings or as key files.

use super::files::PUBLIC_FILE;
use super::ring::Ring;
use super::{KeyKind, Keys, Seed, hexadecimal_lines};
use ed25519_dalek::SigningKey;
use serde::{Deserialize, Serialize};

/// All private keys in serialisable form. Each field contains one key per line, as 64 hex digits.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyTexts {
    link: String,
    assignment: String,
    session: String,
    wrapping: String,
}

/// The name, contents and permissions of a file in the key directory.
#[derive(Clone, PartialEq, Eq)]
pub struct KeyFile {
    pub name: &'static str,
    pub text: String,
    pub mode: u32,
}

impl KeyFile {
    /// Returns the files needed to store the given keys.
    pub fn all(kind: KeyKind, seeds: &[Seed]) -> Vec<Self> {
        let private = Self { name: kind.file(), text: kind.text(seeds), mode: 0o600 };
        let public = (kind == KeyKind::Assignment).then(|| Self::public(seeds));
        [private].into_iter().chain(public).collect()
    }

    /// Returns the file that contains the public assignment keys.
    pub(super) fn public(seeds: &[Seed]) -> Self {
        let public = |seed| SigningKey::from_bytes(seed).verifying_key().to_bytes();
        let text = hexadecimal_lines(&seeds.iter().map(public).collect::<Vec<_>>());
        Self { name: PUBLIC_FILE, text, mode: 0o644 }
    }
}

impl Keys {
    /// Returns this process's private keys of the given kind.
    pub fn seeds(&self, kind: KeyKind) -> Vec<Seed> {
        self.rings()[kind].keys.iter().filter_map(|key| key.seed).collect()
    }

    /// Encodes all private keys. Returns `None` if this process lacks the private assignment key.
    pub fn to_texts(&self) -> Option<KeyTexts> {
        let [link, assignment, session, wrapping] =
            KeyKind::ALL.map(|kind| hexadecimal_lines(&self.seeds(kind)));
        (!assignment.is_empty()).then_some(KeyTexts { link, assignment, session, wrapping })
    }
}

impl KeyTexts {
    /// Decodes the keys, returning `None` if any key is invalid.
    pub fn to_keys(&self) -> Option<Keys> {
        let ring = |kind: KeyKind, text| Some(Ring::of(kind, &kind.parse(text)?));
        Some(Keys::new([
            ring(KeyKind::Link, &self.link)?,
            ring(KeyKind::Assignment, &self.assignment)?,
            ring(KeyKind::Session, &self.session)?,
            ring(KeyKind::Wrapping, &self.wrapping)?,
        ]))
    }
}

impl std::fmt::Debug for KeyTexts {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("KeyTexts")
    }
}

impl std::fmt::Debug for KeyFile {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name)
    }
}
