//! Ed25519 identity keys and their fingerprints.
//!
//! An agent's ID is the fingerprint of its first public key: the SHA-256 hash of the 32 raw bytes.
//! An ID is unusable without its key, and each key has exactly one ID, so revocation cannot be
//! evaded.
//!
//! TLS presents the same key as a raw public key (RFC 7250), whose SPKI is a fixed prefix
//! (RFC 8410) followed by the 32 bytes.

use ed25519_dalek::{SigningKey, VerifyingKey};
use sha2::{Digest, Sha256};
use std::fmt;

/// DER prefix of an ed25519 SPKI (RFC 8410):
/// `SEQUENCE { SEQUENCE { OID 1.3.101.112 } BIT STRING }`.
const SPKI_PREFIX: [u8; 12] =
    [0x30, 0x2a, 0x30, 0x05, 0x06, 0x03, 0x2b, 0x65, 0x70, 0x03, 0x21, 0x00];

/// Maximum number of keys of each kind that a control plane can have during key rotation.
pub const MAX_KEYS_PER_KIND: usize = 4;

/// The SHA-256 hash of a raw ed25519 public key, displayed as 64 hexadecimal digits.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Fingerprint([u8; 32]);

/// An agent's ID, which is the fingerprint of its first key.
pub type AgentId = Fingerprint;

/// An error parsing a public key or fingerprint.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum IdentityError {
    #[error("fingerprint must be 32 bytes or 64 hexadecimal digits")]
    Fingerprint,
    #[error("not an ed25519 public key")]
    PublicKey,
    #[error("public key is insecure (small-order point)")]
    WeakKey,
}

impl Fingerprint {
    pub fn from_key(key: &VerifyingKey) -> Self {
        Self(Sha256::digest(key.as_bytes()).into())
    }

    /// Creates a fingerprint from its 32 raw bytes.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, IdentityError> {
        bytes.try_into().map(Self).map_err(|_| IdentityError::Fingerprint)
    }

    /// Returns the 32 raw bytes.
    pub fn as_bytes(&self) -> &[u8; 32] {
        &self.0
    }

    /// Returns the first eight hexadecimal digits, for identifying agents in logs.
    pub fn short(&self) -> String {
        hex::encode(&self.0[..4])
    }
}

impl fmt::Display for Fingerprint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hex::encode(self.0))
    }
}

impl fmt::Debug for Fingerprint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Fingerprint({})", self.short())
    }
}

impl std::str::FromStr for Fingerprint {
    type Err = IdentityError;
    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let bytes = hex::decode(text).map_err(|_| IdentityError::Fingerprint)?;
        Self::from_bytes(&bytes)
    }
}

/// Parses a raw public key, rejecting weak (small-order) keys.
pub fn public_key(bytes: &[u8]) -> Result<VerifyingKey, IdentityError> {
    let raw: [u8; 32] = bytes.try_into().map_err(|_| IdentityError::PublicKey)?;
    let key = VerifyingKey::from_bytes(&raw).map_err(|_| IdentityError::PublicKey)?;
    if key.is_weak() {
        return Err(IdentityError::WeakKey);
    }
    Ok(key)
}

/// Parses the public keys in a signed statement. Returns `None` if the list is empty, too long or
/// contains an invalid key.
pub fn public_keys(raw: &[impl AsRef<[u8]>]) -> Option<Vec<VerifyingKey>> {
    if !(1..=MAX_KEYS_PER_KIND).contains(&raw.len()) {
        return None;
    }
    raw.iter().map(|key| public_key(key.as_ref()).ok()).collect()
}

/// Encodes `key` as a 44-byte SubjectPublicKeyInfo, as used by RFC 7250.
pub fn to_spki(key: &VerifyingKey) -> Vec<u8> {
    [SPKI_PREFIX.as_slice(), key.as_bytes()].concat()
}

/// Parses a SubjectPublicKeyInfo, the form in which the TLS stack provides a peer's key.
pub fn from_spki(spki: &[u8]) -> Result<VerifyingKey, IdentityError> {
    let raw = spki.strip_prefix(&SPKI_PREFIX).ok_or(IdentityError::PublicKey)?;
    public_key(raw)
}

/// Returns the fingerprint of the public key corresponding to `key`.
pub fn fingerprint(key: &SigningKey) -> Fingerprint {
    Fingerprint::from_key(&key.verifying_key())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spki_matches_reference_encoder() {
        use ed25519_dalek::pkcs8::EncodePublicKey;
        let key = SigningKey::from_bytes(&[7; 32]).verifying_key();
        let der = key.to_public_key_der().expect("encodes");
        assert_eq!(to_spki(&key), der.as_bytes());
        assert_eq!(from_spki(der.as_bytes()), Ok(key));
    }

    #[test]
    fn weak_small_order_public_key_is_rejected() {
        let mut identity_point = [0u8; 32];
        identity_point[0] = 1;
        assert_eq!(public_key(&identity_point), Err(IdentityError::WeakKey));
    }

    #[test]
    fn fingerprint_string_round_trips() {
        let id = fingerprint(&SigningKey::from_bytes(&[9; 32]));
        assert_eq!(id.to_string().parse(), Ok(id));
        assert_eq!("zz".parse::<Fingerprint>(), Err(IdentityError::Fingerprint));
    }
}
