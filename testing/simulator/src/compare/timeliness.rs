//! Compares alert delays with their targets, separately for faults where checks fail immediately
//! and faults where they fail slowly.

use super::label::Label;
use super::scoring::Score;
use super::summary::quantile;
use serde::Serialize;

/// Statistics on alert delays relative to their targets.
#[derive(Debug, Clone, Default, Serialize)]
pub struct DelayStats {
    /// Number of alerts that have a target delay.
    #[serde(rename = "pages")]
    pub alert_count: usize,
    /// Number of alerts that met their target.
    #[serde(rename = "within")]
    pub within_target: usize,
    /// Number of alerts that met the stricter target, which assumes that every region could see the
    /// fault.
    #[serde(rename = "within_all")]
    pub within_strict_target: usize,
    /// Median of the actual delay minus the target delay.
    pub median_ms: Option<i64>,
    pub p95_ms: Option<i64>,
    #[serde(skip)]
    excess_delays: Vec<i64>,
}

impl DelayStats {
    fn add(&mut self, delay: i64, label: &Label) {
        let Some(target) = label.target_delay else { return };
        self.alert_count += 1;
        self.within_target += usize::from(delay <= target.failing_regions_ms);
        self.within_strict_target += usize::from(delay <= target.all_regions_ms);
        self.excess_delays.push(delay - target.failing_regions_ms);
    }

    pub(super) fn finish(&mut self) {
        self.excess_delays.sort_unstable();
        self.median_ms = quantile(&self.excess_delays, 50);
        self.p95_ms = quantile(&self.excess_delays, 95);
    }
}

/// Delay statistics, split by how quickly checks fail.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Timeliness {
    /// Faults in which checks fail immediately.
    #[serde(rename = "at_once")]
    pub fast_failures: DelayStats,
    /// Faults in which checks fail after a timeout or a slow response.
    #[serde(rename = "hanging")]
    pub slow_failures: DelayStats,
}

impl Timeliness {
    pub(super) fn add(&mut self, label: &Label, score: &Score) {
        let Some(delay) = score.delay else { return };
        let stats =
            if label.fails_immediately { &mut self.fast_failures } else { &mut self.slow_failures };
        stats.add(delay, label);
    }

    pub(super) fn finish(&mut self) {
        self.fast_failures.finish();
        self.slow_failures.finish();
    }
}
