//! Tests for sign-in rate limiting.

use super::*;
use std::net::{IpAddr, Ipv4Addr};

const USER_IP: Ipv4Addr = Ipv4Addr::new(192, 0, 2, 1);
const ATTACKER_IP: Ipv4Addr = Ipv4Addr::new(198, 51, 100, 1);

fn secs(n: u64) -> Duration {
    Duration::from_secs(n)
}

fn unknown_origin(account: &str, ip: Ipv4Addr) -> AttemptOrigin {
    let network = Network::from(IpAddr::V4(ip));
    AttemptOrigin { account: account.into(), network, is_known_network: false }
}

fn known_origin(account: &str, ip: Ipv4Addr) -> AttemptOrigin {
    AttemptOrigin { is_known_network: true, ..unknown_origin(account, ip) }
}

#[test]
fn backoff_doubles_on_failure_and_resets_on_success() {
    for origin in [unknown_origin("ann", USER_IP), known_origin("ann", USER_IP)] {
        let throttle = Throttle::default();
        let start = clock::monotonic();
        assert_eq!(throttle.try_attempt(&origin, start), Ok(()));
        assert_eq!(throttle.try_attempt(&origin, start), Err(secs(1)));
        assert_eq!(throttle.try_attempt(&origin, start + secs(1)), Ok(()));
        assert_eq!(throttle.try_attempt(&origin, start + secs(2)), Err(secs(1)));
        assert_eq!(throttle.try_attempt(&origin, start + secs(3)), Ok(()));
        throttle.record_success(&origin);
        assert_eq!(throttle.try_attempt(&origin, start + secs(3)), Ok(()));
        throttle.cancel_attempt(&origin);
        assert_eq!(throttle.try_attempt(&origin, start + secs(3)), Ok(()));
    }
}

#[test]
fn backoff_starts_when_verification_finishes() {
    let throttle = Throttle::default();
    let origin = unknown_origin("ann", USER_IP);
    let start = clock::monotonic();
    assert_eq!(throttle.try_attempt(&origin, start), Ok(()));
    throttle.record_failure(&origin, start + secs(3));
    assert_eq!(throttle.try_attempt(&origin, start + secs(3)), Err(secs(1)));
}

#[test]
fn account_rate_limit_exempts_previously_used_ip() {
    let throttle = Throttle::default();
    let now = clock::monotonic();
    let origin = |n: u32| unknown_origin("ann", Ipv4Addr::from_bits((203 << 24) + n));
    let allowed_count = (0..100).filter(|n| throttle.try_attempt(&origin(*n), now).is_ok()).count();
    assert_eq!(allowed_count, 30, "one account from everywhere, a minute");
    assert!(throttle.try_attempt(&unknown_origin("ann", USER_IP), now).is_err());
    assert_eq!(throttle.try_attempt(&known_origin("ann", USER_IP), now), Ok(()));
}

#[test]
fn ip_rate_limit_exempts_returning_user() {
    let throttle = Throttle::default();
    let now = clock::monotonic();
    let origin = |n: u32| unknown_origin(&format!("user{n}"), USER_IP);
    let allowed_count = (0..20).filter(|n| throttle.try_attempt(&origin(*n), now).is_ok()).count();
    assert_eq!(allowed_count, 10, "one network over all accounts, a minute");
    assert!(throttle.try_attempt(&unknown_origin("ann", USER_IP), now).is_err());
    assert_eq!(throttle.try_attempt(&known_origin("ann", USER_IP), now), Ok(()));
    assert!(throttle.try_attempt(&unknown_origin("ann", USER_IP), now + secs(6)).is_ok());
}

#[test]
fn returning_user_attempts_do_not_consume_ip_rate_limit() {
    let throttle = Throttle::default();
    let now = clock::monotonic();
    for n in 0..20 {
        assert_eq!(throttle.try_attempt(&known_origin(&format!("user{n}"), USER_IP), now), Ok(()));
    }
    assert_eq!(throttle.try_attempt(&unknown_origin("ann", USER_IP), now), Ok(()));
    assert!(throttle.try_attempt(&known_origin("user0", USER_IP), now).is_err());
}

#[test]
fn successful_sign_ins_do_not_count_towards_rate_limits() {
    let throttle = Throttle::default();
    let origin = unknown_origin("ann", USER_IP);
    let now = clock::monotonic();
    for _ in 0..100 {
        assert_eq!(throttle.try_attempt(&origin, now), Ok(()));
        throttle.record_success(&origin);
    }
}

#[test]
fn attacker_backoff_does_not_lock_out_owner() {
    let throttle = Throttle::default();
    let mut now = clock::monotonic();
    let attacker = unknown_origin("ann", ATTACKER_IP);
    for doubling in 0..8 {
        assert_eq!(throttle.try_attempt(&attacker, now), Ok(()));
        now += secs(1 << doubling) + secs(6);
    }
    assert!(throttle.try_attempt(&attacker, now).is_ok());
    assert!(throttle.try_attempt(&attacker, now).is_err());
    assert_eq!(throttle.try_attempt(&unknown_origin("ann", USER_IP), now), Ok(()));
}

#[test]
fn rate_limiter_memory_is_bounded() {
    let throttle = Throttle::default();
    let now = clock::monotonic();
    for n in 0..u32::try_from(limits::MAX_THROTTLE_ENTRIES).expect("small") + 500 {
        let ip = Ipv4Addr::from_bits(n + (1 << 24));
        let account = n.to_string();
        let now = now + Duration::from_millis(n.into());
        assert!(throttle.try_attempt(&unknown_origin(&account, ip), now).is_ok());
        assert!(throttle.try_attempt(&known_origin(&account, ip), now).is_ok());
    }
    let state = throttle.lock();
    let ThrottleState { known_network_delays, delays, networks, accounts, .. } = &*state;
    for size in
        [known_network_delays.len(), delays.len(), networks.client_count(), accounts.client_count()]
    {
        assert!(size <= limits::MAX_THROTTLE_ENTRIES);
    }
}
