//! Rate limits enrolment attempts with unknown tokens.
//!
//! A 256-bit token can't be guessed, but each attempt costs a database query.

use crate::limits::{UNKNOWN_TOKEN_ADDRESSES, UNKNOWN_TOKENS_PER_MINUTE};
use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv6Addr};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

const WINDOW: Duration = Duration::from_secs(60);

/// Counts attempts with unknown tokens per IP address, in one-minute windows.
#[derive(Debug, Default)]
pub(super) struct UnknownTokens(Mutex<BTreeMap<IpAddr, Window>>);

#[derive(Debug)]
struct Window {
    began: Instant,
    count: u32,
}

impl UnknownTokens {
    /// Returns how long `address` must wait before retrying, or `None` if it isn't throttled.
    pub(super) fn wait(&self, address: IpAddr, now: Instant) -> Option<Duration> {
        let seen = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let window = seen.get(&network(address))?;
        let age = now.saturating_duration_since(window.began);
        (window.count >= UNKNOWN_TOKENS_PER_MINUTE && age < WINDOW).then(|| WINDOW - age)
    }

    /// Records that `address` presented an unknown token.
    pub(super) fn count(&self, address: IpAddr, now: Instant) {
        let mut seen = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let address = network(address);

        if seen.len() >= UNKNOWN_TOKEN_ADDRESSES && !seen.contains_key(&address) {
            seen.retain(|_, window| now.saturating_duration_since(window.began) < WINDOW);
        }
        if seen.len() >= UNKNOWN_TOKEN_ADDRESSES && !seen.contains_key(&address) {
            let oldest = seen.iter().min_by_key(|(_, w)| w.began).map(|(address, _)| *address);
            seen.remove(&oldest.unwrap_or(address));
        }

        let window = seen.entry(address).or_insert(Window { began: now, count: 0 });
        if now.saturating_duration_since(window.began) >= WINDOW {
            *window = Window { began: now, count: 0 };
        }
        window.count += 1;
    }
}

/// Truncates IPv6 addresses to their /64 prefix, because a single client usually controls the whole
/// prefix.
fn network(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(ip) => {
            let [a, b, c, d, ..] = ip.segments();
            IpAddr::V6(Ipv6Addr::new(a, b, c, d, 0, 0, 0, 0))
        }
        v4 @ IpAddr::V4(_) => v4,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn who_guesses_waits_and_nobody_else_does() {
        let tokens = UnknownTokens::default();
        let now = hyperverge_control_base::clock::monotonic();
        let guesser: IpAddr = "2001:db8::1".parse().unwrap();
        let neighbour: IpAddr = "2001:db8::ffff".parse().unwrap();
        let other: IpAddr = "2001:db8:0:1::1".parse().unwrap();
        while tokens.wait(guesser, now).is_none() {
            tokens.count(guesser, now);
        }
        assert!(tokens.wait(neighbour, now).is_some());
        assert!(tokens.wait(other, now).is_none());
        assert!(tokens.wait(guesser, now + WINDOW).is_none());
    }

    #[test]
    fn what_is_remembered_is_bounded() {
        let tokens = UnknownTokens::default();
        let now = hyperverge_control_base::clock::monotonic();
        for n in 0..(UNKNOWN_TOKEN_ADDRESSES as u32 + 100) {
            tokens.count(IpAddr::V4(n.into()), now);
        }
        assert_eq!(tokens.0.lock().unwrap().len(), UNKNOWN_TOKEN_ADDRESSES);
    }
}
