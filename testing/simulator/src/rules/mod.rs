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
mod half;
mod in_a_row;
mod prometheus;
mod reporting;

pub use agreement::Agreement;
pub use half::Half;
pub use in_a_row::InARow;
pub use prometheus::Prometheus;
pub use reporting::Reporting;

use crate::control::note::StoredResult;
use crate::rule::{Fleet, RulePage};
use crate::world::cast::MonitorIndex;
use hyperverge_control_core::notification::NoticeKind;
use hyperverge_protocol::outcome::Outcome;

/// Maximum age of a result, in milliseconds, for systems that don't buffer results.
pub const OLDEST_MS: i64 = 30_000;

/// Selects the results that a rule uses.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CheckReport {
    /// Only results from the monitor's first region.
    OnePlace,
    Everywhere,
}

impl CheckReport {
    /// Returns whether the check failed, or `None` if the rule ignores the result.
    pub fn failed(self, seen: &StoredResult, fleet: &Fleet<'_>, now: i64) -> Option<bool> {
        let first = || fleet.cast.monitors[seen.monitor].seats.first() == Some(&seen.region);
        if self == Self::Everywhere || first() { failed(seen, now) } else { None }
    }
}

/// Returns whether the other systems would count the check as failed, or `None` if they would never
/// see the result.
fn failed(seen: &StoredResult, now: i64) -> Option<bool> {
    if now - seen.ended_at > OLDEST_MS {
        return None;
    }
    match seen.outcome {
        Outcome::Ok | Outcome::Degraded => Some(false),
        Outcome::Fail | Outcome::Unsupported => Some(true),
        Outcome::Policy => None,
    }
}

/// Creates an alert for one monitor, with no group wait.
fn page(kind: NoticeKind, monitor: MonitorIndex) -> RulePage {
    RulePage { kind, monitors: vec![monitor], waited: 0 }
}

#[cfg(test)]
mod tests;
