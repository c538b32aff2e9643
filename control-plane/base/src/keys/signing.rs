//! Which key signs for whom during a rotation.

use super::ring::Key;
use super::{Fingerprints, KeyKind, Keys};
use ed25519_dalek::{SigningKey, VerifyingKey};

const HELD: &str = "every process has a link key, a session key and a public assignment key";

/// The keys of an enrolment token.
#[derive(Debug)]
pub struct TokenKeys {
    pub link: Vec<VerifyingKey>,
    pub assignment: VerifyingKey,
    pub fingerprints: Fingerprints,
}

impl Keys {
    /// The key of the link's handshake. A gateway shows it before it knows the agent, so it is the
    /// oldest one, which every agent knows.
    pub fn link(&self) -> SigningKey {
        self.rings()[KeyKind::Link].oldest().signing().expect(HELD)
    }

    /// The public halves of the old keys and the current one, the oldest first.
    pub fn public(&self, kind: KeyKind) -> Vec<VerifyingKey> {
        self.rings()[kind].active().iter().filter_map(|key| key.public).collect()
    }

    /// The newest assignment key that an agent trusts. `None` in a process that is only `api`.
    pub fn assignment(&self, trusted: &Fingerprints) -> Option<SigningKey> {
        let ring = &self.rings()[KeyKind::Assignment];
        let newest = ring.keys.iter().rfind(|key| trusted.contains(&key.fingerprint));
        newest.unwrap_or(ring.oldest()).signing()
    }

    /// Whether an agent trusts any key of this kind that is not retired.
    pub fn serves(&self, kind: KeyKind, trusted: &Fingerprints) -> bool {
        self.rings()[kind].keys.iter().any(|key| trusted.trusts(&key.fingerprint))
    }

    /// Keys with which an agent works before and after the old ones are retired.
    pub fn for_token(&self) -> TokenKeys {
        let rings = self.rings();
        let (link, assignment) =
            (rings[KeyKind::Link].active(), rings[KeyKind::Assignment].current());
        TokenKeys {
            link: link.iter().filter_map(|key| key.public).collect(),
            assignment: assignment.public.expect(HELD),
            fingerprints: link.iter().chain([assignment]).map(|key| &key.fingerprint).collect(),
        }
    }

    /// Signs access tokens.
    pub fn session(&self) -> SigningKey {
        self.rings()[KeyKind::Session].current().signing().expect(HELD)
    }

    /// The session key whose fingerprint begins with `key_id`.
    pub fn session_public(&self, key_id: &str) -> Option<VerifyingKey> {
        let is_named = |key: &&Key| key.fingerprint.starts_with(key_id);
        self.rings()[KeyKind::Session].keys.iter().find(is_named)?.public
    }
}
