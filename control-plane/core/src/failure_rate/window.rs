//! A sliding window of one region's recent check outcomes.

use crate::time::Timestamp;
use serde::{Deserialize, Serialize};

/// Number of checks retained per region.
pub const CHECKS: u32 = u64::BITS;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Window {
    /// One bit per check, set if the check failed. The least significant bit is the latest check.
    failed: u64,
    /// Number of checks that belong to the active failure rate or, without one, were recorded since
    /// the first failure.
    pub(super) of_rate: u32,
    /// The ongoing run of failures, which hasn't yet been followed by a success.
    pub(super) run: Option<Run>,
    /// Start time of the latest recorded check.
    pub(super) checked_at: Timestamp,
}

/// A run of consecutive failures.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Run {
    pub(super) began_at: Timestamp,
    pub(super) failures: u32,
    /// Whether the run is too long to be explained by a failure rate.
    pub(super) is_outage: bool,
    /// Whether a quorum of regions shares the outage, in which case the run isn't evidence of a
    /// failure rate.
    ///
    /// Outages in fewer regions still count, because a round-robin load balancer can direct all
    /// failures to one region at a time.
    pub(super) is_shared: bool,
}

impl Run {
    /// Returns `true` if further failures in this run still need to be counted.
    pub(super) fn is_counting(self) -> bool {
        !self.is_shared && self.failures < CHECKS
    }
}

impl Window {
    pub(super) fn add_successes(&mut self, checks: u32) {
        self.failed = self.failed.checked_shl(checks).unwrap_or(0);
        self.of_rate = self.of_rate.saturating_add(checks).min(CHECKS);
    }

    /// Clears the recorded checks, but keeps any ongoing failure run.
    pub(super) fn clear(&mut self) {
        (self.failed, self.of_rate) = (0, 0);
    }

    pub(super) fn add_failures(&mut self, checks: u32) {
        self.add_successes(checks);
        self.failed |= newest(checks);
    }

    /// Returns a copy that includes the ongoing failure run, so that it lines up in time with other
    /// regions' windows.
    pub(super) fn with_run(mut self) -> Self {
        if let Some(run) = self.run.filter(|run| !run.is_shared) {
            self.add_failures(run.failures);
        }
        self
    }

    /// Returns `true` if the check at position `age` failed, where 0 is the latest check.
    pub(super) fn has_failed(self, age: u32) -> bool {
        self.failed >> age & 1 == 1
    }

    pub(super) fn failures(self) -> u32 {
        self.failed.count_ones()
    }

    /// Returns the number of failures in the last `checks` checks.
    pub(super) fn failures_in(self, checks: u32) -> u32 {
        (self.failed & newest(checks)).count_ones()
    }

    /// Returns the number of separate failure runs.
    pub(super) fn runs(self) -> u32 {
        (self.failed & !(self.failed << 1)).count_ones()
    }

    pub(super) fn good_in_a_row(self) -> u32 {
        self.failed.trailing_zeros()
    }
}

/// Returns a bit mask that selects the last `checks` checks.
fn newest(checks: u32) -> u64 {
    !u64::MAX.checked_shl(checks).unwrap_or(0)
}
