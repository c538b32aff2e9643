//! Stored secrets: `1 ‖ nonce (24) ‖ XChaCha20-Poly1305`.
//!
//! The nonce is random, because 24 bytes are enough for any number of secrets. The first byte names
//! the scheme, so that a later one can exist beside it.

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

/// A stored secret cannot be decrypted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum SealError {
    #[error("sealed secret is of an unknown scheme")]
    Scheme,
    #[error("cannot decrypt the secret: wrong wrapping key, wrong row, or damaged")]
    Open,
}

impl Keys {
    /// Encrypts `plain` for storage. `aad` binds the result to its row
    /// (`channel/<organisation>/<id>`), so that nobody can move it to another one.
    pub fn seal(&self, aad: &[u8], plain: &[u8]) -> Vec<u8> {
        seal(&self.wrapping(), aad, plain, &mut crate::clock::rng())
    }

    /// Like [`Self::seal`], but the same text always gives the same result. Use it for what is sent
    /// again with the same id.
    pub fn seal_repeatably(&self, aad: &[u8], plain: &[u8]) -> Vec<u8> {
        let key = self.wrapping();
        seal(&key, aad, plain, &mut StdRng::from_seed(hash(&key, aad, plain)))
    }

    /// A hash with the oldest wrapping key, so it stays the same until that is retired. Without the
    /// key, nobody can test a guess of `plain`.
    pub fn hash(&self, purpose: &[u8], plain: &[u8]) -> [u8; 32] {
        hash(&self.rings()[KeyKind::Wrapping].oldest().seed.expect(HELD), purpose, plain)
    }

    /// Decrypts what [`Self::seal`] returned for the same `aad`, with any key that is not retired.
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
