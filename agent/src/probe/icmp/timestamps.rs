//! Converts kernel timestamps to monotonic time for a long-lived socket.
//!
//! Kernel timestamps use the wall clock. The wall and monotonic clocks are sampled once per batch
//! of messages, so each timestamp is converted soon after its message arrives. If the wall clock
//! has been stepped since the previous batch, the current batch's timestamps are ignored.
//!
//! Per-check sockets also use [`ClockPair`], but compare against the time the socket was opened.

use crate::clock;
use crate::probe::arrival::ClockPair;
use std::time::{Duration, Instant};

/// Converts kernel timestamps using the clock readings taken for the latest batch.
#[derive(Debug, Clone, Copy)]
pub(super) struct TimestampConverter {
    reading: ClockPair,
    is_reliable: bool,
}

impl TimestampConverter {
    pub(super) fn new() -> Self {
        Self::from_clocks(clock::monotonic_and_wall())
    }

    fn from_clocks(clocks: (Instant, Duration)) -> Self {
        Self { reading: ClockPair::new(clocks), is_reliable: true }
    }

    /// Samples the monotonic and wall clocks for the next batch.
    pub(super) fn refresh(&mut self) -> Self {
        *self = self.advance_to(clock::monotonic_and_wall());
        *self
    }

    fn advance_to(&self, clocks: (Instant, Duration)) -> Self {
        let reading = ClockPair::new(clocks);
        Self { reading, is_reliable: !reading.was_stepped_since(&self.reading) }
    }

    /// Converts a kernel timestamp from this batch to an `Instant`, or returns `None` if it is
    /// unreliable. The timestamp may be later than the clock sample.
    pub(super) fn convert(&self, timestamp: Option<Duration>) -> Option<Instant> {
        if !self.is_reliable {
            return None;
        }
        self.reading.instant_from_wall(timestamp?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const EPOCH: Duration = Duration::from_secs(1_700_000_000);
    const MS: Duration = Duration::from_millis(1);

    #[test]
    fn timestamp_converts_to_monotonic_time() {
        let start = clock::monotonic();
        let converter = TimestampConverter::from_clocks((start, EPOCH))
            .advance_to((start + MS * 30, EPOCH + MS * 30));
        assert_eq!(converter.convert(Some(EPOCH + MS * 10)), Some(start + MS * 10));
        assert_eq!(converter.convert(Some(EPOCH + MS * 31)), Some(start + MS * 31));
        assert_eq!(converter.convert(None), None);
    }

    #[test]
    fn kernel_timestamps_are_ignored_right_after_clock_step() {
        let start = clock::monotonic();
        let later = start + MS * 30;
        for wall in [EPOCH + MS * 28, EPOCH + MS * 32, EPOCH - MS, EPOCH * 2] {
            let converter_after_step =
                TimestampConverter::from_clocks((start, EPOCH)).advance_to((later, wall));
            assert_eq!(converter_after_step.convert(Some(wall)), None, "{wall:?}");
            let next_batch = converter_after_step.advance_to((later + MS, wall + MS));
            assert_eq!(next_batch.convert(Some(wall)), Some(later), "{wall:?}");
        }
    }
}
