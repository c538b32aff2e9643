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
pub(crate) struct Tick {
    shared: Arc<Shared>,
    has_spawned: bool,
}

#[derive(Debug, Default)]
struct Shared {
    /// Number of spawned checks that haven't been polled yet.
    unpolled_count: AtomicUsize,
    max_delay_us: AtomicU64,
    all_polled: Notify,
}

/// Tells the scheduler that a spawned check hasn't been polled yet. The scheduler stops waiting for
/// the check at its first poll, or when this guard is dropped.
#[derive(Debug)]
pub(crate) struct SpawnGuard {
    shared: Arc<Shared>,
    spawned_at: Instant,
}

impl Tick {
    /// Registers a check that was spawned at `now`.
    pub(crate) fn track_spawn(&mut self, now: Instant) -> SpawnGuard {
        self.has_spawned = true;
        self.shared.unpolled_count.fetch_add(1, Ordering::Relaxed);
        SpawnGuard { shared: self.shared.clone(), spawned_at: now }
    }

    /// Returns `true` if any spawned check hasn't been polled yet.
    pub(crate) fn is_in_progress(&self) -> bool {
        self.shared.unpolled_count.load(Ordering::Acquire) > 0
    }

    /// Waits until every spawned check has been polled.
    pub(crate) async fn wait_until_polled(&self) {
        while self.is_in_progress() {
            self.shared.all_polled.notified().await;
        }
    }

    /// Ends the tick and returns its duration, or `None` if it spawned no checks.
    pub(crate) fn finish(&mut self) -> Option<Duration> {
        let longest_us = self.shared.max_delay_us.swap(0, Ordering::Relaxed);
        std::mem::take(&mut self.has_spawned).then_some(Duration::from_micros(longest_us))
    }
}

impl SpawnGuard {
    /// Records that the check was first polled at `now`.
    pub(crate) fn mark_polled(self, now: Instant) {
        let delay_us = now.saturating_duration_since(self.spawned_at).as_micros();
        let delay_us = u64::try_from(delay_us).unwrap_or(u64::MAX);
        self.shared.max_delay_us.fetch_max(delay_us, Ordering::Relaxed);
    }
}

impl Drop for SpawnGuard {
    fn drop(&mut self) {
        if self.shared.unpolled_count.fetch_sub(1, Ordering::AcqRel) == 1 {
            self.shared.all_polled.notify_one();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::clock;
    use futures_util::FutureExt;

    #[test]
    fn scheduler_tick_reports_longest_spawn_to_poll_delay() {
        let start = clock::monotonic();
        let mut tick = Tick::default();
        assert_eq!(tick.finish(), None, "nothing was started");
        let [first, second, third] = [(); 3].map(|()| tick.track_spawn(start));
        second.mark_polled(start + Duration::from_millis(7));
        first.mark_polled(start + Duration::from_millis(2));
        assert!(tick.is_in_progress() && tick.wait_until_polled().now_or_never().is_none());
        // Dropping a check that was never polled must also end the tick.
        drop(third);
        assert!(tick.wait_until_polled().now_or_never().is_some());
        assert_eq!(tick.finish(), Some(Duration::from_millis(7)));
        assert_eq!(tick.finish(), None);
        tick.track_spawn(start).mark_polled(start);
        assert_eq!(tick.finish(), Some(Duration::ZERO), "what was before does not count");
    }
}
