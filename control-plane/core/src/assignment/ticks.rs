//! Lets a few checks begin together. Waking up costs an agent more than a check.
//!
//! Anchors lie on ticks. A large organisation has shorter ticks, because many checks in one tick
//! would delay each other and reach a target in a burst.

use super::Slots;
use crate::time::{TimeDelta, Timestamp};

/// The lengths of a tick, ms. Each divides a second, so later slots stay on their ticks.
const TICKS_MS: [TimeDelta; 5] = [
    TimeDelta::from_millis(50),
    TimeDelta::from_millis(25),
    TimeDelta::from_millis(10),
    TimeDelta::from_millis(5),
    TimeDelta::from_millis(2),
];
/// On average, a region begins at most this many checks in a tick.
const TICK_CHECKS: i64 = 8;
/// An interval has at least this many ticks, so that the regions keep their turns.
const FEWEST_TICKS: i64 = 100;

impl Slots {
    /// The same slots from the next tick on, in an organisation of `monitor_count` monitors.
    /// With a count of 0, they stay as they are.
    #[must_use]
    pub fn on_tick(self, monitor_count: usize) -> Self {
        let count = i64::try_from(monitor_count).unwrap_or(i64::MAX);
        let longest_ms = self.interval_ms / (count / TICK_CHECKS).max(FEWEST_TICKS);
        let tick = TICKS_MS
            .into_iter()
            .find(|tick| count > 0 && *tick <= longest_ms)
            .unwrap_or(TimeDelta::MILLISECOND);
        let anchor_ms = self.anchor_ms + (Timestamp::UNIX_EPOCH - self.anchor_ms).rem_euclid(tick);
        Self {
            anchor_ms: if anchor_ms < Timestamp::UNIX_EPOCH + self.interval_ms {
                anchor_ms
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
    fn tick_is_shorter_for_more_monitors_and_shorter_intervals() {
        let tick = |(count, interval_ms)| {
            Slots::new(ts(1), ms(interval_ms)).on_tick(count).anchor_ms.as_millis()
        };
        let cases = [(3_000, 30_000), (10_000, 30_000), (10_000, 10_000), (100_000, 10_000)];
        assert_eq!(cases.map(tick), [50, 10, 5, 1]);
        assert_eq!([(1, 1_000), (0, 60_000)].map(tick), [10, 1]);
    }

    proptest! {
        #[test]
        fn slots_move_later_by_less_than_a_tick(
            before_end in 1i64..1_000, interval_ms in 1_000i64..100_000, count in 0usize..200_000,
        ) {
            let anchor_ms = interval_ms - before_end;
            let moved =
                Slots::new(ts(anchor_ms), ms(interval_ms)).on_tick(count).anchor_ms.as_millis();
            prop_assert!((0..interval_ms).contains(&moved));
            prop_assert!((moved - anchor_ms).rem_euclid(interval_ms) < TICKS_MS[0].as_millis());
        }
    }
}
