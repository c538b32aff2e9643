//! Converts kernel timestamps to monotonic time for a long-lived socket.
//!
//! Kernel timestamps use the wall clock. The wall and monotonic clocks are sampled once per batch
//! of messages, so each timestamp is converted soon after its message arrives. If the wall clock
//! has been stepped since the previous batch, the current batch's timestamps are ignored.
//!
//! Per-check sockets also use [`Reading`], but compare against the time the socket was opened.

use crate::clock;
use crate::probe::arrival::Reading;
use std::time::{Duration, Instant};

/// Converts kernel timestamps using the clock readings taken for the latest batch.
#[derive(Debug, Clone, Copy)]
pub(super) struct Clocks {
    reading: Reading,
    believed: bool,
}

impl Clocks {
    pub(super) fn new() -> Self {
        Self::of(clock::both())
    }

    fn of(both: (Instant, Duration)) -> Self {
        Self { reading: Reading::new(both), believed: true }
    }

    /// Samples the monotonic and wall clocks for the next batch.
    pub(super) fn read(&mut self) -> Self {
        *self = self.then(clock::both());
        *self
    }

    fn then(&self, both: (Instant, Duration)) -> Self {
        let reading = Reading::new(both);
        Self { reading, believed: !reading.was_set_since(&self.reading) }
    }

    /// Converts a kernel timestamp from this batch to an `Instant`, or returns `None` if it is
    /// unreliable. The timestamp may be later than the clock sample.
    pub(super) fn place(&self, stamp: Option<Duration>) -> Option<Instant> {
        if !self.believed {
            return None;
        }
        self.reading.carry_over(stamp?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const EPOCH: Duration = Duration::from_secs(1_700_000_000);
    const MS: Duration = Duration::from_millis(1);

    #[test]
    fn a_stamp_is_placed_on_the_monotonic_clock() {
        let start = clock::monotonic();
        let now = Clocks::of((start, EPOCH)).then((start + MS * 30, EPOCH + MS * 30));
        assert_eq!(now.place(Some(EPOCH + MS * 10)), Some(start + MS * 10));
        assert_eq!(now.place(Some(EPOCH + MS * 31)), Some(start + MS * 31));
        assert_eq!(now.place(None), None);
    }

    #[test]
    fn a_wall_clock_that_was_set_is_not_believed_for_one_batch() {
        let start = clock::monotonic();
        let later = start + MS * 30;
        for wall in [EPOCH + MS * 28, EPOCH + MS * 32, EPOCH - MS, EPOCH * 2] {
            let set = Clocks::of((start, EPOCH)).then((later, wall));
            assert_eq!(set.place(Some(wall)), None, "{wall:?}");
            let after = set.then((later + MS, wall + MS));
            assert_eq!(after.place(Some(wall)), Some(later), "{wall:?}");
        }
    }
}
