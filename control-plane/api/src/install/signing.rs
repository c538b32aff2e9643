//! Signs scripts in the format that `bootstrap-v1.sh` verifies.
//!
//! Signing keys are derived from link keys, so every replica has them, and a command stays valid for
//! as long as its enrolment token's keys. They use ECDSA P-256, because the `openssl` command can't
//! verify Ed25519 before version 3. Saved commands depend on the derivation, so it must not change.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use hyperverge_control_base::keys::{Keys, Seed, derive_p256_key};
use p256::ecdsa::signature::Signer;
use p256::ecdsa::{Signature, SigningKey};
use sha2::{Digest, Sha256};

const DERIVATION_LABEL: &[u8] = b"hyperverge install script key\0";
/// The DER encoding of a P-256 `SubjectPublicKeyInfo`, up to the uncompressed point.
const PUBLIC_KEY_PREFIX: &[u8] = b"\x30\x59\x30\x13\x06\x07\x2a\x86\x48\xce\x3d\x02\x01\
    \x06\x08\x2a\x86\x48\xce\x3d\x03\x01\x07\x03\x42\x00";

/// A key that signs the install and upgrade scripts.
pub(super) struct ScriptKey(SigningKey);

impl ScriptKey {
    /// Returns the key for new commands.
    pub(super) fn current(keys: &Keys) -> Self {
        Self::derive(&keys.current_link_seed())
    }

    /// Returns the key with the given ID, unless its link key has been retired.
    pub(super) fn find(keys: &Keys, id: &str) -> Option<Self> {
        keys.link_seeds().iter().map(Self::derive).find(|key| key.id() == id)
    }

    fn derive(link_seed: &Seed) -> Self {
        Self(derive_p256_key(DERIVATION_LABEL, link_seed))
    }

    /// Returns the hex-encoded SHA-256 of the public key.
    pub(super) fn id(&self) -> String {
        hex::encode(Sha256::digest(self.public_key_der()))
    }

    /// Returns the script, preceded by the public key and the signature. A single response stays
    /// consistent while replicas run different versions.
    pub(super) fn sign(&self, name: &str, script: &str) -> String {
        let signature: Signature = self.0.sign(format!("{name}\n{script}").as_bytes());
        let signature = STANDARD.encode(signature.to_der().as_bytes());
        format!("{}\n{signature}\n{script}", STANDARD.encode(self.public_key_der()))
    }

    fn public_key_der(&self) -> Vec<u8> {
        [PUBLIC_KEY_PREFIX, self.0.verifying_key().to_sec1_point(false).as_bytes()].concat()
    }
}
