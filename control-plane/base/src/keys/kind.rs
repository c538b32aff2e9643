//! The four kinds of key and their text encodings. An encoded value contains one key, or several
//! during a rotation.

use super::known::UnknownWord;
use crate::settings::{KeysSettings, Secret};
use ed25519_dalek::SigningKey;
use ed25519_dalek::pkcs8::spki::der::pem::LineEnding;
use ed25519_dalek::pkcs8::{DecodePrivateKey, EncodePrivateKey};
use hyperverge_protocol::identity;
use sha2::{Digest, Sha256};

/// The secret bytes of a key.
pub type Seed = [u8; 32];

const PEM_BEGIN: &str = "-----BEGIN";
const PEM_END: &str = "-----END PRIVATE KEY-----";

/// The purpose of a key.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum, strum::EnumString, strum::IntoStaticStr,
)]
#[strum(serialize_all = "lowercase", parse_err_ty = UnknownWord, parse_err_fn = UnknownWord::of)]
pub enum KeyKind {
    /// Identifies the control plane to agents.
    Link,
    /// Signs the monitor assignments sent to agents.
    Assignment,
    /// Signs access tokens.
    Session,
    /// Encrypts stored secrets.
    Wrapping,
}

impl KeyKind {
    pub const ALL: [Self; 4] = [Self::Link, Self::Assignment, Self::Session, Self::Wrapping];

    /// Returns the name used in the `[keys]` section and in the database.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// Returns the key's file name within the key directory.
    pub fn file_name(self) -> &'static str {
        match self {
            Self::Link => "link.pem",
            Self::Assignment => "assignment.pem",
            Self::Session => "session.pem",
            Self::Wrapping => "wrapping.key",
        }
    }

    /// Returns `true` if agents and enrolment tokens need the corresponding public key.
    pub fn is_used_by_agents(self) -> bool {
        matches!(self, Self::Link | Self::Assignment)
    }

    /// Returns `true` if the key is set directly in the configuration instead of being read from a
    /// file.
    pub fn is_inline(self, settings: &KeysSettings) -> bool {
        !self.inline_value(settings).is_empty()
            || (self == Self::Session && !settings.jwt_secret.is_empty())
    }

    pub(super) fn inline_value(self, settings: &KeysSettings) -> &Secret {
        match self {
            Self::Link => &settings.link,
            Self::Assignment => &settings.assignment,
            Self::Session => &settings.session,
            Self::Wrapping => &settings.wrapping,
        }
    }

    /// Returns a key's fingerprint. The wrapping key has no public key, so it uses a
    /// domain-separated hash instead.
    pub fn fingerprint(self, seed: &Seed) -> String {
        if self != Self::Wrapping {
            return identity::fingerprint(&SigningKey::from_bytes(seed)).to_string();
        }
        let hash = Sha256::new().chain_update(b"hyperverge wrapping key\0").chain_update(seed);
        hex::encode(hash.finalize())
    }

    pub(super) fn format_hint(self) -> &'static str {
        match self {
            Self::Wrapping => "must be 64 hexadecimal digits",
            _ => "must be an ed25519 private key, as PKCS#8 PEM or 64 hexadecimal digits",
        }
    }

    /// Parses one or more keys. Returns `None` if `text` contains no keys or an invalid key.
    pub(super) fn parse(self, text: &str) -> Option<Vec<Seed>> {
        let mut seeds = Vec::new();
        for block in text.split_inclusive(PEM_END) {
            match block.find(PEM_BEGIN).filter(|_| self != Self::Wrapping) {
                Some(start) => {
                    // PEM allows arbitrary text before a block, so ignore anything there that isn't
                    // a hex key.
                    seeds.extend(block[..start].split_whitespace().filter_map(parse_hex_key));
                    seeds.push(SigningKey::from_pkcs8_pem(&block[start..]).ok()?.to_bytes());
                }
                None => seeds.extend(parse_hex_keys(block)?),
            }
        }
        (!seeds.is_empty()).then_some(seeds)
    }

    /// Encodes keys in the format used by this kind's key file.
    pub(super) fn encode(self, seeds: &[Seed]) -> String {
        let to_pem = |seed| {
            let pem = SigningKey::from_bytes(seed).to_pkcs8_pem(LineEnding::LF);
            pem.expect("a key encodes").to_string()
        };
        match self {
            Self::Wrapping => encode_hex_keys(seeds),
            _ => seeds.iter().map(to_pem).collect(),
        }
    }
}

impl std::fmt::Display for KeyKind {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.pad(self.name())
    }
}

/// Parses hex-encoded keys separated by whitespace or commas.
pub(super) fn parse_hex_keys(text: &str) -> Option<Vec<[u8; 32]>> {
    text.split(',').flat_map(str::split_whitespace).map(parse_hex_key).collect()
}

/// Hex-encodes keys, one per line.
pub fn encode_hex_keys(keys: &[[u8; 32]]) -> String {
    keys.iter().map(hex::encode).collect::<Vec<_>>().join("\n")
}

pub(super) fn parse_hex_key(text: &str) -> Option<[u8; 32]> {
    hex::decode(text.trim()).ok()?.try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parse_accepts_multiple_pem_and_hex_keys() {
        let kind = KeyKind::Link;
        let seeds = vec![[1; 32], [2; 32]];
        let pem_key = kind.encode(&seeds[..1]);
        let hex_key = hex::encode(seeds[1]);
        for text in [
            kind.encode(&seeds),
            kind.encode(&seeds).replace('\n', "\r\n"),
            format!("Bag Attributes\n{pem_key}{hex_key}\n"),
            format!("{}, {}", hex::encode(seeds[0]), hex_key.to_uppercase()),
        ] {
            assert_eq!(kind.parse(&text).as_ref(), Some(&seeds), "{text}");
        }

        for text in ["", &format!("{pem_key}{}", &hex_key[1..]), &pem_key[..60]] {
            assert_eq!(kind.parse(text), None, "{text}");
        }
    }
}
