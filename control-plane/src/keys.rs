//! This installation's keys.
//!
//! | key | signs or encrypts | needed by |
//! |---|---|---|
//! | link | the QUIC handshake | gateway; the API puts its public half into tokens |
//! | assignment | assignment sets | scheduler; never a process that is only `api` |
//! | session | access tokens | api |
//! | wrapping | stored secrets (XChaCha20-Poly1305) | every role |
//!
//! They are separate, so that a stolen key of one role does not reveal the others. Anyone with the
//! assignment key controls what agents do.
//!
//! | file | does |
//! |---|---|
//! | `keys/files.rs` | reads key files, and creates them at the first start |
//! | `keys/next.rs` | replaces the wrapping key |
//! | `startup/known_keys.rs` | compares the keys with the database |

mod files;
mod next;
pub(crate) mod seal;
mod texts;

pub use files::{Absent, KeyFileError, given, open};
pub use next::NextKey;
pub use seal::SealError;
pub use texts::{KeyFile, KeyTexts};

use ed25519_dalek::{SigningKey, VerifyingKey};
use hyperverge_protocol::identity::{self, Fingerprint};
use rand::rngs::StdRng;
use rand::{CryptoRng, RngExt, SeedableRng};
use sha2::{Digest, Sha256};

/// The keys of one process.
#[derive(Clone)]
pub struct Keys {
    link: SigningKey,
    assignment: Option<SigningKey>,
    assignment_public: VerifyingKey,
    session: SigningKey,
    wrapping: [u8; 32],
}

impl Keys {
    /// Creates new keys. Tests use this with a seeded generator.
    pub fn generate(rng: &mut impl CryptoRng) -> Self {
        let assignment = SigningKey::generate(rng);
        Self {
            link: SigningKey::generate(rng),
            assignment_public: assignment.verifying_key(),
            assignment: Some(assignment),
            session: SigningKey::generate(rng),
            wrapping: rng.random(),
        }
    }

    /// The key of the link's TLS handshake.
    pub fn link(&self) -> &SigningKey {
        &self.link
    }

    /// Signs assignment sets. `None` in a process that is only `api`.
    pub fn assignment(&self) -> Option<&SigningKey> {
        self.assignment.as_ref()
    }

    /// The public half, which enrolment tokens contain. Every process has it.
    pub fn assignment_public(&self) -> &VerifyingKey {
        &self.assignment_public
    }

    /// Signs access tokens.
    pub fn session(&self) -> &SigningKey {
        &self.session
    }

    /// Encrypts `plain` for storage. `aad` binds the result to its row
    /// (`channel/<organisation>/<id>`), so that nobody can move it to another one.
    pub fn seal(&self, aad: &[u8], plain: &[u8]) -> Vec<u8> {
        seal::seal(&self.wrapping, aad, plain, &mut crate::clock::rng())
    }

    /// Like [`Self::seal`], but the same text always gives the same result. Use it for what is sent
    /// again with the same id.
    pub fn seal_repeatably(&self, aad: &[u8], plain: &[u8]) -> Vec<u8> {
        let mut rng = StdRng::from_seed(self.hash(aad, plain));
        seal::seal(&self.wrapping, aad, plain, &mut rng)
    }

    /// A hash with the wrapping key. Without the key, nobody can test a guess of `plain`.
    pub fn hash(&self, purpose: &[u8], plain: &[u8]) -> [u8; 32] {
        let mut hash = Sha256::new();
        for part in [self.wrapping.as_slice(), purpose, plain] {
            hash.update(part.len().to_be_bytes());
            hash.update(part);
        }
        hash.finalize().into()
    }

    /// Decrypts what [`Self::seal`] returned for the same `aad`.
    pub fn open_sealed(&self, aad: &[u8], sealed: &[u8]) -> Result<Vec<u8>, SealError> {
        seal::open(&self.wrapping, aad, sealed)
    }

    /// Names and fingerprints, as in `key_fingerprints`. The wrapping key has no public half, so
    /// its fingerprint is a hash with its own prefix.
    pub(crate) fn fingerprints(&self) -> [(&'static str, String); 4] {
        [
            ("link", identity::fingerprint(&self.link).to_string()),
            ("assignment", Fingerprint::of(&self.assignment_public).to_string()),
            ("session", identity::fingerprint(&self.session).to_string()),
            ("wrapping", self.wrapping_fingerprint()),
        ]
    }

    pub(crate) fn wrapping_fingerprint(&self) -> String {
        wrapping_fingerprint(&self.wrapping)
    }
}

fn wrapping_fingerprint(key: &[u8; 32]) -> String {
    let mut hash = Sha256::new();
    hash.update(b"hyperverge wrapping key\0");
    hash.update(key);
    hex::encode(hash.finalize())
}

impl std::fmt::Debug for Keys {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Keys")
            .field("link", &identity::fingerprint(&self.link))
            .field("assignment", &Fingerprint::of(&self.assignment_public))
            .field("session", &identity::fingerprint(&self.session))
            .finish_non_exhaustive()
    }
}
