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

const SCHEME: u8 = 1;
const NONCE_BYTES: usize = 24;
const HELD: &str = "every process has a wrapping key";

/// The error returned when a stored secret cannot be decrypted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum SealError {
    #[error("sealed secret is of an unknown scheme")]
    Scheme,
    #[error("cannot decrypt the secret: wrong wrapping key, wrong row, or damaged")]
    Open,
}

impl Keys {
    /// Encrypts `plaintext` for storage.
    ///
    /// `aad` binds the ciphertext to its row, such as `channel/<organisation>/<id>`, so that it
    /// cannot be moved to another row.
    pub fn seal(&self, aad: &[u8], plain: &[u8]) -> Vec<u8> {
        seal(&self.wrapping(), aad, plain, &mut crate::clock::rng())
    }

    /// Like [`Self::encrypt`], but the same input always produces the same ciphertext. Use this for
    /// messages that are retried with the same ID.
    pub fn seal_repeatably(&self, aad: &[u8], plain: &[u8]) -> Vec<u8> {
        let key = self.wrapping();
        seal(&key, aad, plain, &mut StdRng::from_seed(hash(&key, aad, plain)))
    }

    /// Computes a keyed hash, so that guesses of `plaintext` cannot be tested without the key.
    ///
    /// This uses the oldest wrapping key, so the result is stable until that key is retired.
    pub fn hash(&self, purpose: &[u8], plain: &[u8]) -> [u8; 32] {
        hash(&self.rings()[KeyKind::Wrapping].oldest().seed.expect(HELD), purpose, plain)
    }

    /// Decrypts the output of [`Self::encrypt`], trying every wrapping key that is not retired.
    /// `aad` must match.
    pub fn open_sealed(&self, aad: &[u8], sealed: &[u8]) -> Result<Vec<u8>, SealError> {
        let rings = self.rings();
        let mut seeds = rings[KeyKind::Wrapping].keys.iter().filter_map(|key| key.seed);
        let error =
            if sealed.first() == Some(&SCHEME) { SealError::Open } else { SealError::Scheme };
        seeds.find_map(|key| open(&key, aad, sealed).ok()).ok_or(error)
    }

    pub fn wrapping(&self) -> Seed {
        self.rings()[KeyKind::Wrapping].current().seed.expect(HELD)
    }
}

fn hash(key: &Seed, purpose: &[u8], plain: &[u8]) -> [u8; 32] {
    let mut hash = Sha256::new();
    for part in [key.as_slice(), purpose, plain] {
        hash.update(part.len().to_be_bytes());
        hash.update(part);
    }
    hash.finalize().into()
}

pub fn seal(key: &[u8; 32], aad: &[u8], plain: &[u8], rng: &mut impl CryptoRng) -> Vec<u8> {
    let nonce: [u8; NONCE_BYTES] = rng.random();
    let sealed = XChaCha20Poly1305::new(key.into())
        .encrypt(XNonce::from_slice(&nonce), Payload { msg: plain, aad })
        .expect("the cipher refuses only more than 256 GiB");
    [&[SCHEME], nonce.as_slice(), &sealed].concat()
}

pub fn open(key: &[u8; 32], aad: &[u8], sealed: &[u8]) -> Result<Vec<u8>, SealError> {
    let rest = sealed.strip_prefix(&[SCHEME]).ok_or(SealError::Scheme)?;
    let (nonce, sealed) = rest.split_at_checked(NONCE_BYTES).ok_or(SealError::Open)?;
    XChaCha20Poly1305::new(key.into())
        .decrypt(XNonce::from_slice(nonce), Payload { msg: sealed, aad })
        .map_err(|_| SealError::Open)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_secret_opens_only_whole_with_its_key_in_its_place() {
        let mut rng = crate::clock::rng();
        let sealed = seal(&[1; 32], b"channel/1", b"whsec_x", &mut rng);
        assert_ne!(sealed, seal(&[1; 32], b"channel/1", b"whsec_x", &mut rng));
        assert_eq!(open(&[1; 32], b"channel/1", &sealed), Ok(b"whsec_x".to_vec()));
        assert_eq!(open(&[1; 32], b"channel/2", &sealed), Err(SealError::Open));
        assert_eq!(open(&[2; 32], b"channel/1", &sealed), Err(SealError::Open));
        for cut in 0..sealed.len() {
            assert!(open(&[1; 32], b"channel/1", &sealed[..cut]).is_err());
        }
    }
}
