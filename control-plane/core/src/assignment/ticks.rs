//! Aligns checks to ticks so that several start together, because waking up costs an agent more
//! than running a check.
//!
//! Large organisations use shorter ticks, because too many checks in one tick would delay each
//! other and hit a target in a burst.

use super::Slots;
use crate::time::{TimeDelta, Timestamp};

/// The time steps to which check start times can be rounded. Each divides a second evenly, so that
/// later checks stay aligned.
const TICK_LENGTHS: [TimeDelta; 5] = [
    TimeDelta::from_millis(50),
    TimeDelta::from_millis(25),
    TimeDelta::from_millis(10),
    TimeDelta::from_millis(5),
    TimeDelta::from_millis(2),
];
/// Limit on the average number of checks that a region starts per tick.
const MAX_CHECKS_PER_TICK: i64 = 8;
/// Minimum number of ticks per interval, so that regions remain staggered.
const MIN_TICKS_PER_INTERVAL: i64 = 100;

impl Slots {
    /// Rounds the schedule's start time up to a multiple of a short time step (a tick). The
    /// organisation's `monitor_count` determines the step. Has no effect if the count is 0.
    #[must_use]
    pub fn align_to_tick(self, monitor_count: usize) -> Self {
        let count = i64::try_from(monitor_count).unwrap_or(i64::MAX);
        let max_tick = self.interval_ms / (count / MAX_CHECKS_PER_TICK).max(MIN_TICKS_PER_INTERVAL);
        let tick = TICK_LENGTHS
            .into_iter()
            .find(|tick| count > 0 && *tick <= max_tick)
            .unwrap_or(TimeDelta::MILLISECOND);
        let aligned_anchor =
            self.anchor_ms + (Timestamp::UNIX_EPOCH - self.anchor_ms).rem_euclid(tick);
        Self {
            anchor_ms: if aligned_anchor < Timestamp::UNIX_EPOCH + self.interval_ms {
                aligned_anchor
            } else {
                Timestamp::UNIX_EPOCH
            },
            ..self
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::time::units::{ms, ts};
    use proptest::prelude::*;

    #[test]
    fn scheduler_tick_shrinks_as_check_rate_grows() {
        let tick = |(count, interval_ms)| {
            Slots::new(ts(1), ms(interval_ms)).align_to_tick(count).anchor_ms.as_millis()
        };
        let cases = [(3_000, 30_000), (10_000, 30_000), (10_000, 10_000), (100_000, 10_000)];
        assert_eq!(cases.map(tick), [50, 10, 5, 1]);
        assert_eq!([(1, 1_000), (0, 60_000)].map(tick), [10, 1]);
    }

    proptest! {
        #[test]
        fn schedule_alignment_delays_checks_by_under_one_tick(
            before_end in 1i64..1_000, interval_ms in 1_000i64..100_000, count in 0usize..200_000,
        ) {
            let anchor_ms = interval_ms - before_end;
            let aligned =
                Slots::new(ts(anchor_ms), ms(interval_ms)).align_to_tick(count).anchor_ms.as_millis();
            prop_assert!((0..interval_ms).contains(&aligned));
            prop_assert!((aligned - anchor_ms).rem_euclid(interval_ms) < TICK_LENGTHS[0].as_millis());
        }
    }
}
