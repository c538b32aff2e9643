//! Requires a new failed check before sending an alert that was suppressed.
//!
//! A stored verdict can be a whole check interval old. A service that came back shortly before its
//! maintenance window ended would therefore still appear to be down, and page somebody.
//!
//! | Checks since the suppression ended | Alert |
//! |---|---|
//! | Failed | Sent |
//! | Passed | Delayed until the next failure, and dropped if the monitor recovers |
//! | None | Delayed, and sent after [`FRESH_CHECK_TIMEOUT`] |

use super::cause::possible_causes;
use super::parents::DependencyGraph;
use super::past_outage::max_detection_time;
use super::snapshot::latest_results;
use super::stage::NotificationStep;
use super::{
    Candidate, Cause, PagingSnapshot, QueuedNotification, RECHECK_INTERVAL,
    SuppressedNotifications, SuppressionReason,
};
use crate::correlation::{ExtraCheck, FAILURE_RATE, LatestResults, Trigger, accepts_extra_checks};
use crate::ids::IncidentId;
use crate::incident::Incident;
use crate::notification::NoticeKind;
use crate::notification::suppression::{Suppression, incident_suppression};
use crate::overload::is_late;
use crate::time::{TimeDelta, Timestamp};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// How long an alert waits for a result, once its suppression has ended and its check has started.
pub const FRESH_CHECK_TIMEOUT: TimeDelta = TimeDelta::from_secs(90);

/// [`LatestResults::fresh_check_at`] refers to the first such check within this time, so that
/// repeating a check doesn't extend the timeout.
pub const FRESH_CHECK_LOOKBACK: TimeDelta = FRESH_CHECK_TIMEOUT.saturating_mul(2);

/// How long a confirmed alert waits for related monitors whose suppression ended at the same time,
/// so that they share one notification. This covers a check that reaches the default timeout.
const RELATED_CHECKS_TIMEOUT: TimeDelta = TimeDelta::from_secs(12);

const POLL_INTERVAL: TimeDelta = TimeDelta::from_secs(1);

/// Whether a silence, a maintenance window, `notify_after` or a dependency has suppressed a pending
/// notification.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SuppressionPhase {
    #[default]
    None,
    /// The suppression ended, which the planner noticed at this time.
    Ended(Timestamp),
    Active,
}

impl SuppressionPhase {
    pub(super) fn is_none(&self) -> bool {
        *self == Self::None
    }

    /// Returns when the suppression ended, if it has.
    pub fn ended_at(self) -> Option<Timestamp> {
        if let Self::Ended(at) = self { Some(at) } else { None }
    }

    /// Returns the phase of `candidate` at `now`.
    pub(super) fn current<'a>(
        candidate: &'a Candidate,
        graph: &DependencyGraph<'a>,
        now: Timestamp,
    ) -> Self {
        if candidate.latest_results.is_none() || candidate.pending.is_empty() {
            return Self::None;
        }

        if candidate.resolved {
            return candidate.suppression_phase;
        }

        let is_suppressed = candidate.suppression.is_some()
            || candidate.notify_at.is_some_and(|at| at > now)
            || graph.find_suppression(candidate, now).is_some();
        match candidate.suppression_phase {
            _ if is_suppressed => Self::Active,
            Self::Active => Self::Ended(now),
            // Cap the time, in case the clock has moved backwards.
            Self::Ended(at) => Self::Ended(at.min(now)),
            Self::None => Self::None,
        }
    }
}

impl Candidate {
    /// Returns `true` if no result has arrived from a check that started at or after `since`.
    fn lacks_result_since(&self, since: Timestamp) -> bool {
        self.latest_results
            .is_some_and(|results| results.failed_at.max(results.passed_at) < Some(since))
    }
}

/// Returns when to stop waiting for a result after a suppression that ended at `ended_at`.
fn fresh_check_deadline(results: Option<LatestResults>, ended_at: Timestamp) -> Timestamp {
    let started_at = results.and_then(|results| results.fresh_check_at);
    started_at.map_or(ended_at, |at| at.max(ended_at)) + FRESH_CHECK_TIMEOUT
}

/// Returns `true` if the suppression ended so recently that alerts may still need a new check.
pub fn has_just_ended(suppression: &Suppression, now: Timestamp) -> bool {
    (TimeDelta::ZERO..FRESH_CHECK_TIMEOUT).contains(&(now - suppression.ends_at))
}

impl PagingSnapshot {
    /// Returns the notification's phase before planning.
    ///
    /// An alert that rests on late results also needs a new check in two cases:
    ///
    /// - Only one region failed, and another contradicts it. The failing region's agent may only
    ///   just have got its own network back.
    /// - A silence or maintenance window covered the failures, but ended before the alert was due.
    pub(super) fn suppression_phase(
        &self,
        notification: &QueuedNotification,
        now: Timestamp,
    ) -> SuppressionPhase {
        let QueuedNotification { incident_id, pending, created_at, suppression_phase, .. } =
            *notification;
        let is_late_outage = |incident: &&Incident| {
            suppression_phase.is_none()
                && pending.kind == NoticeKind::Opened
                && incident.finding().is_outage()
                && incident.cause.as_deref() != Some(FAILURE_RATE)
                && self.monitor(incident).is_some_and(|monitor| {
                    is_late(incident.started_at + max_detection_time(&monitor.spec), created_at)
                })
        };
        let Some(incident) = self.incidents.get(&incident_id).filter(is_late_outage) else {
            return suppression_phase;
        };

        let count = |state| incident.regions.iter().filter(|region| region.state == state).count();
        if self.awaits_fresh_check(incident, &[incident_id], now) {
            SuppressionPhase::Ended(now)
        } else if count("down") == 1 && count("up") > 0 {
            SuppressionPhase::Ended(created_at)
        } else {
            suppression_phase
        }
    }

    /// Returns `true` if a silence or maintenance window has just stopped covering an announced
    /// incident, and no check has failed since. `ids` identifies the incident and its group.
    pub(super) fn awaits_fresh_check(
        &self,
        incident: &Incident,
        ids: &[IncidentId],
        now: Timestamp,
    ) -> bool {
        let Some(results) =
            self.monitor(incident).and_then(|monitor| latest_results(monitor, incident))
        else {
            return false;
        };
        let applied = |suppression: &Suppression| {
            let last_instant = suppression.ends_at - TimeDelta::MILLISECOND;
            let attributes = self.routing_attributes(incident);
            incident_suppression(std::slice::from_ref(suppression), &attributes, ids, last_instant)
                .is_some()
        };
        self.suppressions_for(incident).any(|suppression| {
            has_just_ended(suppression, now)
                && results.failed_at < Some(suppression.ends_at)
                && applied(suppression)
        })
    }

    /// Returns the checks that would end a notification's wait sooner than scheduled checks.
    pub(super) fn awaited_checks(
        &self,
        candidate: &Candidate,
        suppression: &SuppressedNotifications,
        now: Timestamp,
    ) -> Vec<ExtraCheck> {
        if suppression.reason == SuppressionReason::Parent {
            let parents = candidate.unchecked_parents(now);
            let ids = parents.filter_map(|parent| self.parents.get(&parent.name)?.checkable_id);
            let since = candidate.started_at;
            return ids
                .map(|monitor_id| ExtraCheck { monitor_id, trigger: Trigger::Dependency, since })
                .collect();
        }

        let own_check = || {
            let incident = self.incidents.get(&candidate.incident_id)?;
            let since = suppression.phase.ended_at()?;
            let monitor_id = incident.monitor_id()?;
            let is_awaited = now - since < FRESH_CHECK_TIMEOUT
                && candidate.lacks_result_since(since)
                && accepts_extra_checks(&self.monitor(incident)?.spec);
            is_awaited.then_some(ExtraCheck {
                monitor_id,
                trigger: Trigger::SuppressionEnded,
                since,
            })
        };
        own_check().into_iter().collect()
    }
}

/// Delays the candidate's notification until a new check shows that the monitor still fails.
pub(super) fn delay_for_fresh_check(
    candidate: &Candidate,
    phase: SuppressionPhase,
    now: Timestamp,
) -> Option<NotificationStep<'static>> {
    let ended_at = phase.ended_at()?;
    let has_timed_out = now >= fresh_check_deadline(candidate.latest_results, ended_at);
    let still_fails = candidate.latest_results?.failed_at >= Some(ended_at);
    if still_fails || (has_timed_out && candidate.lacks_result_since(ended_at)) {
        return None;
    }

    Some(NotificationStep::Suppressed {
        until: now + if has_timed_out { RECHECK_INTERVAL } else { POLL_INTERVAL },
        reason: SuppressionReason::Votes,
        explanation: "waiting for a new check to confirm the failure".into(),
        down_parent: None,
    })
}

/// Delays the alerts in `steps` that could be grouped with a monitor whose new check is still
/// running. `steps` and `phases` have one entry for each candidate.
pub(super) fn wait_for_related_checks(
    candidates: &[Candidate],
    phases: &[SuppressionPhase],
    steps: &mut [NotificationStep<'_>],
    now: Timestamp,
) {
    let recently_ended = candidates.iter().zip(phases).map(|(candidate, phase)| {
        let ended_at = phase.ended_at().filter(|at| now - *at < RELATED_CHECKS_TIMEOUT)?;
        (!candidate.resolved).then_some((candidate, ended_at))
    });
    let causes = |(candidate, ended_at)| {
        possible_causes(candidate).into_iter().map(move |cause| (ended_at, cause))
    };
    let awaited_causes: BTreeSet<(Timestamp, Cause)> = recently_ended
        .clone()
        .flatten()
        .filter(|(candidate, ended_at)| candidate.lacks_result_since(*ended_at))
        .flat_map(causes)
        .collect();

    for (entry, step) in recently_ended.zip(steps) {
        let is_related =
            || entry.into_iter().flat_map(causes).any(|cause| awaited_causes.contains(&cause));
        if matches!(step, NotificationStep::Announce { .. }) && is_related() {
            *step = NotificationStep::Suppressed {
                until: now + POLL_INTERVAL,
                reason: SuppressionReason::Group,
                explanation: "waiting for new checks of related monitors".into(),
                down_parent: None,
            };
        }
    }
}
