//! Measures the delay between spawning a check and its first poll.
//!
//! This delay indicates how busy the runtime is, because a check sees the same delay every time it
//! is woken. The engine's own latency is no substitute: with several worker threads, it may run
//! immediately while other tasks queue. A tick ends once all of its checks have been polled, and
//! its duration is the longest delay.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::{Duration, Instant};
use tokio::sync::Notify;

/// Tracks the checks spawned in one scheduler tick until each has been polled.
#[derive(Debug, Default)]
pub(crate) struct Turn {
    shared: Arc<Shared>,
    begun: bool,
}

#[derive(Debug, Default)]
struct Shared {
    /// Number of spawned checks that haven't been polled yet.
    waiting: AtomicUsize,
    longest_us: AtomicU64,
    over: Notify,
}

/// Held by a spawned check until its first poll. Dropping the guard also releases the tick.
#[derive(Debug)]
pub(crate) struct Waiting {
    shared: Arc<Shared>,
    since: Instant,
}

impl Turn {
    /// Registers a check that was spawned at `now`.
    pub(crate) fn start(&mut self, now: Instant) -> Waiting {
        self.begun = true;
        self.shared.waiting.fetch_add(1, Ordering::Relaxed);
        Waiting { shared: self.shared.clone(), since: now }
    }

    /// Returns `true` if any spawned check hasn't been polled yet.
    pub(crate) fn is_under_way(&self) -> bool {
        self.shared.waiting.load(Ordering::Acquire) > 0
    }

    /// Waits until every spawned check has been polled.
    pub(crate) async fn over(&self) {
        while self.is_under_way() {
            self.shared.over.notified().await;
        }
    }

    /// Ends the tick and returns its duration, or `None` if it spawned no checks.
    pub(crate) fn end(&mut self) -> Option<Duration> {
        let longest_us = self.shared.longest_us.swap(0, Ordering::Relaxed);
        std::mem::take(&mut self.begun).then_some(Duration::from_micros(longest_us))
    }
}

impl Waiting {
    /// Records that the check was first polled at `now`.
    pub(crate) fn end(self, now: Instant) {
        let waited = now.saturating_duration_since(self.since).as_micros();
        let waited = u64::try_from(waited).unwrap_or(u64::MAX);
        self.shared.longest_us.fetch_max(waited, Ordering::Relaxed);
    }
}

impl Drop for Waiting {
    fn drop(&mut self) {
        if self.shared.waiting.fetch_sub(1, Ordering::AcqRel) == 1 {
            self.shared.over.notify_one();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::clock;
    use futures_util::FutureExt;

    #[test]
    fn a_turn_lasts_until_the_last_check_was_run_and_is_as_long_as_the_longest_wait() {
        let began = clock::monotonic();
        let mut turn = Turn::default();
        assert_eq!(turn.end(), None, "nothing was started");
        let [first, second, third] = [(); 3].map(|()| turn.start(began));
        second.end(began + Duration::from_millis(7));
        first.end(began + Duration::from_millis(2));
        assert!(turn.is_under_way() && turn.over().now_or_never().is_none());
        // Dropping a check that was never polled must also end the tick.
        drop(third);
        assert!(turn.over().now_or_never().is_some());
        assert_eq!(turn.end(), Some(Duration::from_millis(7)));
        assert_eq!(turn.end(), None);
        turn.start(began).end(began);
        assert_eq!(turn.end(), Some(Duration::ZERO), "what was before does not count");
    }
}
