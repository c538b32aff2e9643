//! A sliding window of one region's recent check outcomes.

use crate::time::Timestamp;
use serde::{Deserialize, Serialize};

/// Number of checks retained per region.
pub const WINDOW_SIZE: u32 = u64::BITS;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Window {
    /// One bit per check, set if the check failed. The least significant bit is the latest check.
    #[serde(rename = "failed")]
    failure_bits: u64,
    /// Number of checks since the failure rate became elevated or, if it isn't elevated, since the
    /// first failure.
    #[serde(rename = "of_rate")]
    pub(super) sample_size: u32,
    /// The ongoing run of failures, which hasn't yet been followed by a success.
    pub(super) run: Option<FailureRun>,
    /// Start time of the latest recorded check.
    pub(super) checked_at: Timestamp,
    /// Number of checks since the success that ended the last outage, which `failure_bits` leaves
    /// out. That success isn't counted, because the next inferred success may stand for it too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) checks_since_outage: Option<u32>,
}

/// A run of consecutive failures.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct FailureRun {
    #[serde(rename = "began_at")]
    pub(super) started_at: Timestamp,
    pub(super) failures: u32,
    /// Whether there are too many consecutive failures for the problem to be intermittent.
    pub(super) is_outage: bool,
    /// Whether these consecutive failures are part of an outage in enough regions to take the
    /// monitor down. If so, they don't count as intermittent failures.
    ///
    /// Outages in fewer regions do count, because a round-robin load balancer can direct all
    /// failures to one region at a time.
    #[serde(rename = "is_shared")]
    pub(super) is_quorum_outage: bool,
}

impl FailureRun {
    /// Returns `true` if further failures in this run still need to be counted.
    pub(super) fn is_counting(self) -> bool {
        !self.is_quorum_outage && self.failures < WINDOW_SIZE
    }
}

impl Window {
    pub(super) fn add_successes(&mut self, count: u32) {
        self.failure_bits = self.failure_bits.checked_shl(count).unwrap_or(0);
        self.sample_size = self.sample_size.saturating_add(count).min(WINDOW_SIZE);
        let checks = self.checks_since_outage.map(|checks| checks.saturating_add(count));
        self.checks_since_outage = checks.filter(|checks| *checks < WINDOW_SIZE);
    }

    /// Clears the recorded checks, but keeps any ongoing failure run.
    pub(super) fn clear(&mut self) {
        (self.failure_bits, self.sample_size) = (0, 0);
    }

    pub(super) fn add_failures(&mut self, count: u32) {
        self.add_successes(count);
        self.failure_bits |= recent_mask(count);
    }

    /// Returns a copy that includes the region's current consecutive failures, so that it covers
    /// the same period as other regions' results.
    pub(super) fn with_ongoing_run(mut self) -> Self {
        if let Some(run) = self.run.filter(|run| !run.is_quorum_outage) {
            self.add_failures(run.failures);
        }
        self
    }

    /// Returns `true` if the check at position `age` failed, where 0 is the latest check.
    pub(super) fn has_failed(self, age: u32) -> bool {
        self.failure_bits >> age & 1 == 1
    }

    pub(super) fn failure_count(self) -> u32 {
        self.failure_bits.count_ones()
    }

    /// Returns the number of failures in the last `count` checks.
    pub(super) fn failures_in_last(self, count: u32) -> u32 {
        (self.failure_bits & recent_mask(count)).count_ones()
    }

    /// Returns the number of separate failure runs.
    pub(super) fn run_count(self) -> u32 {
        (self.failure_bits & !(self.failure_bits << 1)).count_ones()
    }

    pub(super) fn consecutive_successes(self) -> u32 {
        self.failure_bits.trailing_zeros()
    }

    /// Like [`Self::consecutive_successes`], but an outage also interrupts the count.
    pub(super) fn healthy_checks(self) -> u32 {
        self.consecutive_successes().min(self.checks_since_outage.unwrap_or(u32::MAX))
    }
}

/// Returns a bit mask that selects the last `count` checks.
fn recent_mask(count: u32) -> u64 {
    !u64::MAX.checked_shl(count).unwrap_or(0)
}
