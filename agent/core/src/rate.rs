//! Per-target rate limiting for checks.

use std::collections::BTreeMap;

const MINUTE_US: i64 = 60_000_000;

/// Limits the number of checks per minute for each target. The whole allowance may be used in one
/// burst.
#[derive(Debug)]
pub struct TargetRateLimiter {
    /// The time needed to replenish the allowance for one check.
    refill_interval_us: i64,
    /// When each target's allowance will be fully replenished.
    refilled_at_us: BTreeMap<String, i64>,
    last_pruned_us: i64,
}

impl TargetRateLimiter {
    pub fn new(per_minute: u32) -> Self {
        let refill_interval_us = MINUTE_US / i64::from(per_minute.max(1));
        Self { refill_interval_us, refilled_at_us: BTreeMap::new(), last_pruned_us: 0 }
    }

    /// Records a check of `host`, or returns `false` if it would exceed the limit.
    pub fn try_acquire(&mut self, host: &str, now_us: i64) -> bool {
        if now_us - self.last_pruned_us >= MINUTE_US {
            self.refilled_at_us.retain(|_, full_at| *full_at > now_us);
            self.last_pruned_us = now_us;
        }
        let refilled_at = self.refilled_at_us.entry(host.to_owned()).or_insert(now_us);
        let new_refilled_at = (*refilled_at).max(now_us) + self.refill_interval_us;
        let is_allowed = new_refilled_at - now_us <= MINUTE_US;
        if is_allowed {
            *refilled_at = new_refilled_at;
        }
        is_allowed
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rate_limit_is_per_target() {
        let mut limiter = TargetRateLimiter::new(6);
        assert_eq!((0..10).filter(|_| limiter.try_acquire("a", 0)).count(), 6);
        assert!(limiter.try_acquire("b", 0));
        let allowed = (1..=600).filter(|second| limiter.try_acquire("a", second * 1_000_000));
        assert_eq!(allowed.count(), 60);
    }
}
