//! Rate limits password attempts.
//!
//! The limits are tracked per process, in a bounded amount of memory. An IP address is *known* if
//! the account has signed in from it before.
//!
//! | Limit | Known address | Other addresses |
//! |---|---|---|
//! | Per account and network: backoff doubling from 1 s to 15 min | Yes | Yes |
//! | Per network: 10 attempts per minute, across all accounts | No | Yes |
//! | Per account: 30 attempts per minute, across all networks | No | Yes |
//!
//! As a result, users can't be locked out at a known address, either by attempts from elsewhere or
//! by attempts on other accounts from that address.
//!
//! An attempt is counted before its password is verified, so that concurrent requests can't bypass
//! the limits. Successful attempts are refunded.

mod delay;

use crate::limits;
use delay::Delay;
use hyperverge_control_base::clock;
use hyperverge_control_core::client_address::Network;
use hyperverge_control_core::rate_limit::{TokenBuckets, Rate};
use std::collections::HashMap;
use std::sync::Mutex;
use std::time::{Duration, Instant};

const NETWORK_RATE: Rate = Rate::per_minute(10);
const ACCOUNT_RATE: Rate = Rate::per_minute(30);

/// The account and client network of a sign-in attempt.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Origin {
    /// The account's email address.
    pub account: String,
    pub network: Network,
    /// Whether the account has signed in from this network before.
    pub is_known: bool,
}

/// The rate limiter for sign-in attempts.
#[derive(Debug, Default)]
pub struct Throttle(Mutex<Counts>);

type Delays = HashMap<(String, Network), Delay>;

#[derive(Debug)]
struct Counts {
    /// Backoff state for known addresses. Kept separate from `delays`, so that a flood of attempts
    /// from new addresses can't evict these entries.
    known_delays: Delays,
    delays: Delays,
    networks: TokenBuckets<Network>,
    accounts: TokenBuckets<String>,
    /// The instant from which the token buckets measure time.
    began: Instant,
}

impl Default for Counts {
    fn default() -> Self {
        Self {
            known_delays: Delays::new(),
            delays: Delays::new(),
            networks: TokenBuckets::new(limits::THROTTLE_ENTRIES),
            accounts: TokenBuckets::new(limits::THROTTLE_ENTRIES),
            began: clock::monotonic(),
        }
    }
}

impl Throttle {
    /// Counts an attempt, or returns how long to wait if it exceeds a limit.
    pub fn attempt(&self, origin: &Origin, now: Instant) -> Result<(), Duration> {
        let mut counts = self.lock();
        let wait = counts.wait(origin, now);
        if !wait.is_zero() {
            return Err(wait);
        }

        if !origin.is_known {
            let now = now.saturating_duration_since(counts.began);
            counts.networks.try_acquire(origin.network, NETWORK_RATE, now)?;
            counts.accounts.try_acquire(origin.account.clone(), ACCOUNT_RATE, now)?;
        }

        let delays = counts.delays(origin);
        make_room(delays);
        delays.entry(origin.key()).or_insert(Delay::none(now)).add_failure(now);
        Ok(())
    }

    /// Refunds a successful attempt and clears the preceding failures.
    pub fn succeeded(&self, origin: &Origin) {
        let mut counts = self.lock();
        counts.delays(origin).remove(&origin.key());
        counts.give_back(origin);
    }

    /// Restarts the backoff once an attempt has failed, since verification can take a while on a
    /// busy server.
    pub fn failed(&self, origin: &Origin, now: Instant) {
        if let Some(delay) = self.lock().delays(origin).get_mut(&origin.key()) {
            delay.restart(now);
        }
    }

    /// Refunds an attempt whose password couldn't be verified.
    pub fn undecided(&self, origin: &Origin) {
        let mut counts = self.lock();
        let (key, delays) = (origin.key(), counts.delays(origin));
        if delays.get_mut(&key).is_some_and(Delay::take_failure_back) {
            delays.remove(&key);
        }
        counts.give_back(origin);
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, Counts> {
        // Nothing panics while holding the lock, so the state is valid even if the lock is
        // poisoned.
        self.0.lock().unwrap_or_else(std::sync::PoisonError::into_inner)
    }
}

impl Origin {
    fn key(&self) -> (String, Network) {
        (self.account.clone(), self.network)
    }
}

impl Counts {
    fn delays(&mut self, origin: &Origin) -> &mut Delays {
        if origin.is_known { &mut self.known_delays } else { &mut self.delays }
    }

    fn wait(&mut self, origin: &Origin, now: Instant) -> Duration {
        let delay = self.delays(origin).get(&origin.key()).map(|delay| delay.left(now));
        let delay = delay.unwrap_or_default();
        if origin.is_known || !delay.is_zero() {
            return delay;
        }

        let now = now.saturating_duration_since(self.began);
        let network = self.networks.retry_after(&origin.network, NETWORK_RATE, now);
        network.max(self.accounts.retry_after(&origin.account, ACCOUNT_RATE, now))
    }

    fn give_back(&mut self, origin: &Origin) {
        if origin.is_known {
            return;
        }
        self.networks.refund(&origin.network, NETWORK_RATE);
        self.accounts.refund(&origin.account, ACCOUNT_RATE);
    }
}

/// Evicts the least recently used entries if the map is full.
fn make_room(map: &mut Delays) {
    if map.len() < limits::THROTTLE_ENTRIES {
        return;
    }
    let mut by_age: Vec<_> =
        map.iter().map(|(key, delay)| (delay.touched(), key.clone())).collect();
    by_age.sort_by_key(|(age, _)| *age);
    for (_, key) in by_age.into_iter().take(limits::THROTTLE_ENTRIES / 4) {
        map.remove(&key);
    }
}

#[cfg(test)]
mod tests;
