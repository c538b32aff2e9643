//! Detects slowdowns in a series' successful checks, processed in order.

use super::rule::MAX_SLOWDOWN_DURATION;
use super::{Band, DetectorConfig, MIN_SAMPLES, Sample, Slowdown, SlowdownEndReason};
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

    /// Returns when the oldest check in the baseline was due.
    pub fn oldest_sample_at(&self) -> Option<Timestamp> {
        self.window.first().map(|sample| Timestamp::from_millis(sample.at))
    }

    /// Returns how many checks may run before the detector must be updated, even if none is slow.
    ///
    /// Normal checks matter in two cases: a baseline built from few samples may be too lenient, and
    /// an ongoing slowdown may end.
    pub(super) fn checks_until_update(&self, config: &DetectorConfig) -> Option<usize> {
        match self.window.len() {
            _ if self.slow_since.is_some() => Some(1),
            samples @ ..MIN_SAMPLES => Some(MIN_SAMPLES - samples),
            samples => (samples < config.window_size).then_some(samples / 4),
        }
    }

    /// Returns the ongoing slowdown, if any.
    pub fn slowdown(&self, config: &DetectorConfig) -> Option<Slowdown> {
        Some(Slowdown::new(
            Timestamp::from_millis(self.slow_since?),
            self.band()?,
            &Band::from_samples(&self.slow, config),
        ))
    }

    /// Processes the next successful check. If this ends a slowdown, returns that slowdown.
    pub fn observe(&mut self, sample: Sample, config: &DetectorConfig) -> Option<Slowdown> {
        let expired_slowdown = self.expire(Timestamp::from_millis(sample.at), config);
        (self.newest_at, self.quick_failures) = (sample.at, 0);

        let is_slow = self.band().is_some_and(|band| sample.total > band.limit);
        match (self.slow_since.is_some(), is_slow) {
            (true, true) => return self.extend_slowdown(sample, config),
            (true, false) => return self.record_normal_check(sample.at, config),
            (false, true) => {
                self.slow.push(sample);
                self.slow_since = (self.slow.len() >= config.slow_checks).then(|| self.slow[0].at);
            }
            // Isolated outliers are normal, so add them to the baseline too.
            (false, false) => {
                for sample in std::mem::take(&mut self.slow).into_iter().chain([sample]) {
                    self.add_to_baseline(sample, config);
                }
            }
        }
        expired_slowdown
    }

    /// Processes a failed check. Timeouts continue a slowdown, but repeated fast failures end it.
    pub fn observe_failure(
        &mut self,
        duration: Micros,
        config: &DetectorConfig,
    ) -> Option<Slowdown> {
        let is_quick = duration.as_micros() <= self.band()?.limit;
        self.quick_failures = if is_quick { self.quick_failures.saturating_add(1) } else { 0 };
        (self.quick_failures >= config.recovery_checks).then(|| self.interrupt(config)).flatten()
    }

    /// Ends the slowdown if no check has succeeded for a long time.
    pub fn expire(&mut self, now: Timestamp, config: &DetectorConfig) -> Option<Slowdown> {
        (now - Timestamp::from_millis(self.newest_at) > config.max_gap())
            .then(|| self.interrupt(config))
            .flatten()
    }

    /// Ends the slowdown at the time of its latest check.
    pub fn interrupt(&mut self, config: &DetectorConfig) -> Option<Slowdown> {
        self.end_slowdown(self.newest_at, SlowdownEndReason::Interrupted, config)
    }

    fn add_to_baseline(&mut self, sample: Sample, config: &DetectorConfig) {
        if self.window.len() >= config.window_size {
            if self
                .window
                .last()
                .is_some_and(|last| sample.at - last.at < config.sample_spacing.as_millis())
            {
                return;
            }
            self.window.drain(..=self.window.len() - config.window_size);
        }
        self.window.push(sample);
        if self.window.len() >= MIN_SAMPLES {
            self.band = Some(Band::from_samples(&self.window, config));
        }
    }

    fn extend_slowdown(&mut self, sample: Sample, config: &DetectorConfig) -> Option<Slowdown> {
        let at = sample.at;
        let duration = TimeDelta::from_millis(sample.at - self.slow_since?);
        (self.good_checks, self.peak) = (0, Some(self.peak_band(config)));
        self.slow.push(sample);
        self.slow.drain(..self.slow.len().saturating_sub(MIN_SAMPLES));

        if let Some(split_index) = self.find_phase_change(config) {
            let new_phase_samples = self.slow.split_off(split_index);
            let replaced_slowdown =
                self.end_slowdown(new_phase_samples[0].at, SlowdownEndReason::Replaced, config);
            (self.slow_since, self.slow) = (Some(new_phase_samples[0].at), new_phase_samples);
            return replaced_slowdown;
        }

        let is_new_baseline = self.slow.len() == MIN_SAMPLES
            && duration >= config.rebaseline_after
            && (duration >= MAX_SLOWDOWN_DURATION || self.slowdown(config)?.factor < 2.0);
        if !is_new_baseline {
            return None;
        }

        self.window.clone_from(&self.slow);
        let ended_slowdown = self.end_slowdown(at, SlowdownEndReason::Adopted, config);
        self.band = Some(Band::from_samples(&self.window, config));
        ended_slowdown
    }

    /// Detects when the slowdown has moved to another request phase, for example from DNS to TLS.
    /// Returns the index of the first check that is slow in the new phase.
    fn find_phase_change(&self, config: &DetectorConfig) -> Option<usize> {
        let start_index = self.slow.len().checked_sub(config.slow_checks)?;
        let band = self.band()?;
        let phase = self.slowdown(config)?.phase? as usize;
        let is_slow_in_other_phase = |sample: &Sample| {
            let increase =
                sample.phases.get(phase).map_or(0, |phase_us| phase_us - band.phases[phase]);
            10 * increase < sample.total - band.median
        };
        (start_index > 0 && self.slow[start_index..].iter().all(is_slow_in_other_phase))
            .then_some(start_index)
    }

    fn peak_band(&self, config: &DetectorConfig) -> Band {
        let current_band = Band::from_samples(&self.slow, config);
        self.peak.clone().filter(|peak| peak.median > current_band.median).unwrap_or(current_band)
    }

    fn record_normal_check(&mut self, at: i64, config: &DetectorConfig) -> Option<Slowdown> {
        if self.good_checks == 0 {
            self.good_since = at;
        }
        self.good_checks += 1;
        let has_recovered = self.good_checks >= config.recovery_checks;
        has_recovered
            .then(|| self.end_slowdown(self.good_since, SlowdownEndReason::Recovered, config))
            .flatten()
    }

    fn end_slowdown(
        &mut self,
        at: i64,
        end_reason: SlowdownEndReason,
        config: &DetectorConfig,
    ) -> Option<Slowdown> {
        let ongoing_slowdown = self.slow_since.zip(self.band());
        let slowdown = ongoing_slowdown.map(|(since, band)| {
            Slowdown::new(Timestamp::from_millis(since), band, &self.peak_band(config))
        });
        self.peak = None;
        (self.slow, self.slow_since, self.good_checks) = (Vec::new(), None, 0);
        slowdown.map(|slowdown| Slowdown {
            end: Some((Timestamp::from_millis(at), end_reason)),
            ..slowdown
        })
    }
}
