//! The recent checks of one region.

use crate::time::Timestamp;
use serde::{Deserialize, Serialize};

/// How many checks of a region are remembered.
pub const CHECKS: u32 = u64::BITS;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Window {
    /// A bit for each check, the newest lowest. It is set if the check failed.
    failed: u64,
    /// How many of them belong to the present rate, or were counted since the first failure.
    pub(super) of_rate: u32,
    /// The failures that no success has followed yet.
    pub(super) run: Option<Run>,
    /// When the newest counted check started.
    pub(super) checked_at: Timestamp,
}

/// Failures in a row.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Run {
    pub(super) began_at: Timestamp,
    pub(super) failures: u32,
    /// They are too many in a row for the region to have the state of a rate.
    pub(super) is_outage: bool,
    /// A quorum of regions has such an outage, so it is no evidence of a rate. One that fewer have may
    /// be: a balancer that takes its servers in turn can give all failures to one region at a time.
    pub(super) is_shared: bool,
}

impl Run {
    /// Whether further failures change what it means.
    pub(super) fn is_counting(self) -> bool {
        !self.is_shared && self.failures < CHECKS
    }
}

impl Window {
    pub(super) fn add_successes(&mut self, checks: u32) {
        self.failed = self.failed.checked_shl(checks).unwrap_or(0);
        self.of_rate = self.of_rate.saturating_add(checks).min(CHECKS);
    }

    /// Forgets the checks, but not the failures that go on.
    pub(super) fn clear(&mut self) {
        (self.failed, self.of_rate) = (0, 0);
    }

    pub(super) fn add_failures(&mut self, checks: u32) {
        self.add_successes(checks);
        self.failed |= newest(checks);
    }

    /// The same with the failures that go on, so that it is as new as the windows of other regions.
    pub(super) fn with_run(mut self) -> Self {
        if let Some(run) = self.run.filter(|run| !run.is_shared) {
            self.add_failures(run.failures);
        }
        self
    }

    /// Whether the check failed that has `age` newer ones.
    pub(super) fn has_failed(self, age: u32) -> bool {
        self.failed >> age & 1 == 1
    }

    pub(super) fn failures(self) -> u32 {
        self.failed.count_ones()
    }

    /// The failures among the newest `checks`.
    pub(super) fn failures_in(self, checks: u32) -> u32 {
        (self.failed & newest(checks)).count_ones()
    }

    /// How often failures began.
    pub(super) fn runs(self) -> u32 {
        (self.failed & !(self.failed << 1)).count_ones()
    }

    pub(super) fn good_in_a_row(self) -> u32 {
        self.failed.trailing_zeros()
    }
}

/// The bits of the newest `checks`.
fn newest(checks: u32) -> u64 {
    !u64::MAX.checked_shl(checks).unwrap_or(0)
}
