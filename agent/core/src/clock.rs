//! Estimates the control plane's time as an offset from the boot clock.
//!
//! Each heartbeat round trip provides a sample. The control plane is assumed to have read its clock
//! halfway through the round trip, so the error is at most half the round-trip time. The error then
//! grows with the sample's age because of clock drift, and the sample with the smallest error is
//! used. If two samples are inconsistent, the control plane's clock must have been stepped, so the
//! newer sample wins.
//!
//! The offset stays valid across process restarts until the host reboots, so it is persisted along
//! with the kernel's boot ID.

use crate::limits::{
    CLOCK_DRIFT_PPM, CLOCK_ROUNDING_US, MAX_CLOCK_SAMPLE_AGE_US, MAX_CLOCK_SAMPLES,
};
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;

#[derive(Debug, Clone, Copy)]
struct Sample {
    measured_at_us: i64,
    offset_us: i64,
    error_us: i64,
}

impl Sample {
    fn error_at(&self, boot_us: i64) -> i64 {
        let age = boot_us.saturating_sub(self.measured_at_us).max(0);
        self.error_us.saturating_add(age / 1_000_000 * CLOCK_DRIFT_PPM)
    }
}

/// A clock offset, as persisted on disk.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SavedOffset {
    /// The kernel's boot ID, used to discard the offset after a reboot.
    pub boot_id: [u8; 16],
    /// Control plane time minus boot clock time, in microseconds.
    pub offset_us: i64,
    /// Maximum error of the offset, in microseconds.
    pub error_us: i64,
    /// Boot clock time of the measurement, in microseconds.
    #[serde(rename = "taken_us")]
    pub measured_at_us: i64,
}

/// Maps the boot clock to control-plane time.
#[derive(Debug, Default)]
pub struct ControlClock {
    samples: VecDeque<Sample>,
    offset_us: Option<i64>,
}

impl ControlClock {
    /// Restores the offset saved by a previous process, unless the host has rebooted since.
    pub fn resume(saved: Option<&SavedOffset>, boot_id: &[u8; 16]) -> Self {
        let mut clock = Self::default();
        if let Some(saved) = saved.filter(|saved| saved.boot_id == *boot_id) {
            clock.samples.push_back(Sample {
                measured_at_us: saved.measured_at_us,
                offset_us: saved.offset_us,
                error_us: saved.error_us.max(0),
            });
            clock.offset_us = Some(saved.offset_us);
        }
        clock
    }

    /// Records a round trip. `sent_us` and `received_us` are boot clock times, and `control_ms` is
    /// the time reported in the control plane's response.
    pub fn handle_sample(&mut self, sent_us: i64, received_us: i64, control_ms: i64) {
        if received_us < sent_us {
            return;
        }

        let midpoint_us = sent_us + (received_us - sent_us) / 2;
        let sample = Sample {
            measured_at_us: received_us,
            offset_us: control_ms.saturating_mul(1_000).saturating_sub(midpoint_us),
            error_us: (received_us - sent_us) / 2 + CLOCK_ROUNDING_US,
        };

        let is_inconsistent = |old: &Sample| {
            sample.offset_us.abs_diff(old.offset_us)
                > (sample.error_us.saturating_add(old.error_at(received_us))).unsigned_abs()
        };
        if self.samples.iter().any(is_inconsistent) {
            self.samples.clear();
        }

        self.samples.push_back(sample);
        let cutoff_us = received_us - MAX_CLOCK_SAMPLE_AGE_US;
        while self.samples.len() > MAX_CLOCK_SAMPLES
            || self.samples.front().is_some_and(|old| old.measured_at_us < cutoff_us)
        {
            self.samples.pop_front();
        }
        self.offset_us = self.best_sample(received_us).map(|best| best.offset_us);
    }

    fn best_sample(&self, boot_us: i64) -> Option<&Sample> {
        self.samples.iter().min_by_key(|sample| sample.error_at(boot_us))
    }

    /// Returns `true` if the clock has been synchronised with the control plane since the host
    /// booted.
    pub fn is_synced(&self) -> bool {
        self.offset_us.is_some()
    }

    /// Returns control plane time minus boot clock time, or `None` if the clock is not
    /// synchronised.
    pub fn offset_us(&self) -> Option<i64> {
        self.offset_us
    }

    /// Converts a boot clock time to control plane time. Returns `None` if the clock is not
    /// synchronised.
    pub fn to_control_plane_us(&self, boot_us: i64) -> Option<i64> {
        self.offset_us.map(|offset| boot_us.saturating_add(offset))
    }

    /// Returns the offset to persist, or `None` if the clock is not synchronised.
    pub fn to_saved(&self, boot_id: [u8; 16], boot_us: i64) -> Option<SavedOffset> {
        let best = self.best_sample(boot_us)?;
        Some(SavedOffset {
            boot_id,
            offset_us: best.offset_us,
            error_us: best.error_us,
            measured_at_us: best.measured_at_us,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    const SECOND: i64 = 1_000_000;

    #[test]
    fn shortest_round_trip_determines_clock_offset() {
        let mut clock = ControlClock::default();
        assert_eq!(clock.to_control_plane_us(5), None);
        clock.handle_sample(0, 400_000, 1_000_300);
        clock.handle_sample(10 * SECOND, 10 * SECOND + 2_000, 1_010_001);
        let best_estimate = clock.to_control_plane_us(10 * SECOND);
        clock.handle_sample(20 * SECOND, 20 * SECOND + 900_000, 1_020_100);
        assert_eq!(
            clock.to_control_plane_us(10 * SECOND),
            best_estimate,
            "a slow answer changes nothing"
        );
    }

    #[test]
    fn clock_step_is_applied_immediately() {
        let mut clock = ControlClock::default();
        clock.handle_sample(0, 1_000, 1_000_000);
        clock.handle_sample(10 * SECOND, 10 * SECOND + 100_000, 4_600_000 + 10_000);
        let now = clock.to_control_plane_us(10 * SECOND).expect("dated");
        assert!((now - 4_610_000_000).abs() <= 100_000, "{now}");
    }

    #[test]
    fn saved_clock_offset_is_discarded_after_reboot() {
        let mut clock = ControlClock::default();
        clock.handle_sample(0, 1_000, 1_000_000);
        let saved = clock.to_saved([1; 16], SECOND).expect("dated");
        let resumed = ControlClock::resume(Some(&saved), &[1; 16]);
        assert_eq!(resumed.to_control_plane_us(SECOND), clock.to_control_plane_us(SECOND));
        assert!(!ControlClock::resume(Some(&saved), &[2; 16]).is_synced());
    }

    proptest! {
        /// The error never exceeds half the shortest round trip, plus rounding and drift.
        #[test]
        fn clock_offset_error_is_bounded(
            trips in prop::collection::vec((1i64..2_000_000, 0.0f64..1.0), 1..40),
        ) {
            let true_offset = 1_700_000_000_000_000i64;
            let mut clock = ControlClock::default();
            let mut best = i64::MAX;
            for (index, (rtt, fraction)) in trips.iter().enumerate() {
                let sent = index as i64 * 10 * SECOND;
                let server_read_at = sent + (*rtt as f64 * fraction) as i64;
                clock.handle_sample(sent, sent + rtt, (server_read_at + true_offset) / 1_000);
                best = best.min(rtt / 2);
                let error = (clock.to_control_plane_us(sent).expect("dated") - sent - true_offset).abs();
                let drift = (index as i64 + 1) * 10 * CLOCK_DRIFT_PPM;
                prop_assert!(error <= best + CLOCK_ROUNDING_US + drift, "{error} {best}");
            }
        }
    }
}
