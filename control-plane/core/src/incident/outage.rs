//! Keeps an outage apart from the warnings of its monitor.
//!
//! Alerting services ignore news under the key of an alert that is acknowledged. So an outage never
//! reuses the incident of a warning that people know, and it ends whatever warning remains.

use super::{Finding, Input, Open};
use crate::correlation::{FAILURE_RATE, RegionState, RegionView, Verdict};
use crate::time::{TimeDelta, Timestamp};
use crate::words::words;
use hyperverge_protocol::monitor::MonitorSpec;

/// How long a result takes from an agent to a verdict, without the check itself, ms.
const ARRIVAL_MS: TimeDelta = TimeDelta::from_secs(2);
/// A region that failed this long before an outage is not expected to recover with it, ms.
const UNRELATED_MS: TimeDelta = TimeDelta::from_mins(10);

/// The place of an incident among those of its subject. Each has at most one open incident.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Track {
    /// The certificate expires soon. This changes no verdict.
    Certificate,
    /// It follows the verdict. All other subjects than monitors have only this track.
    Verdict,
    /// An outage that began during a warning. The warning rests until the outage is over.
    Outage,
}
words!(
    Track,
    "track of an incident",
    Certificate = "certificate",
    Verdict = "verdict",
    Outage = "outage"
);

impl Open {
    /// Whether the monitor was down, by its quorum or but for regions without data. An outage that
    /// a failure rate has explained counts only if people were notified of it.
    pub fn is_outage(&self) -> bool {
        (self.widest_down.is_some() && (self.is_announced() || !self.is_rate()))
            || Finding::stored(self.verdict, self.scope).is_outage()
    }

    /// Whether it is about a failure rate.
    pub fn is_rate(&self) -> bool {
        self.cause.as_deref() == Some(FAILURE_RATE)
    }
}

/// How long every region takes for enough checks to be up again, ms.
pub fn recheck_ms(spec: &MonitorSpec) -> TimeDelta {
    let ms = TimeDelta::from_std;
    let checks = i64::from(spec.policy.recover_after.max(1));
    ms(spec.interval.0).saturating_mul(checks) + ms(spec.timeout().0) + ARRIVAL_MS
}

/// Whether `finding` needs another incident than the warning that is open.
pub(super) fn begins_beside(open: &Open, finding: Finding) -> bool {
    finding.is_outage() && open.stays_warning && !open.is_outage()
}

/// Whether an outage is over although something still fails. Regions that may only be the last ones
/// to recover get the time for that.
pub(super) fn has_ended(input: &Input, open: &Open, now: Timestamp) -> bool {
    let evaluation = &input.evaluation;
    let Some(recheck_ms) = input.recheck_ms else { return false };
    if !open.is_outage() || matches!(evaluation.verdict, Verdict::Down | Verdict::Unknown) {
        return false;
    }
    if evaluation.is_rate() {
        // People must get no all-clear. Only a warning below the outage can go on in its place.
        return open.is_above_warning;
    }
    // Without a warning that is open, a region that is only the last one would get a new incident.
    let lead = if open.is_above_warning { recheck_ms } else { recheck_ms.max(UNRELATED_MS) };
    let failed_before =
        |region: &RegionView| region.since.is_some_and(|at| at < open.started_at - lead);
    let narrowed_at = (open.verdict != Verdict::Down).then_some(open.changed_at);
    // The results of a region may be late. It must have seen a failure since the others recovered.
    let fails_on = |at: Timestamp| now - at >= recheck_ms && evaluation.failed_at > Some(at);
    open.widest_down.is_none()
        || input.settle_until.is_some()
        || evaluation.of(RegionState::Down).all(failed_before)
        || input.recovered_at.or(narrowed_at).is_some_and(fails_on)
}
