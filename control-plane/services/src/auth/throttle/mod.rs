//! Limits how often somebody may guess a password.
//!
//! The limits are in the memory of this process, which has a fixed size:
//!
//! | limit | for an address from which the account has signed in before | for every other address |
//! |---|---|---|
//! | account and network: after a failure wait 1 s, then 2, 4, … up to 15 min | yes | yes |
//! | network: 10 attempts a minute, over all accounts | no | yes |
//! | account: 30 attempts a minute, from everywhere | no | yes |
//!
//! So guesses from elsewhere, and guesses for other accounts from the same address, never lock
//! somebody out at an address that they use.
//!
//! An attempt counts before its password is checked, so that a thousand at once cannot pass. A
//! success takes its count back.

mod delay;

use crate::limits;
use delay::Delay;
use hyperverge_control_base::clock;
use hyperverge_control_core::client_address::Network;
use hyperverge_control_core::rate_limit::{Buckets, Rate};
use std::collections::HashMap;
use std::sync::Mutex;
use std::time::{Duration, Instant};

const NETWORK_RATE: Rate = Rate::per_minute(10);
const ACCOUNT_RATE: Rate = Rate::per_minute(30);

/// Who tries to sign in, and from where.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Origin {
    /// The e-mail address.
    pub account: String,
    pub network: Network,
    /// Whether the account has signed in from this network before.
    pub is_known: bool,
}

/// The limits.
#[derive(Debug, Default)]
pub struct Throttle(Mutex<Counts>);

type Delays = HashMap<(String, Network), Delay>;

#[derive(Debug)]
struct Counts {
    /// Separate from `delays`, so that a flood from new addresses cannot displace these.
    known_delays: Delays,
    delays: Delays,
    networks: Buckets<Network>,
    accounts: Buckets<String>,
    /// The buckets count time from here.
    began: Instant,
}

impl Default for Counts {
    fn default() -> Self {
        Self {
            known_delays: Delays::new(),
            delays: Delays::new(),
            networks: Buckets::new(limits::THROTTLE_ENTRIES),
            accounts: Buckets::new(limits::THROTTLE_ENTRIES),
            began: clock::monotonic(),
        }
    }
}

impl Throttle {
    /// Counts an attempt. `Err` says how long to wait before the next one.
    pub fn attempt(&self, origin: &Origin, now: Instant) -> Result<(), Duration> {
        let mut counts = self.lock();
        let wait = counts.wait(origin, now);
        if !wait.is_zero() {
            return Err(wait);
        }
        if !origin.is_known {
            let now = now.saturating_duration_since(counts.began);
            counts.networks.take(origin.network, NETWORK_RATE, now)?;
            counts.accounts.take(origin.account.clone(), ACCOUNT_RATE, now)?;
        }
        let delays = counts.delays(origin);
        make_room(delays);
        delays.entry(origin.key()).or_insert(Delay::none(now)).add_failure(now);
        Ok(())
    }

    /// Takes back the count of a successful attempt, and removes the failures before it.
    pub fn succeeded(&self, origin: &Origin) {
        let mut counts = self.lock();
        counts.delays(origin).remove(&origin.key());
        counts.give_back(origin);
    }

    /// Starts the delay of a failed attempt again, because a busy server takes long to check it.
    pub fn failed(&self, origin: &Origin, now: Instant) {
        if let Some(delay) = self.lock().delays(origin).get_mut(&origin.key()) {
            delay.restart(now);
        }
    }

    /// Takes back an attempt whose password could not be checked.
    pub fn undecided(&self, origin: &Origin) {
        let mut counts = self.lock();
        let (key, delays) = (origin.key(), counts.delays(origin));
        if delays.get_mut(&key).is_some_and(Delay::take_failure_back) {
            delays.remove(&key);
        }
        counts.give_back(origin);
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, Counts> {
        // No code panics while it holds the lock, so the counts are valid even if the lock is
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
        let network = self.networks.wait(&origin.network, NETWORK_RATE, now);
        network.max(self.accounts.wait(&origin.account, ACCOUNT_RATE, now))
    }

    fn give_back(&mut self, origin: &Origin) {
        if origin.is_known {
            return;
        }
        self.networks.refund(&origin.network, NETWORK_RATE);
        self.accounts.refund(&origin.account, ACCOUNT_RATE);
    }
}

/// Keeps a map within its limit by removing the entries that were unused for longest.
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
