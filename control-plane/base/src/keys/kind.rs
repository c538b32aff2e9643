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
    pub fn file(self) -> &'static str {
        match self {
            Self::Link => "link.pem",
            Self::Assignment => "assignment.pem",
            Self::Session => "session.pem",
            Self::Wrapping => "wrapping.key",
        }
    }

    /// Returns `true` if agents and enrolment tokens need the corresponding public key.
    pub fn is_for_agents(self) -> bool {
        matches!(self, Self::Link | Self::Assignment)
    }

    /// Returns `true` if the key is set directly in the configuration instead of being read from a
    /// file.
    pub fn is_given(self, settings: &KeysSettings) -> bool {
        !self.given(settings).is_empty()
            || (self == Self::Session && !settings.jwt_secret.is_empty())
    }

    pub(super) fn given(self, settings: &KeysSettings) -> &Secret {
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

    pub(super) fn rule(self) -> &'static str {
        match self {
            Self::Wrapping => "must be 64 hexadecimal digits",
            _ => "must be an ed25519 private key, as PKCS#8 PEM or 64 hexadecimal digits",
        }
    }

    /// Parses one or more keys. Returns `None` if `text` contains no keys or an invalid key.
    pub(super) fn parse(self, text: &str) -> Option<Vec<Seed>> {
        let mut seeds = Vec::new();
        for piece in text.split_inclusive(PEM_END) {
            match piece.find(PEM_BEGIN).filter(|_| self != Self::Wrapping) {
                Some(begin) => {
                    // PEM allows arbitrary text before a block, so ignore anything there that isn't
                    // a hex key.
                    seeds.extend(piece[..begin].split_whitespace().filter_map(thirty_two));
                    seeds.push(SigningKey::from_pkcs8_pem(&piece[begin..]).ok()?.to_bytes());
                }
                None => seeds.extend(hexadecimal(piece)?),
            }
        }
        (!seeds.is_empty()).then_some(seeds)
    }

    /// Encodes keys in the format used by this kind's key file.
    pub(super) fn text(self, seeds: &[Seed]) -> String {
        let pem = |seed| {
            let pem = SigningKey::from_bytes(seed).to_pkcs8_pem(LineEnding::LF);
            pem.expect("a key encodes").to_string()
        };
        match self {
            Self::Wrapping => hexadecimal_lines(seeds),
            _ => seeds.iter().map(pem).collect(),
        }
    }
}

impl std::fmt::Display for KeyKind {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.pad(self.name())
    }
}

/// Parses hex-encoded keys separated by whitespace or commas.
pub(super) fn hexadecimal(text: &str) -> Option<Vec<[u8; 32]>> {
    text.split(',').flat_map(str::split_whitespace).map(thirty_two).collect()
}

/// Hex-encodes keys, one per line.
pub fn hexadecimal_lines(keys: &[[u8; 32]]) -> String {
    keys.iter().map(hex::encode).collect::<Vec<_>>().join("\n")
}

pub(super) fn thirty_two(text: &str) -> Option<[u8; 32]> {
    hex::decode(text.trim()).ok()?.try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_holds_several_keys_in_either_form() {
        let (kind, seeds) = (KeyKind::Link, vec![[1; 32], [2; 32]]);
        let (first, second) = (kind.text(&seeds[..1]), hex::encode(seeds[1]));
        for text in [
            kind.text(&seeds),
            kind.text(&seeds).replace('\n', "\r\n"),
            format!("Bag Attributes\n{first}{second}\n"),
            format!("{}, {}", hex::encode(seeds[0]), second.to_uppercase()),
        ] {
            assert_eq!(kind.parse(&text).as_ref(), Some(&seeds), "{text}");
        }

        for text in ["", &format!("{first}{}", &second[1..]), &first[..60]] {
            assert_eq!(kind.parse(text), None, "{text}");
        }
    }
}
