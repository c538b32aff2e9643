//! Retry delays.
//!
//! These functions only compute durations. Callers supply the random number generator and do the
//! waiting.

use rand::{Rng, RngExt};
use std::time::Duration;

/// Capped exponential backoff with jitter, used for reconnecting.
#[derive(Debug, Clone, Copy)]
pub struct Backoff {
    pub first: Duration,
    pub cap: Duration,
}

impl Backoff {
    /// Returns the delay before the zero-based retry `attempt`.
    ///
    /// The delay is `first * 2^attempt`, limited to `cap` and then scaled by a random factor
    /// between 0.5 and 1. The jitter prevents many agents from reconnecting at once.
    pub fn delay(&self, attempt: u32, rng: &mut impl Rng) -> Duration {
        let uncapped_delay =
            self.first.saturating_mul(1u32.checked_shl(attempt.min(20)).unwrap_or(u32::MAX));
        let capped_delay = uncapped_delay.min(self.cap);
        capped_delay.mul_f64(rng.random_range(0.5..=1.0))
    }
}

/// Retry delays for a failed notification, in seconds. Retries are frequent for the first ten
/// minutes, while the alert is most urgent, and then follow the Standard Webhooks schedule.
const DELIVERY_RETRY_SECS: [u64; 21] = [
    5, 15, 30, 60, 60, 60, 60, 60, 60, 60, 60, 60, // These total about ten minutes.
    300, 1_800, 7_200, 18_000, 36_000, 50_400, 72_000, 86_400, 86_400,
];

/// Maximum `Retry-After` delay that is honoured.
pub const RETRY_AFTER_MAX: Duration = Duration::from_secs(3_600);

/// Returns the delay before retrying a notification whose `attempt` (counted from 1) failed, or
/// `None` if no retries remain and the notification is dead-lettered.
///
/// Up to 10% jitter is added, so that many notifications aren't retried at once.
pub fn delivery_delay(
    attempt: u32,
    retry_after: Option<Duration>,
    rng: &mut impl Rng,
) -> Option<Duration> {
    let index = usize::try_from(attempt.checked_sub(1)?).ok()?;
    let base = Duration::from_secs(*DELIVERY_RETRY_SECS.get(index)?);
    let requested_delay = retry_after.unwrap_or_default().min(RETRY_AFTER_MAX);
    Some(base.max(requested_delay).mul_f64(rng.random_range(1.0..=1.1)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use rand::SeedableRng;

    proptest! {
        #[test]
        fn reconnect_delay_stays_within_bounds(attempt: u32, seed: u64) {
            let mut rng = rand::rngs::StdRng::seed_from_u64(seed);
            let backoff = Backoff { first: Duration::from_millis(200), cap: Duration::from_secs(30) };
            let delay = backoff.delay(attempt, &mut rng);
            prop_assert!(delay >= Duration::from_millis(100) && delay <= Duration::from_secs(30));
        }

        #[test]
        fn retry_after_never_shortens_delay(attempt in 1u32..21, retry_after_secs in 0u64..10_000) {
            let mut rng = rand::rngs::StdRng::seed_from_u64(1);
            let retry_after = Duration::from_secs(retry_after_secs);
            let delay = delivery_delay(attempt, Some(retry_after), &mut rng).expect("still scheduled");
            let base = Duration::from_secs(DELIVERY_RETRY_SECS[attempt as usize - 1]);
            prop_assert!(delay >= base && delay >= retry_after.min(RETRY_AFTER_MAX));
        }
    }

    #[test]
    fn delivery_retries_last_at_least_three_days() {
        let mut rng = rand::rngs::StdRng::seed_from_u64(1);
        let total: Duration =
            (1..).map_while(|attempt| delivery_delay(attempt, None, &mut rng)).sum();
        assert!(
            total > Duration::from_secs(3 * 86_400),
            "three days at least, as receivers expect"
        );
        assert!(delivery_delay(0, None, &mut rng).is_none());
    }
}
