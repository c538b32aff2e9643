//! Alerts again when a monitor goes down during an incident that has already alerted.
//!
//! Flap detection keeps an incident open and silent while its monitor fails and recovers, and an
//! acknowledgement stops its escalation. Neither may hide a lasting outage, so a relapse triggers a
//! *re-alert* in these cases:
//!
//! | Case | Limit |
//! |---|---|
//! | Every check has failed for two minutes | Once per `flap.within` |
//! | Relapses since an acknowledgement add up to two minutes | Once per acknowledgement |
//! | The monitor has been down for `flap.settle` | None |
//!
//! [`crate::paging`] then notifies the channels, clears the acknowledgement and restarts the
//! escalation.

use super::{Input, OpenIncident};
use crate::correlation::Verdict;
use crate::time::{TimeDelta, Timestamp};
use serde::{Deserialize, Serialize};

/// How long a relapse must last to trigger a re-alert, unless `flap.settle` is shorter.
pub const REALERT_AFTER: TimeDelta = TimeDelta::from_mins(2);

/// The latest time that the monitor went down again after its incident had alerted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Relapse {
    pub started_at: Timestamp,
    /// When the incident first showed the relapse. An earlier acknowledgement doesn't cover it.
    pub detected_at: Timestamp,
    /// Whether flap detection held back the relapse's notification, or may have made it look like
    /// more of the same.
    pub is_damped: bool,
    /// The total duration of earlier relapses since the incident was acknowledged.
    #[serde(rename = "earlier_downtime_ms")]
    pub earlier_downtime: TimeDelta,
}

/// The latest decision to alert again because of a relapse.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Realert {
    pub at: Timestamp,
    /// The [`Relapse::detected_at`] of the relapse that caused the re-alert.
    pub relapse_at: Timestamp,
}

impl Relapse {
    /// Returns `true` if the incident was acknowledged by someone who couldn't know about this
    /// relapse yet.
    pub fn outdates(&self, acknowledged_at: Option<Timestamp>) -> bool {
        acknowledged_at.is_some_and(|at| at <= self.detected_at)
    }

    fn has_caused(&self, realert: Option<Realert>) -> bool {
        realert.is_some_and(|realert| realert.relapse_at == self.detected_at)
    }
}

/// Returns the relapse that starts with this evaluation, if any. `is_notified` is set if the
/// relapse gets a notification of its own right away.
pub(super) fn detect(
    input: &Input,
    open_incident: &OpenIncident,
    is_notified: bool,
    now: Timestamp,
) -> Option<Relapse> {
    let evaluation = &input.evaluation;
    if evaluation.verdict != Verdict::Down || !open_incident.is_announced() {
        return None;
    }

    // The incident still shows the monitor as down while its recovery is settling or uncertain.
    let recovered_at = input.previous.and_then(|previous| previous.outage_ended_at());
    let has_recovered = recovered_at.is_some()
        || input.settle_until.is_some()
        || open_incident.verdict != Verdict::Down;
    let became_full_outage = open_incident.is_failure_rate() && !evaluation.is_failure_rate();
    if !has_recovered && !became_full_outage {
        return None;
    }

    let started_at = evaluation.since.max(recovered_at).unwrap_or(now).min(now);
    let previous_end =
        if has_recovered { recovered_at.unwrap_or(open_incident.changed_at) } else { started_at };
    let details = &open_incident.details;
    let earlier_downtime = details
        .relapse
        .filter(|previous| {
            previous.outdates(open_incident.acknowledged_at)
                && !previous.has_caused(details.realert)
        })
        .map_or(TimeDelta::ZERO, |previous| {
            previous.earlier_downtime + (previous_end - previous.started_at).max(TimeDelta::ZERO)
        });

    let is_damped = !is_notified || open_incident.is_flapping;
    Some(Relapse { started_at, detected_at: now, is_damped, earlier_downtime })
}

/// Returns a re-alert if the incident's current relapse has lasted long enough to need one.
pub(super) fn due_realert(
    input: &Input,
    open_incident: &OpenIncident,
    now: Timestamp,
) -> Option<Realert> {
    let evaluation = &input.evaluation;
    let previous_realert = open_incident.details.realert;
    let relapse = open_incident.details.relapse?;
    if evaluation.verdict != Verdict::Down
        || evaluation.is_recovering
        || relapse.has_caused(previous_realert)
    {
        return None;
    }

    // An outage that is too short to alert for the first time doesn't alert again either.
    let min_duration = input.notify_after.unwrap_or(TimeDelta::ZERO);
    let threshold = REALERT_AFTER.min(input.flap.settle).max(min_duration);
    let downtime = now - relapse.started_at;

    let is_due = if relapse.outdates(open_incident.acknowledged_at) {
        relapse.earlier_downtime + downtime >= threshold
    } else {
        let failing_since = evaluation.failing_since.unwrap_or(relapse.started_at);
        let is_rate_limited = previous_realert.is_some_and(|realert| {
            (TimeDelta::ZERO..input.flap.window).contains(&(now - realert.at))
        });
        let is_lasting = !is_rate_limited && downtime.min(now - failing_since) >= threshold;
        relapse.is_damped
            && !evaluation.is_failure_rate()
            && (is_lasting || downtime >= input.flap.settle.max(min_duration))
    };
    is_due.then_some(Realert { at: now, relapse_at: relapse.detected_at })
}
