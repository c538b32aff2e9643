//! Encrypts stored secrets as `version (1) ‖ nonce (24 bytes) ‖ XChaCha20-Poly1305 ciphertext`.
//!
//! Nonces are random, which is safe for any number of secrets at this length. The version byte
//! allows other schemes to be added later.

use super::{KeyKind, Keys, Seed};
use chacha20poly1305::aead::{Aead, Payload};
use chacha20poly1305::{KeyInit, XChaCha20Poly1305, XNonce};
use rand::SeedableRng;
use rand::rngs::StdRng;
use rand::{CryptoRng, RngExt};
use sha2::{Digest, Sha256};

const SCHEME_VERSION: u8 = 1;
const NONCE_BYTES: usize = 24;
const MISSING_KEY_MESSAGE: &str = "every process has a wrapping key";

/// The error returned when a stored secret cannot be decrypted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum DecryptError {
    #[error("the secret uses an unsupported encryption scheme")]
    UnknownScheme,
    #[error("cannot decrypt the secret: the wrapping key is wrong, or the stored data is corrupt")]
    AuthenticationFailed,
}

impl Keys {
    /// Encrypts `plaintext` for storage.
    ///
    /// `aad` binds the ciphertext to its row, such as `channel/<organisation>/<id>`, so that it
    /// cannot be moved to another row.
    pub fn encrypt(&self, aad: &[u8], plaintext: &[u8]) -> Vec<u8> {
        encrypt(&self.wrapping_key(), aad, plaintext, &mut crate::clock::rng())
    }

    /// Like [`Self::encrypt`], but the same input always produces the same ciphertext. Use this for
    /// messages that are retried with the same ID.
    pub fn encrypt_deterministic(&self, aad: &[u8], plaintext: &[u8]) -> Vec<u8> {
        let key = self.wrapping_key();
        encrypt(&key, aad, plaintext, &mut StdRng::from_seed(keyed_hash(&key, aad, plaintext)))
    }

    /// Computes a keyed hash, so that guesses of `plaintext` cannot be tested without the key.
    ///
    /// This uses the oldest wrapping key, so the result is stable until that key is retired.
    pub fn keyed_hash(&self, purpose: &[u8], plaintext: &[u8]) -> [u8; 32] {
        keyed_hash(
            &self.rings()[KeyKind::Wrapping].oldest().seed.expect(MISSING_KEY_MESSAGE),
            purpose,
            plaintext,
        )
    }

    /// Decrypts the output of [`Self::encrypt`], trying every wrapping key that is not retired.
    /// `aad` must match.
    pub fn decrypt(&self, aad: &[u8], ciphertext: &[u8]) -> Result<Vec<u8>, DecryptError> {
        let rings = self.rings();
        let mut seeds = rings[KeyKind::Wrapping].keys.iter().filter_map(|key| key.seed);
        let error = if ciphertext.first() == Some(&SCHEME_VERSION) {
            DecryptError::AuthenticationFailed
        } else {
            DecryptError::UnknownScheme
        };
        seeds.find_map(|key| decrypt(&key, aad, ciphertext).ok()).ok_or(error)
    }

    pub fn wrapping_key(&self) -> Seed {
        self.rings()[KeyKind::Wrapping].current().seed.expect(MISSING_KEY_MESSAGE)
    }
}

fn keyed_hash(key: &Seed, purpose: &[u8], plaintext: &[u8]) -> [u8; 32] {
    let mut hasher = Sha256::new();
    for part in [key.as_slice(), purpose, plaintext] {
        hasher.update(part.len().to_be_bytes());
        hasher.update(part);
    }
    hasher.finalize().into()
}

pub fn encrypt(key: &[u8; 32], aad: &[u8], plaintext: &[u8], rng: &mut impl CryptoRng) -> Vec<u8> {
    let nonce: [u8; NONCE_BYTES] = rng.random();
    let ciphertext = XChaCha20Poly1305::new(key.into())
        .encrypt(&XNonce::from(nonce), Payload { msg: plaintext, aad })
        .expect("the cipher refuses only more than 256 GiB");
    [&[SCHEME_VERSION], nonce.as_slice(), &ciphertext].concat()
}

pub fn decrypt(key: &[u8; 32], aad: &[u8], encrypted: &[u8]) -> Result<Vec<u8>, DecryptError> {
    let rest = encrypted.strip_prefix(&[SCHEME_VERSION]).ok_or(DecryptError::UnknownScheme)?;
    let (nonce, ciphertext) =
        rest.split_first_chunk::<NONCE_BYTES>().ok_or(DecryptError::AuthenticationFailed)?;
    XChaCha20Poly1305::new(key.into())
        .decrypt(&XNonce::from(*nonce), Payload { msg: ciphertext, aad })
        .map_err(|_| DecryptError::AuthenticationFailed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decryption_rejects_wrong_key_wrong_context_and_truncation() {
        let mut rng = crate::clock::rng();
        let encrypted = encrypt(&[1; 32], b"channel/1", b"whsec_x", &mut rng);
        assert_ne!(encrypted, encrypt(&[1; 32], b"channel/1", b"whsec_x", &mut rng));
        assert_eq!(decrypt(&[1; 32], b"channel/1", &encrypted), Ok(b"whsec_x".to_vec()));
        assert_eq!(
            decrypt(&[1; 32], b"channel/2", &encrypted),
            Err(DecryptError::AuthenticationFailed)
        );
        assert_eq!(
            decrypt(&[2; 32], b"channel/1", &encrypted),
            Err(DecryptError::AuthenticationFailed)
        );
        for len in 0..encrypted.len() {
            assert!(decrypt(&[1; 32], b"channel/1", &encrypted[..len]).is_err());
        }
    }
}
