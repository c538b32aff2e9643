//! Per-client token buckets.
//!
//! Each bucket is stored as the time at which it will be full again, and each accepted request
//! moves that time forward. Rejected requests consume no tokens.

use std::collections::BTreeMap;
use std::time::Duration;

/// The request rate allowed for one client.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Rate {
    /// Time taken to refill one token. Zero disables the limit.
    refill_interval: Duration,
    /// Bucket capacity, expressed as the time taken to refill an empty bucket.
    burst: Duration,
}

impl Rate {
    /// Allows `count` requests per second, with up to `burst` worth of requests at once. A `count`
    /// of 0 disables the limit.
    pub const fn per_second(count: u32, burst: Duration) -> Self {
        Self::new(count, Duration::from_secs(1), burst)
    }

    /// Allows `count` requests per minute, which may all arrive at once. A `count` of 0 disables
    /// the limit.
    pub const fn per_minute(count: u32) -> Self {
        Self::new(count, Duration::from_mins(1), Duration::from_mins(1))
    }

    const fn new(count: u32, period: Duration, burst: Duration) -> Self {
        match period.checked_div(count) {
            Some(refill_interval) => Self { refill_interval, burst },
            None => Self { refill_interval: Duration::ZERO, burst },
        }
    }
}

/// Token buckets for a bounded number of clients.
#[derive(Debug)]
pub struct TokenBuckets<K> {
    full_at: BTreeMap<K, Duration>,
    capacity: usize,
}

impl<K: Ord> TokenBuckets<K> {
    /// Creates an empty set of buckets that tracks at most `capacity` clients.
    pub fn new(capacity: usize) -> Self {
        Self { full_at: BTreeMap::new(), capacity }
    }

    /// Consumes a token for `client`, or returns how long the client must wait. `now` is a
    /// monotonic time with an arbitrary origin.
    pub fn try_acquire(&mut self, client: K, rate: Rate, now: Duration) -> Result<(), Duration> {
        if rate.refill_interval.is_zero() {
            return Ok(());
        }

        let wait = self.retry_after(&client, rate, now);
        if !wait.is_zero() {
            return Err(wait);
        }

        let full_at = self.full_at_after_request(&client, rate, now);
        if !self.full_at.contains_key(&client) && self.full_at.len() >= self.capacity {
            self.evict_fullest();
        }
        self.full_at.insert(client, full_at);
        Ok(())
    }

    /// Returns how long `client` must wait before its next request, without consuming a token.
    pub fn retry_after(&self, client: &K, rate: Rate, now: Duration) -> Duration {
        self.full_at_after_request(client, rate, now).saturating_sub(now + rate.burst)
    }

    /// Refunds a token consumed by [`Self::try_acquire`].
    pub fn refund(&mut self, client: &K, rate: Rate) {
        if let Some(full_at) = self.full_at.get_mut(client) {
            *full_at = full_at.saturating_sub(rate.refill_interval);
        }
    }

    /// Returns the number of clients being tracked.
    pub fn client_count(&self) -> usize {
        self.full_at.len()
    }

    fn full_at_after_request(&self, client: &K, rate: Rate, now: Duration) -> Duration {
        self.full_at.get(client).map_or(now, |full_at| now.max(*full_at)) + rate.refill_interval
    }

    /// Evicts the half of the buckets with the most tokens left. Rate-limited clients have the
    /// fewest, so a flood of new clients can't reset their limits.
    fn evict_fullest(&mut self) {
        let mut buckets: Vec<_> = std::mem::take(&mut self.full_at).into_iter().collect();
        buckets.sort_by_key(|(_, full_at)| *full_at);
        self.full_at = buckets.split_off(buckets.len().div_ceil(2)).into_iter().collect();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    const RATE: Rate = Rate::per_second(10, Duration::from_secs(2));

    fn drain_bucket(buckets: &mut TokenBuckets<u32>, client: u32, now: Duration) -> usize {
        (0..100).filter(|_| buckets.try_acquire(client, RATE, now).is_ok()).count()
    }

    #[test]
    fn empty_bucket_rejects_until_refilled() {
        let mut buckets = TokenBuckets::new(8);
        assert_eq!(drain_bucket(&mut buckets, 1, Duration::ZERO), 20);
        let wait = buckets.try_acquire(1, RATE, Duration::ZERO).expect_err("an empty bucket");
        assert_eq!(wait, Duration::from_millis(100));
        assert_eq!(drain_bucket(&mut buckets, 2, Duration::ZERO), 20, "another client");
        assert_eq!(drain_bucket(&mut buckets, 1, wait), 1);
        assert_eq!(drain_bucket(&mut buckets, 1, Duration::from_secs(3_600)), 20);
    }

    #[test]
    fn per_minute_rate_allows_full_burst() {
        let mut buckets = TokenBuckets::new(8);
        let rate = Rate::per_minute(10);
        let now = Duration::ZERO;
        assert_eq!((0..100).filter(|_| buckets.try_acquire(1, rate, now).is_ok()).count(), 10);
        assert_eq!(buckets.retry_after(&1, rate, now), Duration::from_secs(6));
    }

    #[test]
    fn refund_restores_token_without_exceeding_capacity() {
        let mut buckets = TokenBuckets::new(8);
        let now = Duration::from_secs(9);
        drain_bucket(&mut buckets, 1, now);
        buckets.refund(&1, RATE);
        assert_eq!(drain_bucket(&mut buckets, 1, now), 1);
        (0..1_000).for_each(|_| buckets.refund(&1, RATE));
        assert_eq!(drain_bucket(&mut buckets, 1, now), 20);
    }

    #[test]
    fn zero_rate_disables_limit() {
        let mut buckets = TokenBuckets::new(8);
        let rate = Rate::per_second(0, RATE.burst);
        assert!((0..1_000).all(|_| buckets.try_acquire(1, rate, Duration::ZERO).is_ok()));
    }

    #[test]
    fn eviction_bounds_memory_but_keeps_rate_limited_clients() {
        let mut buckets = TokenBuckets::new(8);
        drain_bucket(&mut buckets, 0, Duration::ZERO);
        for client in 1..1_000 {
            assert_eq!(buckets.try_acquire(client, RATE, Duration::ZERO), Ok(()));
            assert!(buckets.client_count() <= 8);
        }
        assert_eq!(drain_bucket(&mut buckets, 0, Duration::ZERO), 0);
    }

    proptest! {
        #[test]
        fn client_never_exceeds_burst_and_rate(gaps in prop::collection::vec(0..150_u64, 0..400)) {
            let (mut buckets, mut now, mut count) = (TokenBuckets::new(8), 0, 0);
            for gap in gaps {
                now += gap;
                count += u64::from(buckets.try_acquire(1, RATE, Duration::from_millis(now)).is_ok());
                prop_assert!(count <= 20 + now / 100);
            }
        }

        #[test]
        fn client_below_rate_is_never_rejected(gaps in prop::collection::vec(100..500_u64, 0..400)) {
            let (mut buckets, mut now) = (TokenBuckets::new(8), Duration::ZERO);
            for gap in gaps {
                now += Duration::from_millis(gap);
                prop_assert_eq!(buckets.try_acquire(1, RATE, now), Ok(()));
            }
        }
    }
}
