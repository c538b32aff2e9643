//! A cache of recently verified passwords.
//!
//! Without this cache, a client that sends its password with every request would need an Argon2
//! hash each time. Only an HMAC digest is kept, using a random per-process key. The digest covers
//! the stored hash, so password changes take effect immediately.

use crate::limits::{PASSWORD_CACHE_CAPACITY, PASSWORD_CACHE_TTL};
use hmac::{Hmac, KeyInit, Mac};
use rand::RngExt;
use sha2::Sha256;
use std::collections::HashMap;
use std::sync::Mutex;
use std::time::Instant;

/// A keyed digest of a password and its account's stored hash.
pub type Digest = [u8; 32];

/// A cache of password digests and when each was last verified.
#[derive(Debug)]
pub struct RecentPasswords {
    key: [u8; 32],
    verified_at: Mutex<HashMap<Digest, Instant>>,
}

impl Default for RecentPasswords {
    fn default() -> Self {
        Self { key: hyperverge_control_base::clock::rng().random(), verified_at: Mutex::default() }
    }
}

impl RecentPasswords {
    /// Returns the digest of `password` for the account whose password hash is `stored_hash`.
    pub fn digest(&self, stored_hash: &str, password: &str) -> Digest {
        let mut mac =
            Hmac::<Sha256>::new_from_slice(&self.key).expect("HMAC takes a key of any length");
        mac.update(stored_hash.as_bytes());
        mac.update(&[0]);
        mac.update(password.as_bytes());
        mac.finalize().into_bytes().into()
    }

    /// Returns `true` if the password with this digest was verified recently.
    pub fn contains(&self, digest: &Digest, now: Instant) -> bool {
        let entries = self.lock();
        entries.get(digest).is_some_and(|verified_at| {
            now.saturating_duration_since(*verified_at) < PASSWORD_CACHE_TTL
        })
    }

    /// Records that the password with this digest has been verified.
    pub fn insert(&self, digest: Digest, now: Instant) {
        let mut entries = self.lock();
        if entries.len() >= PASSWORD_CACHE_CAPACITY {
            entries.retain(|_, verified_at| {
                now.saturating_duration_since(*verified_at) < PASSWORD_CACHE_TTL
            });
        }
        if entries.len() < PASSWORD_CACHE_CAPACITY {
            entries.insert(digest, now);
        }
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, HashMap<Digest, Instant>> {
        self.verified_at.lock().unwrap_or_else(std::sync::PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    #[test]
    fn cached_password_is_per_account_and_expires() {
        let cache = RecentPasswords::default();
        let now = hyperverge_control_base::clock::monotonic();
        cache.insert(cache.digest("stored", "password"), now);
        let is_cached =
            |stored_hash, password, at| cache.contains(&cache.digest(stored_hash, password), at);
        assert!(is_cached("stored", "password", now + PASSWORD_CACHE_TTL - Duration::from_secs(1)));
        assert!(!is_cached("stored", "password", now + PASSWORD_CACHE_TTL));
        assert!(!is_cached("changed", "password", now) && !is_cached("stored", "other", now));
    }
}
