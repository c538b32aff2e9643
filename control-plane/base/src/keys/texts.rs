//! Exports an installation's keys as strings or as key files.

use super::files::PUBLIC_KEY_FILE;
use super::ring::KeyRing;
use super::{KeyKind, Keys, Seed, encode_hex_keys};
use ed25519_dalek::SigningKey;
use serde::{Deserialize, Serialize};

/// All private keys in serialisable form. Each field contains one key per line, as 64 hex digits.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct EncodedKeys {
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
    pub fn for_keys(kind: KeyKind, seeds: &[Seed]) -> Vec<Self> {
        let private_file = Self { name: kind.file_name(), text: kind.encode(seeds), mode: 0o600 };
        let public_file = (kind == KeyKind::Assignment).then(|| Self::for_public_keys(seeds));
        [private_file].into_iter().chain(public_file).collect()
    }

    /// Returns the file that contains the public assignment keys.
    pub(super) fn for_public_keys(seeds: &[Seed]) -> Self {
        let to_public_key = |seed| SigningKey::from_bytes(seed).verifying_key().to_bytes();
        let text = encode_hex_keys(&seeds.iter().map(to_public_key).collect::<Vec<_>>());
        Self { name: PUBLIC_KEY_FILE, text, mode: 0o644 }
    }
}

impl Keys {
    /// Returns this process's private keys of the given kind.
    pub fn seeds(&self, kind: KeyKind) -> Vec<Seed> {
        self.rings()[kind].keys.iter().filter_map(|key| key.seed).collect()
    }

    /// Encodes all private keys. Returns `None` if this process lacks the private assignment key.
    pub fn encode(&self) -> Option<EncodedKeys> {
        let [link, assignment, session, wrapping] =
            KeyKind::ALL.map(|kind| encode_hex_keys(&self.seeds(kind)));
        (!assignment.is_empty()).then_some(EncodedKeys { link, assignment, session, wrapping })
    }
}

impl EncodedKeys {
    /// Decodes the keys, returning `None` if any key is invalid.
    pub fn decode(&self) -> Option<Keys> {
        let parse_ring = |kind: KeyKind, text| Some(KeyRing::from_seeds(kind, &kind.parse(text)?));
        Some(Keys::new([
            parse_ring(KeyKind::Link, &self.link)?,
            parse_ring(KeyKind::Assignment, &self.assignment)?,
            parse_ring(KeyKind::Session, &self.session)?,
            parse_ring(KeyKind::Wrapping, &self.wrapping)?,
        ]))
    }
}

impl std::fmt::Debug for EncodedKeys {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("KeyTexts")
    }
}

impl std::fmt::Debug for KeyFile {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name)
    }
}
