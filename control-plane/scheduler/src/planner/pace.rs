//! Debounces the planner while monitors keep changing.
//!
//! Every run that signs sets pushes them to all affected agents. A single change is planned
//! immediately, but later changes in a rapid series are batched so that they reach agents together.

use std::time::{Duration, Instant};

/// Initial and maximum delay between planner runs.
const REST: (Duration, Duration) = (Duration::from_millis(100), Duration::from_secs(1));

/// Computes the delay before the next planner run.
#[derive(Debug, Default)]
pub(super) struct Pace {
    /// When the last run that signed sets finished, and the delay to apply after it.
    last: Option<(Instant, Duration)>,
}

impl Pace {
    /// Returns how long to wait before the next run.
    ///
    /// The minimum is one millisecond per agent, because every run loads all agents and every agent
    /// that connects triggers a run.
    pub(super) fn rest(&self, now: Instant, agents: usize) -> Duration {
        let least = Duration::from_millis(agents as u64).min(REST.1);
        self.last.map_or(least, |(ended, rest)| {
            rest.saturating_sub(now.saturating_duration_since(ended)).max(least)
        })
    }

    /// Records that a run finished at `now`.
    pub(super) fn note(&mut self, signed: bool, now: Instant) {
        if !signed {
            return;
        }

        let rest = match self.last {
            // Sets were also signed very recently, so back off while changes keep arriving.
            Some((ended, rest)) if now.saturating_duration_since(ended) < 2 * REST.1 => {
                (2 * rest).min(REST.1)
            }
            _ => REST.0,
        };
        self.last = Some((now, rest));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use hyperverge_control_base::clock;

    #[test]
    fn a_single_change_waits_for_nothing_and_many_wait_a_second_at_most() {
        let mut now = clock::monotonic();
        let mut pace = Pace::default();
        let mut rests = Vec::new();
        for _ in 0..6 {
            let rest = pace.rest(now, 0);
            rests.push(rest.as_millis());
            now += rest;
            pace.note(true, now);
        }
        assert_eq!(rests, [0, 100, 200, 400, 800, 1_000]);

        now += Duration::from_secs(5);
        assert_eq!(pace.rest(now, 0), Duration::ZERO);
        assert_eq!(pace.rest(now, 5_000), REST.1);
        pace.note(true, now);
        assert_eq!(pace.rest(now, 0), REST.0, "a new burst begins from the start");

        let last = pace.last;
        pace.note(false, now + REST.0);
        assert_eq!(pace.last, last, "a round without a new set costs agents nothing");
    }
}
