//! Rate limits enrolment attempts with unknown tokens.
//!
//! A 256-bit token can't be guessed, but each attempt costs a database query.

use crate::limits::{MAX_THROTTLED_ADDRESSES, MAX_UNKNOWN_TOKENS_PER_MINUTE};
use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv6Addr};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

const WINDOW: Duration = Duration::from_secs(60);

/// Counts attempts with unknown tokens per IP address, in one-minute windows.
#[derive(Debug, Default)]
pub(super) struct TokenThrottle(Mutex<BTreeMap<IpAddr, Window>>);

#[derive(Debug)]
struct Window {
    started_at: Instant,
    count: u32,
}

impl TokenThrottle {
    /// Returns how long `address` must wait before retrying, or `None` if it isn't throttled.
    pub(super) fn retry_after(&self, address: IpAddr, now: Instant) -> Option<Duration> {
        let windows = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let window = windows.get(&rate_limit_key(address))?;
        let age = now.saturating_duration_since(window.started_at);
        (window.count >= MAX_UNKNOWN_TOKENS_PER_MINUTE && age < WINDOW).then(|| WINDOW - age)
    }

    /// Records that `address` presented an unknown token.
    pub(super) fn record_failure(&self, address: IpAddr, now: Instant) {
        let mut windows = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let address = rate_limit_key(address);

        if windows.len() >= MAX_THROTTLED_ADDRESSES && !windows.contains_key(&address) {
            windows.retain(|_, window| now.saturating_duration_since(window.started_at) < WINDOW);
        }
        if windows.len() >= MAX_THROTTLED_ADDRESSES && !windows.contains_key(&address) {
            let oldest_address = windows
                .iter()
                .min_by_key(|(_, window)| window.started_at)
                .map(|(address, _)| *address);
            windows.remove(&oldest_address.unwrap_or(address));
        }

        let window = windows.entry(address).or_insert(Window { started_at: now, count: 0 });
        if now.saturating_duration_since(window.started_at) >= WINDOW {
            *window = Window { started_at: now, count: 0 };
        }
        window.count += 1;
    }
}

/// Truncates IPv6 addresses to their /64 prefix, because a single client usually controls the whole
/// prefix.
fn rate_limit_key(address: IpAddr) -> IpAddr {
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
    fn throttles_only_offending_network_until_window_expires() {
        let throttle = TokenThrottle::default();
        let now = hyperverge_control_base::clock::monotonic();
        let attacker: IpAddr = "2001:db8::1".parse().unwrap();
        let same_network: IpAddr = "2001:db8::ffff".parse().unwrap();
        let other_network: IpAddr = "2001:db8:0:1::1".parse().unwrap();
        while throttle.retry_after(attacker, now).is_none() {
            throttle.record_failure(attacker, now);
        }
        assert!(throttle.retry_after(same_network, now).is_some());
        assert!(throttle.retry_after(other_network, now).is_none());
        assert!(throttle.retry_after(attacker, now + WINDOW).is_none());
    }

    #[test]
    fn tracked_addresses_are_bounded() {
        let throttle = TokenThrottle::default();
        let now = hyperverge_control_base::clock::monotonic();
        for n in 0..(MAX_THROTTLED_ADDRESSES as u32 + 100) {
            throttle.record_failure(IpAddr::V4(n.into()), now);
        }
        assert_eq!(throttle.0.lock().unwrap().len(), MAX_THROTTLED_ADDRESSES);
    }
}
