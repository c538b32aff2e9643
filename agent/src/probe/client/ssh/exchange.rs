//! SSH key exchange methods: elliptic curves (RFC 5656, RFC 8731), and post-quantum hybrids with
//! X25519.

use super::packet::{put_mpint, put_string};
use crate::clock;
use crate::probe::tls;
use ml_kem::MlKem768;
use ml_kem::kem::{Decapsulate, Kem, KeyExport};
use ring::digest::{Algorithm, Digest, SHA256, SHA384, SHA512, digest};
use rustls::NamedGroup;
use rustls::crypto::ActiveKeyExchange;

const X25519_BYTES: usize = 32;

/// A supported key exchange.
#[derive(Debug)]
pub(super) struct Method {
    pub(super) name: &'static str,
    group: NamedGroup,
    hash: &'static Algorithm,
    post_quantum: Option<fn() -> PostQuantumKey>,
}

/// Supported methods, cheapest first. Strength doesn't matter, because the session never carries
/// data.
pub(super) static METHODS: [Method; 8] = [
    Method::curve("curve25519-sha256", NamedGroup::X25519, &SHA256),
    Method::curve("curve25519-sha256@libssh.org", NamedGroup::X25519, &SHA256),
    Method::curve("ecdh-sha2-nistp256", NamedGroup::secp256r1, &SHA256),
    Method::curve("ecdh-sha2-nistp384", NamedGroup::secp384r1, &SHA384),
    Method::curve("ecdh-sha2-nistp521", NamedGroup::secp521r1, &SHA512),
    Method::hybrid("mlkem768x25519-sha256", ml_kem_768, &SHA256),
    Method::hybrid("sntrup761x25519-sha512", sntrup_761, &SHA512),
    Method::hybrid("sntrup761x25519-sha512@openssh.com", sntrup_761, &SHA512),
];

/// Turns the server's ciphertext into the shared secret.
type Decapsulation = Box<dyn FnOnce(&[u8]) -> Option<Vec<u8>> + Send>;

struct PostQuantumKey {
    public_key: Vec<u8>,
    decapsulate: Decapsulation,
}

/// A key exchange in progress.
pub(super) struct Exchange {
    /// The client's ephemeral public key.
    pub(super) public_key: Vec<u8>,
    hash: &'static Algorithm,
    curve: Box<dyn ActiveKeyExchange>,
    decapsulate: Option<Decapsulation>,
}

impl Method {
    const fn curve(name: &'static str, group: NamedGroup, hash: &'static Algorithm) -> Self {
        Self { name, group, hash, post_quantum: None }
    }

    const fn hybrid(
        name: &'static str,
        key: fn() -> PostQuantumKey,
        hash: &'static Algorithm,
    ) -> Self {
        Self { name, group: NamedGroup::X25519, hash, post_quantum: Some(key) }
    }

    /// Generates ephemeral keys. Returns `None` if the random number generator is unavailable.
    pub(super) fn start(&self) -> Option<Exchange> {
        let curve =
            tls::groups().into_iter().find(|group| group.name() == self.group)?.start().ok()?;
        let key = self.post_quantum.map(|generate| generate());
        let (public, decapsulate) = key.map(|key| (key.public_key, key.decapsulate)).unzip();
        let public_key = [&public.unwrap_or_default(), curve.pub_key()].concat();
        Some(Exchange { public_key, hash: self.hash, curve, decapsulate })
    }
}

impl Exchange {
    /// Completes the exchange, and returns the exchange hash that the server signs.
    ///
    /// `transcript` contains both version strings, both `KEXINIT` messages and the host key.
    pub(super) fn finish(self, transcript: [&[u8]; 5], server_public: &[u8]) -> Option<Digest> {
        let mut hash_input = Vec::new();
        for part in transcript.into_iter().chain([&self.public_key, server_public]) {
            put_string(&mut hash_input, part);
        }
        match self.decapsulate {
            None => {
                put_mpint(&mut hash_input, self.curve.complete(server_public).ok()?.secret_bytes())
            }
            Some(decapsulate) => {
                let (ciphertext, point) = server_public.split_last_chunk::<X25519_BYTES>()?;
                let curve = self.curve.complete(point).ok()?;
                let combined_secret = [&decapsulate(ciphertext)?, curve.secret_bytes()].concat();
                put_string(&mut hash_input, digest(self.hash, &combined_secret).as_ref());
            }
        }
        Some(digest(self.hash, &hash_input))
    }
}

fn ml_kem_768() -> PostQuantumKey {
    let (private, public) = MlKem768::generate_keypair_from_rng(&mut clock::rng());
    let decapsulate =
        move |ciphertext: &[u8]| Some(private.decapsulate_slice(ciphertext).ok()?.to_vec());
    PostQuantumKey { public_key: public.to_bytes().to_vec(), decapsulate: Box::new(decapsulate) }
}

fn sntrup_761() -> PostQuantumKey {
    let (public, private) = sntrup761::generate_key(clock::rng());
    let decapsulate = move |ciphertext: &[u8]| {
        Some(private.decapsulate(&ciphertext.try_into().ok()?).as_ref().to_vec())
    };
    PostQuantumKey { public_key: public.as_ref().to_vec(), decapsulate: Box::new(decapsulate) }
}
