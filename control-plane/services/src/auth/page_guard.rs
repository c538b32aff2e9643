//! Checks the passwords of status pages, and the passes of visitors who have entered one.
//!
//! Guesses count only for their page and network, so they lock nobody else out. They are hashed one
//! at a time, apart from sign-ins. Once a page's password was right, its digest decides without a hash.

use super::password::{PasswordError, Passwords};
use super::recent::{Digest, RecentPasswords};
use crate::limits::{STATUS_GUESSES, STATUS_PAGES_KEPT, THROTTLE_ENTRIES};
use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use hyperverge_control_base::clock;
use hyperverge_control_base::keys::Keys;
use hyperverge_control_core::client_address::Network;
use hyperverge_control_core::ids::StatusPageId;
use hyperverge_control_core::rate_limit::{Buckets, Rate};
use hyperverge_control_core::status_page::PagePassword;
use hyperverge_control_core::time::Timestamp;
use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

const RATE: Rate = Rate::per_minute(STATUS_GUESSES);

/// Why a visitor is not admitted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Refusal {
    Missing,
    Wrong,
    /// Too many guesses. The next one may come after this time.
    Wait(Duration),
    /// The password could not be checked.
    Busy,
}

/// What this process knows of guesses and right passwords.
#[derive(Debug)]
pub struct PageGuard {
    passwords: Passwords,
    digests: RecentPasswords,
    /// By the stored hash.
    right: Mutex<BTreeMap<String, Digest>>,
    guesses: Mutex<Buckets<(StatusPageId, Network)>>,
    began: Instant,
}

impl Default for PageGuard {
    fn default() -> Self {
        Self {
            passwords: Passwords::with_turns(1),
            digests: RecentPasswords::default(),
            right: Mutex::default(),
            guesses: Mutex::new(Buckets::new(THROTTLE_ENTRIES)),
            began: clock::monotonic(),
        }
    }
}

impl PageGuard {
    /// Checks what somebody in a network has entered for a page. A guess counts before it is checked,
    /// so that a thousand at once cannot pass.
    pub async fn check(
        &self,
        visitor: (StatusPageId, Network),
        stored: &PagePassword,
        entered: &str,
    ) -> Result<(), Refusal> {
        let now = clock::monotonic() - self.began;
        lock(&self.guesses).take(visitor, RATE, now).map_err(Refusal::Wait)?;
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

/// A text that admits its holder before `until`, for as long as the page has this password.
pub fn pass(keys: &Keys, stored: &PagePassword, until: Timestamp) -> String {
    BASE64_URL_SAFE_NO_PAD
        .encode(keys.seal(place(stored).as_bytes(), &until.as_millis().to_be_bytes()))
}

/// Whether `text` is such a pass at `now`.
pub fn is_pass(keys: &Keys, stored: &PagePassword, text: &str, now: Timestamp) -> bool {
    let sealed = BASE64_URL_SAFE_NO_PAD.decode(text).unwrap_or_default();
    let until = keys.open_sealed(place(stored).as_bytes(), &sealed).unwrap_or_default();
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
