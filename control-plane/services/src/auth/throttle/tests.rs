//! Tests for sign-in rate limiting.

use super::*;
use std::net::{IpAddr, Ipv4Addr};

const HOME: Ipv4Addr = Ipv4Addr::new(192, 0, 2, 1);
const AWAY: Ipv4Addr = Ipv4Addr::new(198, 51, 100, 1);

fn second(n: u64) -> Duration {
    Duration::from_secs(n)
}

fn at_new_address(account: &str, from: Ipv4Addr) -> Origin {
    let network = Network::from(IpAddr::V4(from));
    Origin { account: account.into(), network, is_known: false }
}

fn at_known_address(account: &str, from: Ipv4Addr) -> Origin {
    Origin { is_known: true, ..at_new_address(account, from) }
}

#[test]
fn each_failure_doubles_the_wait_and_a_success_ends_it() {
    for ann in [at_new_address("ann", HOME), at_known_address("ann", HOME)] {
        let throttle = Throttle::default();
        let start = clock::monotonic();
        assert_eq!(throttle.attempt(&ann, start), Ok(()));
        assert_eq!(throttle.attempt(&ann, start), Err(second(1)));
        assert_eq!(throttle.attempt(&ann, start + second(1)), Ok(()));
        assert_eq!(throttle.attempt(&ann, start + second(2)), Err(second(1)));
        assert_eq!(throttle.attempt(&ann, start + second(3)), Ok(()));
        throttle.succeeded(&ann);
        assert_eq!(throttle.attempt(&ann, start + second(3)), Ok(()));
        throttle.undecided(&ann);
        assert_eq!(throttle.attempt(&ann, start + second(3)), Ok(()));
    }
}

#[test]
fn wait_counts_from_the_answer() {
    let (throttle, ann) = (Throttle::default(), at_new_address("ann", HOME));
    let start = clock::monotonic();
    assert_eq!(throttle.attempt(&ann, start), Ok(()));
    throttle.failed(&ann, start + second(3));
    assert_eq!(throttle.attempt(&ann, start + second(3)), Err(second(1)));
}

#[test]
fn guesses_from_many_addresses_leave_the_known_one_free() {
    let throttle = Throttle::default();
    let now = clock::monotonic();
    let from = |n: u32| at_new_address("ann", Ipv4Addr::from_bits((203 << 24) + n));
    let tried = (0..100).filter(|n| throttle.attempt(&from(*n), now).is_ok()).count();
    assert_eq!(tried, 30, "one account from everywhere, a minute");
    assert!(throttle.attempt(&at_new_address("ann", HOME), now).is_err());
    assert_eq!(throttle.attempt(&at_known_address("ann", HOME), now), Ok(()));
}

#[test]
fn guesses_at_other_accounts_leave_a_known_one_at_the_same_address_free() {
    let throttle = Throttle::default();
    let now = clock::monotonic();
    let user = |n: u32| at_new_address(&format!("user{n}"), HOME);
    let tried = (0..20).filter(|n| throttle.attempt(&user(*n), now).is_ok()).count();
    assert_eq!(tried, 10, "one network over all accounts, a minute");
    assert!(throttle.attempt(&at_new_address("ann", HOME), now).is_err());
    assert_eq!(throttle.attempt(&at_known_address("ann", HOME), now), Ok(()));
    assert!(throttle.attempt(&at_new_address("ann", HOME), now + second(6)).is_ok());
}

#[test]
fn tries_at_a_known_address_do_not_use_up_the_shared_limits() {
    let throttle = Throttle::default();
    let now = clock::monotonic();
    for n in 0..20 {
        assert_eq!(throttle.attempt(&at_known_address(&format!("user{n}"), HOME), now), Ok(()));
    }
    assert_eq!(throttle.attempt(&at_new_address("ann", HOME), now), Ok(()));
    assert!(throttle.attempt(&at_known_address("user0", HOME), now).is_err());
}

#[test]
fn successful_attempts_do_not_use_up_the_shared_limits() {
    let throttle = Throttle::default();
    let (origin, now) = (at_new_address("ann", HOME), clock::monotonic());
    for _ in 0..100 {
        assert_eq!(throttle.attempt(&origin, now), Ok(()));
        throttle.succeeded(&origin);
    }
}

#[test]
fn a_stranger_does_not_lock_out_the_owner() {
    let throttle = Throttle::default();
    let mut now = clock::monotonic();
    let stranger = at_new_address("ann", AWAY);
    for doubling in 0..8 {
        assert_eq!(throttle.attempt(&stranger, now), Ok(()));
        now += second(1 << doubling) + second(6);
    }
    assert!(throttle.attempt(&stranger, now).is_ok());
    assert!(throttle.attempt(&stranger, now).is_err());
    assert_eq!(throttle.attempt(&at_new_address("ann", HOME), now), Ok(()));
}

#[test]
fn memory_is_bounded() {
    let throttle = Throttle::default();
    let now = clock::monotonic();
    for n in 0..u32::try_from(limits::THROTTLE_ENTRIES).expect("small") + 500 {
        let (from, account) = (Ipv4Addr::from_bits(n + (1 << 24)), n.to_string());
        let now = now + Duration::from_millis(n.into());
        assert!(throttle.attempt(&at_new_address(&account, from), now).is_ok());
        assert!(throttle.attempt(&at_known_address(&account, from), now).is_ok());
    }
    let counts = throttle.lock();
    let Counts { known_delays, delays, networks, accounts, .. } = &*counts;
    for size in [known_delays.len(), delays.len(), networks.client_count(), accounts.client_count()] {
        assert!(size <= limits::THROTTLE_ENTRIES);
    }
}
