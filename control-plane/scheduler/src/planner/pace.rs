//! Debounces the planner while monitors keep changing.
//!
//! Every run that changes assignments pushes them to all affected agents. A single change is
//! planned immediately, but later changes in a rapid series are batched so that they reach agents
//! together.

use std::time::{Duration, Instant};

/// Initial and maximum delay between planner runs.
const DELAY_RANGE: (Duration, Duration) = (Duration::from_millis(100), Duration::from_secs(1));

/// Computes the delay before the next planner run.
#[derive(Debug, Default)]
pub(super) struct Debouncer {
    /// When the last run that issued new assignments finished, and the delay to apply after it.
    last_signing: Option<(Instant, Duration)>,
}

impl Debouncer {
    /// Returns how long to wait before the next run.
    ///
    /// The minimum is one millisecond per agent, because every run loads all agents and every agent
    /// that connects triggers a run.
    pub(super) fn delay(&self, now: Instant, agent_count: usize) -> Duration {
        let min_delay = Duration::from_millis(agent_count as u64).min(DELAY_RANGE.1);
        self.last_signing.map_or(min_delay, |(finished_at, delay)| {
            delay.saturating_sub(now.saturating_duration_since(finished_at)).max(min_delay)
        })
    }

    /// Records that a run finished at `now`.
    pub(super) fn record_run(&mut self, signed_any: bool, now: Instant) {
        if !signed_any {
            return;
        }

        let delay = match self.last_signing {
            // The previous assignment update was very recent, so back off while changes keep
            // arriving.
            Some((finished_at, previous_delay))
                if now.saturating_duration_since(finished_at) < 2 * DELAY_RANGE.1 =>
            {
                (2 * previous_delay).min(DELAY_RANGE.1)
            }
            _ => DELAY_RANGE.0,
        };
        self.last_signing = Some((now, delay));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use hyperverge_control_base::clock;

    #[test]
    fn delay_starts_at_zero_and_caps_at_one_second() {
        let mut now = clock::monotonic();
        let mut debouncer = Debouncer::default();
        let mut delays = Vec::new();
        for _ in 0..6 {
            let delay = debouncer.delay(now, 0);
            delays.push(delay.as_millis());
            now += delay;
            debouncer.record_run(true, now);
        }
        assert_eq!(delays, [0, 100, 200, 400, 800, 1_000]);

        now += Duration::from_secs(5);
        assert_eq!(debouncer.delay(now, 0), Duration::ZERO);
        assert_eq!(debouncer.delay(now, 5_000), DELAY_RANGE.1);
        debouncer.record_run(true, now);
        assert_eq!(debouncer.delay(now, 0), DELAY_RANGE.0, "a new burst begins from the start");

        let previous_signing = debouncer.last_signing;
        debouncer.record_run(false, now + DELAY_RANGE.0);
        assert_eq!(
            debouncer.last_signing, previous_signing,
            "a round without a new set costs agents nothing"
        );
    }
}
