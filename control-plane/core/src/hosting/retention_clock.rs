//! The time that retention measures ages from.
//!
//! After a boot, a clock that is wrong looks exactly like a long shutdown. Retention therefore has its
//! own clock, which follows the real one only a few times faster than the time that we saw pass.

use crate::time::{TimeDelta, Timestamp};

/// A wrong clock costs at most this many minutes of the oldest data per minute.
const MAX_SPEED: i64 = 4;
/// 1 January 2027. A host without a hardware clock can start in 1970, which is too far behind to
/// catch up from.
const EARLIEST: Timestamp = Timestamp::from_millis(1_798_761_600_000);

/// Moves the retention clock from `stored` towards `now`. `elapsed` is the monotonic time since the
/// last call in this process.
pub fn advance_retention_clock(stored: Timestamp, now: Timestamp, elapsed: TimeDelta) -> Timestamp {
    let max_step = elapsed.saturating_mul(MAX_SPEED);
    now.clamp(stored - max_step, stored + max_step).max(EARLIEST)
}

#[cfg(test)]
mod tests {
    use super::*;

    const MINUTE: TimeDelta = TimeDelta::from_mins(1);
    const YEAR: TimeDelta = TimeDelta::from_days(365);

    #[test]
    fn wrong_clock_moves_retention_by_minutes() {
        let start = EARLIEST + 3 * YEAR;
        assert_eq!(advance_retention_clock(start, start + MINUTE, MINUTE), start + MINUTE);
        assert_eq!(advance_retention_clock(start, start + 2 * YEAR, TimeDelta::ZERO), start);
        assert_eq!(advance_retention_clock(start, start + 2 * YEAR, MINUTE), start + 4 * MINUTE);
        assert_eq!(advance_retention_clock(start, start - 2 * YEAR, MINUTE), start - 4 * MINUTE);
    }

    #[test]
    fn installation_that_began_in_1970_catches_up() {
        assert_eq!(advance_retention_clock(Timestamp::UNIX_EPOCH, EARLIEST, MINUTE), EARLIEST);
    }
}
