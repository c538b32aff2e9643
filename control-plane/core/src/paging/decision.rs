//! What the check results say about an outage's pending alert.

use super::late::is_detected_late;
use super::{MonitorFacts, PagingSnapshot, PastOutage, QueuedNotification, StoredReason};
use crate::correlation::Verdict;
use crate::ids::IncidentId;
use crate::incident::{Incident, recovery_window};
use crate::notification::NoticeKind;
use crate::time::{TimeDelta, Timestamp};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// An outage shorter than this triggers no notification while its incident is still open.
const MIN_NOTIFIABLE_OUTAGE: TimeDelta = TimeDelta::from_secs(5);

/// Time allowed for the last region to recover, in addition to the time that its checks take.
const REGION_RECOVERY_GRACE: TimeDelta = TimeDelta::from_secs(30);

/// Extra time allowed for a region's results to arrive, under load or after being offline.
const MAX_RESULT_LAG: TimeDelta = TimeDelta::from_mins(5);

/// Whether an outage's first alert should be sent.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "StoredDecision", into = "StoredDecision")]
pub enum AlertDecision {
    /// The current verdict and suppressions decide, usually because the outage is ongoing.
    #[default]
    Undecided,
    Wait(AwaitedResults),
    /// The outage has ended, but timely results would have alerted.
    Send,
    Suppress(StoredReason),
}

/// What outstanding results may be about to show.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AwaitedResults {
    /// The ongoing outage started earlier.
    StartTime,
    /// The last regions have recovered too.
    Recovery,
    /// Other monitors were down during the finished outage.
    RelatedOutages,
}

impl PagingSnapshot {
    /// Returns `true` if the incident's failure ended before an outage alert was sent. Only such
    /// incidents need [`Self::suppression_history`].
    pub fn ended_without_alert(&self, incident: &Incident) -> bool {
        let is_passing =
            |monitor: &MonitorFacts| matches!(monitor.verdict, Verdict::Up | Verdict::Degraded);
        !incident.paged
            && (incident.ended_at().is_some() || self.monitor(incident).is_some_and(is_passing))
    }

    /// Decides the pending outage alerts, keyed by incident ID.
    pub(super) fn decide_alerts(&self, now: Timestamp) -> BTreeMap<IncidentId, AlertDecision> {
        let is_discovering_outages = self.is_discovering_outages(now);
        let alerts = self.pending_notifications.iter().filter(|notification| {
            notification.pending.kind == NoticeKind::Opened && !notification.pending.is_low_priority
        });
        let decisions = alerts.filter_map(|alert| {
            let incident = self.incidents.get(&alert.incident_id)?;
            let decision = match self.decide_alert(alert, incident, self.monitor(incident)?, now) {
                AlertDecision::Send
                    if is_discovering_outages
                        && (self.has_history_backlog || is_detected_late(incident)) =>
                {
                    AlertDecision::Wait(AwaitedResults::RelatedOutages)
                }
                decision => decision,
            };
            Some((incident.id, decision))
        });
        decisions.collect()
    }

    fn decide_alert(
        &self,
        alert: &QueuedNotification,
        incident: &Incident,
        monitor: &MonitorFacts,
        now: Timestamp,
    ) -> AlertDecision {
        let decide_past_outage = |ended_at| {
            let outage = PastOutage {
                incident,
                spec: &monitor.spec,
                ended_at,
                detected_at: alert.created_at,
                group_wait: self.group_wait,
            };
            outage.decide(&self.suppression_history, now)
        };
        if let Some(ended_at) = incident.ended_at() {
            // Lowering the quorum can mark a monitor as down just before its recovery arrives. The
            // history has no such outage, because the old quorum applied while the checks failed.
            let is_caused_by_edit = incident.details.recorded.is_none()
                && incident.opened_at < ended_at
                && monitor.revised_at.is_some_and(|at| (ended_at..=alert.created_at).contains(&at));
            if is_caused_by_edit {
                return AlertDecision::Suppress(StoredReason::ResolvedEarly);
            }
            return match decide_past_outage(ended_at) {
                AlertDecision::Send
                    if self.extended_maintenance(incident, ended_at.min(now)).is_some() =>
                {
                    AlertDecision::Suppress(StoredReason::EndedWhileSuppressed)
                }
                decision => decision,
            };
        }
        if monitor.verdict == Verdict::Down && self.awaits_start_time(alert, now) {
            return AlertDecision::Wait(AwaitedResults::StartTime);
        }
        if !self.ended_without_alert(incident) || !is_recovering(monitor, incident, now) {
            return AlertDecision::Undecided;
        }

        // If only flap detection keeps the incident open, a suppressed alert must be dropped now.
        // Otherwise, the next outage would inherit its start time.
        let is_settling = monitor.settle_until.is_some()
            && !monitor.is_intermittent
            && incident.details.crash_loop.is_none();
        match monitor.recovered_at.filter(|_| is_settling).map(decide_past_outage) {
            Some(decision @ AlertDecision::Suppress(_)) => decision,
            _ => AlertDecision::Wait(AwaitedResults::Recovery),
        }
    }
}

fn is_recovering(monitor: &MonitorFacts, incident: &Incident, now: Timestamp) -> bool {
    // Allow extra time for a region whose results arrive late. A flapping incident doesn't need
    // this, because late results aren't what keeps it open.
    let max_grace =
        REGION_RECOVERY_GRACE + if incident.flaps { TimeDelta::ZERO } else { MAX_RESULT_LAG };
    let is_within = |at: Timestamp, grace: TimeDelta| {
        (TimeDelta::ZERO..recovery_window(&monitor.spec) + grace).contains(&(now - at))
    };
    monitor.is_intermittent
        // If the monitor was just edited, only its recomputed history can show how long the outage
        // lasted.
        || monitor.revised_at.is_some_and(|at| is_within(at, REGION_RECOVERY_GRACE))
        || monitor.recovered_at.is_some_and(|at| {
            at - incident.started_at >= MIN_NOTIFIABLE_OUTAGE && is_within(at, max_grace)
        })
}

/// The form of [`AlertDecision`] in the evidence of all versions.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct StoredDecision {
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    awaits_related_outages: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    awaits_start_time: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    recovers: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    was_covered: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    predates_suppression: bool,
}

impl From<StoredDecision> for AlertDecision {
    fn from(stored: StoredDecision) -> Self {
        match stored {
            StoredDecision { was_covered: true, predates_suppression: false, .. } => {
                Self::Suppress(StoredReason::EndedWhileSuppressed)
            }
            StoredDecision { awaits_related_outages: true, .. } => {
                Self::Wait(AwaitedResults::RelatedOutages)
            }
            StoredDecision { awaits_start_time: true, .. } => Self::Wait(AwaitedResults::StartTime),
            StoredDecision { recovers: true, .. } => Self::Wait(AwaitedResults::Recovery),
            StoredDecision { predates_suppression: true, .. } => Self::Send,
            _ => Self::Undecided,
        }
    }
}

impl From<AlertDecision> for StoredDecision {
    fn from(decision: AlertDecision) -> Self {
        let awaits = |results| decision == AlertDecision::Wait(results);
        Self {
            awaits_related_outages: awaits(AwaitedResults::RelatedOutages),
            awaits_start_time: awaits(AwaitedResults::StartTime),
            recovers: awaits(AwaitedResults::Recovery),
            was_covered: matches!(decision, AlertDecision::Suppress(_)),
            predates_suppression: decision == AlertDecision::Send,
        }
    }
}
