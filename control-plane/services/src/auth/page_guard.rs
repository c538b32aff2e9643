//! Verifies status page passwords, and the passes issued to visitors who have entered one.
//!
//! Attempts are rate limited per page and network, so they can't lock out other visitors. Passwords
//! are hashed one at a time, in a separate queue from sign-ins. Once a page's password has been
//! verified, later attempts are compared with a cached digest instead.

use super::password::{PasswordError, Passwords};
use super::recent::{Digest, RecentPasswords};
use crate::limits::{STATUS_GUESSES, STATUS_PAGES_KEPT, THROTTLE_ENTRIES};
use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use hyperverge_control_base::clock;
use hyperverge_control_base::keys::Keys;
use hyperverge_control_core::client_address::Network;
use hyperverge_control_core::ids::StatusPageId;
use hyperverge_control_core::rate_limit::{TokenBuckets, Rate};
use hyperverge_control_core::status_page::PagePassword;
use hyperverge_control_core::time::Timestamp;
use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

const RATE: Rate = Rate::per_minute(STATUS_GUESSES);

/// The reason why a visitor is denied access to a status page.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Refusal {
    Missing,
    Wrong,
    /// There were too many attempts. The visitor may retry after this delay.
    Wait(Duration),
    /// The password could not be checked.
    Busy,
}

/// Verifies status page passwords, with a per-process rate limiter and cache.
#[derive(Debug)]
pub struct PageGuard {
    passwords: Passwords,
    digests: RecentPasswords,
    /// Digests of verified passwords, keyed by the stored password hash.
    right: Mutex<BTreeMap<String, Digest>>,
    guesses: Mutex<TokenBuckets<(StatusPageId, Network)>>,
    began: Instant,
}

impl Default for PageGuard {
    fn default() -> Self {
        Self {
            passwords: Passwords::with_turns(1),
            digests: RecentPasswords::default(),
            right: Mutex::default(),
            guesses: Mutex::new(TokenBuckets::new(THROTTLE_ENTRIES)),
            began: clock::monotonic(),
        }
    }
}

impl PageGuard {
    /// Verifies the password entered by `visitor`, which is a page ID and a client network.
    ///
    /// The attempt is counted before verification, so that concurrent requests can't bypass the
    /// rate limit.
    pub async fn check(
        &self,
        visitor: (StatusPageId, Network),
        stored: &PagePassword,
        entered: &str,
    ) -> Result<(), Refusal> {
        let now = clock::monotonic() - self.began;
        lock(&self.guesses).try_acquire(visitor, RATE, now).map_err(Refusal::Wait)?;
        let result = match self.matches(stored, entered).await {
            Ok(true) => Ok(()),
            Ok(false) => return Err(Refusal::Wrong),
            Err(_) => Err(Refusal::Busy),
        };
        lock(&self.guesses).refund(&visitor, RATE);
        result
    }

    async fn matches(&self, stored: &PagePassword, entered: &str) -> Result<bool, PasswordError> {
        let digest = self.digests.digest(&stored.hash, entered);
        let known = lock(&self.right).get(&stored.hash).copied();
        if let Some(right) = known {
            return Ok(right == digest);
        }

        let hash = stored.hash.clone();
        let is_right =
            self.passwords.matches(entered.to_owned(), Some(hash.clone()), false).await?;
        if is_right {
            let mut right = lock(&self.right);
            if right.len() >= STATUS_PAGES_KEPT {
                right.pop_first();
            }
            right.insert(hash, digest);
        }
        Ok(is_right)
    }
}

/// Issues a pass that grants access to the page until `expires_at`, or until its password changes.
pub fn pass(keys: &Keys, stored: &PagePassword, until: Timestamp) -> String {
    BASE64_URL_SAFE_NO_PAD
        .encode(keys.encrypt(place(stored).as_bytes(), &until.as_millis().to_be_bytes()))
}

/// Returns `true` if `token` is an unexpired pass for the page's current password.
pub fn is_pass(keys: &Keys, stored: &PagePassword, text: &str, now: Timestamp) -> bool {
    let sealed = BASE64_URL_SAFE_NO_PAD.decode(text).unwrap_or_default();
    let until = keys.decrypt(place(stored).as_bytes(), &sealed).unwrap_or_default();
    <[u8; 8]>::try_from(until)
        .is_ok_and(|until| now < Timestamp::from_millis(i64::from_be_bytes(until)))
}

fn place(stored: &PagePassword) -> String {
    format!("status-pass/{}", stored.hash)
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pass_ends_at_its_time_and_with_its_password() {
        let keys = Keys::generate(&mut clock::rng());
        let [one, other] = ["a", "b"]
            .map(|hash| PagePassword { hash: hash.into(), set_at: Timestamp::UNIX_EPOCH });
        let text = pass(&keys, &one, Timestamp::from_millis(7));
        assert!(is_pass(&keys, &one, &text, Timestamp::from_millis(6)));
        assert!(
            !is_pass(&keys, &one, &text, Timestamp::from_millis(7))
                && !is_pass(&keys, &other, &text, Timestamp::from_millis(6))
        );
        assert!(!is_pass(&keys, &one, "", Timestamp::UNIX_EPOCH));
    }
}
