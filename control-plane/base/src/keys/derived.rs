//! Secrets that are derived from the installation's keys, so that every replica has them and a
//! backup restores them. Saved commands and fingerprints depend on the derivations.

use super::{Keys, Seed};
use p256::ecdsa::SigningKey;
use sha2::{Digest, Sha256};

const SETUP_CODE_BYTES: usize = 16;
const PASSPHRASE_BYTES: usize = 16;

/// Derives an ECDSA P-256 key for the purpose that `label` identifies.
pub fn derive_p256_key(label: &[u8], seed: &Seed) -> SigningKey {
    let mut scalar = Sha256::digest([label, seed.as_slice()].concat());
    // Keep the scalar below the curve's order, and above zero.
    scalar[0] = (scalar[0] & 0x7f) | 0x40;
    SigningKey::from_slice(&scalar).expect("the scalar is in range")
}

impl Keys {
    /// Returns the passphrase for backups, unless the operator sets one. It changes with the wrapping
    /// key, because whoever has a retired key must not be able to open later backups.
    pub fn backup_passphrase(&self) -> String {
        let bytes = self.keyed_hash(b"generated backup passphrase", b"");
        Vec::from_iter(bytes[..PASSPHRASE_BYTES].chunks(2).map(hex::encode)).join("-")
    }

    /// Returns the code that authorises the first registration.
    pub fn setup_code(&self) -> String {
        hex::encode(&self.keyed_hash(b"setup code", b"")[..SETUP_CODE_BYTES])
    }

    /// Returns `true` if `input` matches the setup code. Digests are compared so that timing
    /// reveals nothing about the code.
    pub fn verify_setup_code(&self, input: &str) -> bool {
        Sha256::digest(input.trim().to_ascii_lowercase()) == Sha256::digest(self.setup_code())
    }
}
