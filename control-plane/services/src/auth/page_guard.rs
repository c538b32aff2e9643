//! Verifies status page passwords, and the access tokens ("passes") issued to visitors who have
//! entered the password.
//!
//! Attempts are rate limited per page and network, so they can't lock out other visitors. Passwords
//! are hashed one at a time, in a separate queue from sign-ins. Once a page's password has been
//! verified, later attempts are compared with a cached digest instead.

use super::password::{PasswordError, Passwords};
use super::recent::{Digest, RecentPasswords};
use crate::limits::{
    MAX_CACHED_STATUS_PAGES, MAX_THROTTLE_ENTRIES, PAGE_PASSWORD_ATTEMPTS_PER_MINUTE,
};
use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use hyperverge_control_base::clock;
use hyperverge_control_base::keys::Keys;
use hyperverge_control_core::client_address::Network;
use hyperverge_control_core::ids::StatusPageId;
use hyperverge_control_core::rate_limit::{Rate, TokenBuckets};
use hyperverge_control_core::status_page::PagePassword;
use hyperverge_control_core::time::Timestamp;
use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

const ATTEMPT_RATE: Rate = Rate::per_minute(PAGE_PASSWORD_ATTEMPTS_PER_MINUTE);

/// The reason why a visitor is denied access to a status page.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PageAccessError {
    MissingPassword,
    WrongPassword,
    /// There were too many attempts. The visitor may retry after this delay.
    RateLimited(Duration),
    /// The password could not be checked.
    Busy,
}

/// Verifies status page passwords, with a per-process rate limiter and cache.
#[derive(Debug)]
pub struct PageGuard {
    passwords: Passwords,
    digests: RecentPasswords,
    /// Digests of verified passwords, keyed by the stored password hash.
    verified_digests: Mutex<BTreeMap<String, Digest>>,
    attempts: Mutex<TokenBuckets<(StatusPageId, Network)>>,
    epoch: Instant,
}

impl Default for PageGuard {
    fn default() -> Self {
        Self {
            passwords: Passwords::with_concurrency(1),
            digests: RecentPasswords::default(),
            verified_digests: Mutex::default(),
            attempts: Mutex::new(TokenBuckets::new(MAX_THROTTLE_ENTRIES)),
            epoch: clock::monotonic(),
        }
    }
}

impl PageGuard {
    /// Verifies the password entered by `visitor`, which is a page ID and a client network.
    ///
    /// The attempt is counted before verification, so that concurrent requests can't bypass the
    /// rate limit.
    pub async fn verify_password(
        &self,
        visitor: (StatusPageId, Network),
        stored_password: &PagePassword,
        entered_password: &str,
    ) -> Result<(), PageAccessError> {
        let now = clock::monotonic() - self.epoch;
        lock(&self.attempts)
            .try_acquire(visitor, ATTEMPT_RATE, now)
            .map_err(PageAccessError::RateLimited)?;
        let result = match self.matches(stored_password, entered_password).await {
            Ok(true) => Ok(()),
            Ok(false) => return Err(PageAccessError::WrongPassword),
            Err(_) => Err(PageAccessError::Busy),
        };
        lock(&self.attempts).refund(&visitor, ATTEMPT_RATE);
        result
    }

    async fn matches(
        &self,
        stored_password: &PagePassword,
        entered_password: &str,
    ) -> Result<bool, PasswordError> {
        let digest = self.digests.digest(&stored_password.hash, entered_password);
        let cached_digest = lock(&self.verified_digests).get(&stored_password.hash).copied();
        if let Some(expected) = cached_digest {
            return Ok(expected == digest);
        }

        let hash = stored_password.hash.clone();
        let is_correct =
            self.passwords.verify(entered_password.to_owned(), Some(hash.clone()), false).await?;
        if is_correct {
            let mut verified_digests = lock(&self.verified_digests);
            if verified_digests.len() >= MAX_CACHED_STATUS_PAGES {
                verified_digests.pop_first();
            }
            verified_digests.insert(hash, digest);
        }
        Ok(is_correct)
    }
}

/// Issues a token that grants access to a status page until `expires_at`, or until the page's
/// password changes.
pub fn issue_page_token(
    keys: &Keys,
    stored_password: &PagePassword,
    expires_at: Timestamp,
) -> String {
    BASE64_URL_SAFE_NO_PAD.encode(keys.encrypt(
        encryption_context(stored_password).as_bytes(),
        &expires_at.as_millis().to_be_bytes(),
    ))
}

/// Returns `true` if `token` has not expired and was issued for the page's current password.
pub fn is_valid_page_token(
    keys: &Keys,
    stored_password: &PagePassword,
    token: &str,
    now: Timestamp,
) -> bool {
    let ciphertext = BASE64_URL_SAFE_NO_PAD.decode(token).unwrap_or_default();
    let plaintext = keys
        .decrypt(encryption_context(stored_password).as_bytes(), &ciphertext)
        .unwrap_or_default();
    <[u8; 8]>::try_from(plaintext)
        .is_ok_and(|expires_at| now < Timestamp::from_millis(i64::from_be_bytes(expires_at)))
}

fn encryption_context(stored_password: &PagePassword) -> String {
    format!("status-pass/{}", stored_password.hash)
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn page_token_is_invalid_after_expiry_or_password_change() {
        let keys = Keys::generate(&mut clock::rng());
        let [password, new_password] = ["a", "b"]
            .map(|hash| PagePassword { hash: hash.into(), set_at: Timestamp::UNIX_EPOCH });
        let token = issue_page_token(&keys, &password, Timestamp::from_millis(7));
        assert!(is_valid_page_token(&keys, &password, &token, Timestamp::from_millis(6)));
        assert!(
            !is_valid_page_token(&keys, &password, &token, Timestamp::from_millis(7))
                && !is_valid_page_token(&keys, &new_password, &token, Timestamp::from_millis(6))
        );
        assert!(!is_valid_page_token(&keys, &password, "", Timestamp::UNIX_EPOCH));
    }
}
