//! Detects slowdowns in a series' successful checks, processed in order.

use super::rule::LONGEST_SLOWDOWN_MS;
use super::{Band, Ending, FIRST_SAMPLES, Rule, Sample, Slowdown};
use crate::time::{Micros, TimeDelta, Timestamp};
use prost::Message;

/// The slowdown detection state for one series, stored as protobuf.
///
/// Checks made during a slowdown are excluded from the baseline. Including them would make the
/// slowdown appear to end, and would hide the next slowdown.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct Detector {
    #[prost(message, repeated, tag = "1")]
    window: Vec<Sample>,
    #[prost(message, optional, tag = "2")]
    band: Option<Band>,
    /// The latest checks of the current slowdown, or the consecutive slow checks that may start a
    /// slowdown.
    #[prost(message, repeated, tag = "3")]
    slow: Vec<Sample>,
    #[prost(int64, optional, tag = "4")]
    slow_since: Option<i64>,
    /// Number of consecutive normal checks during a slowdown. The first of them was due at
    /// `good_since`.
    #[prost(uint32, tag = "5")]
    good_checks: u32,
    #[prost(int64, tag = "6")]
    good_since: i64,
    #[prost(int64, tag = "7")]
    newest_at: i64,
    /// Response times at the worst point of the slowdown, which are reported when it ends.
    #[prost(message, optional, tag = "8")]
    peak: Option<Band>,
    /// Number of consecutive checks that failed without being slow.
    #[prost(uint32, tag = "9")]
    quick_failures: u32,
}

impl Detector {
    /// Returns the range of normal response times, or `None` until there are [`MIN_SAMPLES`]
    /// samples.
    pub fn band(&self) -> Option<&Band> {
        self.band.as_ref()
    }

    /// Returns the number of checks after which the detector needs updating even if none is slow,
    /// because an early band may be too wide or a slowdown may end.
    pub(super) fn awaited_checks(&self, rule: &Rule) -> Option<usize> {
        match self.window.len() {
            _ if self.slow_since.is_some() => Some(1),
            samples @ ..FIRST_SAMPLES => Some(FIRST_SAMPLES - samples),
            samples => (samples < rule.window).then_some(samples / 4),
        }
    }

    /// Returns the ongoing slowdown, if any.
    pub fn slowdown(&self, rule: &Rule) -> Option<Slowdown> {
        Some(Slowdown::new(
            Timestamp::from_millis(self.slow_since?),
            self.band()?,
            &Band::of(&self.slow, rule),
        ))
    }

    /// Processes the next successful check. If this ends a slowdown, returns that slowdown.
    pub fn observe(&mut self, sample: Sample, rule: &Rule) -> Option<Slowdown> {
        let expired = self.expire(Timestamp::from_millis(sample.at), rule);
        (self.newest_at, self.quick_failures) = (sample.at, 0);

        let is_slow = self.band().is_some_and(|band| sample.total > band.limit);
        match (self.slow_since.is_some(), is_slow) {
            (true, true) => return self.stay_slow(sample, rule),
            (true, false) => return self.recover(sample.at, rule),
            (false, true) => {
                self.slow.push(sample);
                self.slow_since = (self.slow.len() >= rule.slow_checks).then(|| self.slow[0].at);
            }
            // Isolated outliers are normal, so add them to the baseline too.
            (false, false) => {
                for sample in std::mem::take(&mut self.slow).into_iter().chain([sample]) {
                    self.learn(sample, rule);
                }
            }
        }
        expired
    }

    /// Processes a failed check. Timeouts continue a slowdown, but repeated fast failures end it.
    pub fn observe_failure(&mut self, duration_us: Micros, rule: &Rule) -> Option<Slowdown> {
        let is_quick = duration_us.as_micros() <= self.band()?.limit;
        self.quick_failures = if is_quick { self.quick_failures.saturating_add(1) } else { 0 };
        (self.quick_failures >= rule.good_checks).then(|| self.interrupt(rule)).flatten()
    }

    /// Ends the slowdown if no check has succeeded for a long time.
    pub fn expire(&mut self, now: Timestamp, rule: &Rule) -> Option<Slowdown> {
        (now - Timestamp::from_millis(self.newest_at) > rule.gap_ms())
            .then(|| self.interrupt(rule))
            .flatten()
    }

    /// Ends the slowdown at the time of its latest check.
    pub fn interrupt(&mut self, rule: &Rule) -> Option<Slowdown> {
        self.end(self.newest_at, Ending::Interrupted, rule)
    }

    fn learn(&mut self, sample: Sample, rule: &Rule) {
        if self.window.len() >= rule.window {
            if self
                .window
                .last()
                .is_some_and(|last| sample.at - last.at < rule.spacing_ms.as_millis())
            {
                return;
            }
            self.window.drain(..=self.window.len() - rule.window);
        }
        self.window.push(sample);
        if self.window.len() >= FIRST_SAMPLES {
            self.band = Some(Band::of(&self.window, rule));
        }
    }

    fn stay_slow(&mut self, sample: Sample, rule: &Rule) -> Option<Slowdown> {
        let (at, lasted) = (sample.at, TimeDelta::from_millis(sample.at - self.slow_since?));
        (self.good_checks, self.peak) = (0, Some(self.worst(rule)));
        self.slow.push(sample);
        self.slow.drain(..self.slow.len().saturating_sub(FIRST_SAMPLES));

        if let Some(first) = self.first_of_another_phase(rule) {
            let next = self.slow.split_off(first);
            let replaced = self.end(next[0].at, Ending::Replaced, rule);
            (self.slow_since, self.slow) = (Some(next[0].at), next);
            return replaced;
        }

        let is_usual = self.slow.len() == FIRST_SAMPLES
            && lasted >= rule.adoption_ms
            && (lasted >= LONGEST_SLOWDOWN_MS || self.slowdown(rule)?.factor < 2.0);
        if !is_usual {
            return None;
        }

        self.window.clone_from(&self.slow);
        let adopted = self.end(at, Ending::Adopted, rule);
        self.band = Some(Band::of(&self.window, rule));
        adopted
    }

    /// If the slowdown's phase no longer accounts for the latest slow checks, returns the index of
    /// the first such check.
    fn first_of_another_phase(&self, rule: &Rule) -> Option<usize> {
        let first = self.slow.len().checked_sub(rule.slow_checks)?;
        let (band, phase) = (self.band()?, self.slowdown(rule)?.phase? as usize);
        let has_moved = |it: &Sample| {
            let rise = it.phases.get(phase).map_or(0, |us| us - band.phases[phase]);
            10 * rise < it.total - band.median
        };
        (first > 0 && self.slow[first..].iter().all(has_moved)).then_some(first)
    }

    fn worst(&self, rule: &Rule) -> Band {
        let present = Band::of(&self.slow, rule);
        self.peak.clone().filter(|peak| peak.median > present.median).unwrap_or(present)
    }

    fn recover(&mut self, at: i64, rule: &Rule) -> Option<Slowdown> {
        if self.good_checks == 0 {
            self.good_since = at;
        }
        self.good_checks += 1;
        let is_over = self.good_checks >= rule.good_checks;
        is_over.then(|| self.end(self.good_since, Ending::Recovered, rule)).flatten()
    }

    fn end(&mut self, at: i64, ending: Ending, rule: &Rule) -> Option<Slowdown> {
        let open = self.slow_since.zip(self.band());
        let slowdown = open.map(|(since, band)| {
            Slowdown::new(Timestamp::from_millis(since), band, &self.worst(rule))
        });
        self.peak = None;
        (self.slow, self.slow_since, self.good_checks) = (Vec::new(), None, 0);
        slowdown.map(|slowdown| Slowdown {
            end: Some((Timestamp::from_millis(at), ending)),
            ..slowdown
        })
    }
}
