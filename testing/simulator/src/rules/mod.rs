//! Alerting rules of other monitoring systems, for comparison with HyperVerge.
//!
//! Each module implements one rule, based on the documentation or source code cited in its header.
//! The systems' storage, delivery and UI are assumed to be reliable and instantaneous. All rules
//! share these properties:
//!
//! - Results older than [`MAX_RESULT_AGE_MS`] are ignored, as no probe buffers them on disk.
//! - `agent_fault` counts as a failure, as no rule tells agent faults from target faults.
//! - A response that only exceeds the `warn` threshold counts as a success.
//!
//! To add a rule, implement [`Rule`](crate::rule::Rule) in a new module and register it in
//! `compare::contenders`.

mod agreement;
mod alertmanager;
mod consecutive_failures;
mod half_of_regions;
mod prometheus;
mod reporting;

pub use agreement::ProbeAgreement;
pub use consecutive_failures::ConsecutiveFailures;
pub use half_of_regions::HalfOfRegions;
pub use prometheus::Prometheus;
pub use reporting::ReportingMajority;

use crate::control::note::StoredResult;
use crate::rule::{Fleet, RuleAlert};
use crate::world::topology::MonitorIndex;
use hyperverge_control_core::notification::NoticeKind;
use hyperverge_protocol::outcome::Outcome;

/// Maximum age of a result, in milliseconds, for systems that don't buffer results.
pub const MAX_RESULT_AGE_MS: i64 = 30_000;

/// Selects the results that a rule uses.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ResultFilter {
    /// Only results from the monitor's first region.
    FirstRegion,
    AllRegions,
}

impl ResultFilter {
    /// Returns whether the check failed, or `None` if the rule ignores the result.
    pub fn is_failure(self, result: &StoredResult, fleet: &Fleet<'_>, now: i64) -> Option<bool> {
        let is_first_region =
            || fleet.topology.monitors[result.monitor].regions.first() == Some(&result.region);
        if self == Self::AllRegions || is_first_region() {
            counts_as_failure(result, now)
        } else {
            None
        }
    }
}

/// Returns whether the other systems would count the check as failed, or `None` if they would never
/// see the result.
fn counts_as_failure(result: &StoredResult, now: i64) -> Option<bool> {
    if now - result.ended_at > MAX_RESULT_AGE_MS {
        return None;
    }
    match result.outcome {
        Outcome::Ok | Outcome::Degraded => Some(false),
        Outcome::Fail | Outcome::Unsupported => Some(true),
        Outcome::Policy => None,
    }
}

/// Creates an alert for one monitor, with no group wait.
fn immediate_alert(kind: NoticeKind, monitor: MonitorIndex) -> RuleAlert {
    RuleAlert { kind, monitors: vec![monitor], group_wait_ms: 0 }
}

#[cfg(test)]
mod tests;
