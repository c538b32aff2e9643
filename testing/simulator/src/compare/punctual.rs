//! Compares alert delays with their targets, separately for faults where checks fail immediately
//! and faults where they fail slowly.

use super::judge::Score;
use super::label::Label;
use super::summary::quantile;
use serde::Serialize;

/// Statistics on alert delays relative to their targets.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Punctual {
    /// Number of alerts that have a target delay.
    pub pages: usize,
    /// Number of alerts that met their target.
    pub within: usize,
    /// Number of alerts that met the stricter target, which assumes that every region could see the
    /// fault.
    pub within_all: usize,
    /// Median of the actual delay minus the target delay.
    pub median_ms: Option<i64>,
    pub p95_ms: Option<i64>,
    #[serde(skip)]
    over: Vec<i64>,
}

impl Punctual {
    fn add(&mut self, delay: i64, label: &Label) {
        let Some(wanted) = label.wanted else { return };
        self.pages += 1;
        self.within += usize::from(delay <= wanted.of_failing);
        self.within_all += usize::from(delay <= wanted.all);
        self.over.push(delay - wanted.of_failing);
    }

    pub(super) fn finish(&mut self) {
        self.over.sort_unstable();
        self.median_ms = quantile(&self.over, 50);
        self.p95_ms = quantile(&self.over, 95);
    }
}

/// Delay statistics, split by how quickly checks fail.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Punctuality {
    /// Faults in which checks fail immediately.
    pub at_once: Punctual,
    /// Faults in which checks fail after a timeout or a slow response.
    pub hanging: Punctual,
}

impl Punctuality {
    pub(super) fn add(&mut self, label: &Label, score: &Score) {
        let Some(delay) = score.delay else { return };
        let stats = if label.at_once { &mut self.at_once } else { &mut self.hanging };
        stats.add(delay, label);
    }

    pub(super) fn finish(&mut self) {
        self.at_once.finish();
        self.hanging.finish();
    }
}
