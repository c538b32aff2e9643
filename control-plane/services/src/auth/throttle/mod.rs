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
use delay::Backoff;
use hyperverge_control_base::clock;
use hyperverge_control_core::client_address::Network;
use hyperverge_control_core::rate_limit::{Rate, TokenBuckets};
use std::collections::HashMap;
use std::sync::Mutex;
use std::time::{Duration, Instant};

const NETWORK_RATE: Rate = Rate::per_minute(10);
const ACCOUNT_RATE: Rate = Rate::per_minute(30);

/// The account and client network of a sign-in attempt.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AttemptOrigin {
    /// The account's email address.
    pub account: String,
    pub network: Network,
    /// Whether the account has signed in from this network before.
    pub is_known_network: bool,
}

/// The rate limiter for sign-in attempts.
#[derive(Debug, Default)]
pub struct Throttle(Mutex<ThrottleState>);

type Delays = HashMap<(String, Network), Backoff>;

#[derive(Debug)]
struct ThrottleState {
    /// Backoff state for addresses that an account has signed in from before. Kept separate from
    /// `delays`, so that a flood of attempts from new addresses can't evict these entries.
    known_network_delays: Delays,
    delays: Delays,
    networks: TokenBuckets<Network>,
    accounts: TokenBuckets<String>,
    /// The instant from which the token buckets measure time.
    epoch: Instant,
}

impl Default for ThrottleState {
    fn default() -> Self {
        Self {
            known_network_delays: Delays::new(),
            delays: Delays::new(),
            networks: TokenBuckets::new(limits::MAX_THROTTLE_ENTRIES),
            accounts: TokenBuckets::new(limits::MAX_THROTTLE_ENTRIES),
            epoch: clock::monotonic(),
        }
    }
}

impl Throttle {
    /// Counts an attempt, or returns how long to wait if it exceeds a limit.
    pub fn try_attempt(&self, origin: &AttemptOrigin, now: Instant) -> Result<(), Duration> {
        let mut state = self.lock();
        let wait = state.retry_after(origin, now);
        if !wait.is_zero() {
            return Err(wait);
        }

        if !origin.is_known_network {
            let now = now.saturating_duration_since(state.epoch);
            state.networks.try_acquire(origin.network, NETWORK_RATE, now)?;
            state.accounts.try_acquire(origin.account.clone(), ACCOUNT_RATE, now)?;
        }

        let delays = state.delays_for(origin);
        evict_if_full(delays);
        delays.entry(origin.key()).or_insert(Backoff::new(now)).add_failure(now);
        Ok(())
    }

    /// Refunds a successful attempt and clears the preceding failures.
    pub fn record_success(&self, origin: &AttemptOrigin) {
        let mut state = self.lock();
        state.delays_for(origin).remove(&origin.key());
        state.refund(origin);
    }

    /// Restarts the backoff once an attempt has failed, since verification can take a while on a
    /// busy server.
    pub fn record_failure(&self, origin: &AttemptOrigin, now: Instant) {
        if let Some(delay) = self.lock().delays_for(origin).get_mut(&origin.key()) {
            delay.restart(now);
        }
    }

    /// Refunds an attempt whose password couldn't be verified.
    pub fn cancel_attempt(&self, origin: &AttemptOrigin) {
        let mut state = self.lock();
        let key = origin.key();
        let delays = state.delays_for(origin);
        if delays.get_mut(&key).is_some_and(Backoff::undo_failure) {
            delays.remove(&key);
        }
        state.refund(origin);
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, ThrottleState> {
        // Nothing panics while holding the lock, so the state is valid even if the lock is
        // poisoned.
        self.0.lock().unwrap_or_else(std::sync::PoisonError::into_inner)
    }
}

impl AttemptOrigin {
    fn key(&self) -> (String, Network) {
        (self.account.clone(), self.network)
    }
}

impl ThrottleState {
    fn delays_for(&mut self, origin: &AttemptOrigin) -> &mut Delays {
        if origin.is_known_network { &mut self.known_network_delays } else { &mut self.delays }
    }

    fn retry_after(&mut self, origin: &AttemptOrigin, now: Instant) -> Duration {
        let delay = self.delays_for(origin).get(&origin.key()).map(|delay| delay.remaining(now));
        let delay = delay.unwrap_or_default();
        if origin.is_known_network || !delay.is_zero() {
            return delay;
        }

        let now = now.saturating_duration_since(self.epoch);
        let network_wait = self.networks.retry_after(&origin.network, NETWORK_RATE, now);
        network_wait.max(self.accounts.retry_after(&origin.account, ACCOUNT_RATE, now))
    }

    fn refund(&mut self, origin: &AttemptOrigin) {
        if origin.is_known_network {
            return;
        }
        self.networks.refund(&origin.network, NETWORK_RATE);
        self.accounts.refund(&origin.account, ACCOUNT_RATE);
    }
}

/// Evicts the least recently used entries if the map is full.
fn evict_if_full(map: &mut Delays) {
    if map.len() < limits::MAX_THROTTLE_ENTRIES {
        return;
    }
    let mut keys_by_age: Vec<_> =
        map.iter().map(|(key, delay)| (delay.last_failure(), key.clone())).collect();
    keys_by_age.sort_by_key(|(last_failure, _)| *last_failure);
    for (_, key) in keys_by_age.into_iter().take(limits::MAX_THROTTLE_ENTRIES / 4) {
        map.remove(&key);
    }
}

#[cfg(test)]
mod tests;
