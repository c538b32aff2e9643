//! Determines the next notification step for a single incident.

use super::cause::has_parent_as_cause;
use super::fresh_check::{SuppressionPhase, delay_for_fresh_check};
use super::parents::DependencyGraph;
use super::{
    AlertDecision, AwaitedResults, Candidate, PendingNotification, RECHECK_INTERVAL, StoredReason,
    SuppressionReason,
};
use crate::correlation::Verdict;
use crate::notification::NoticeKind;
use crate::notification::suppression::SuppressionKind;
use crate::subject::SubjectKind;
use crate::time::{TimeDelta, Timestamp};

/// The next notification step for an incident.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum NotificationStep<'a> {
    /// No notification is due.
    Idle,
    /// The outage notification is waiting, but isn't suppressed. Either it isn't due yet, or it
    /// needs the outage's start time.
    OutagePending,
    /// The warning's notification isn't due yet. It may still be sent early if it is grouped with
    /// another warning.
    WarningPending,
    /// Notify users of the incident. If `resolved` is set, also report that it has ended.
    Announce {
        event_number: i64,
        low_priority: bool,
        resolved: bool,
    },
    Escalate {
        event_number: i64,
        low_priority: bool,
    },
    Resolve {
        event_number: i64,
        low_priority: bool,
    },
    /// No notification is needed.
    Discard {
        explanation: StoredReason,
    },
    /// Too few regions are still failing for the monitor to be down, so only low-priority
    /// notifications may follow.
    BelowQuorum {
        explanation: StoredReason,
    },
    /// The notification is delayed. `down_parent` is set if the cause is a parent monitor that is
    /// down.
    Suppressed {
        until: Timestamp,
        reason: SuppressionReason,
        explanation: StoredReason,
        down_parent: Option<&'a str>,
    },
}

/// Returns the next notification step for `candidate`, whose suppression is in `phase` at `now`.
pub(super) fn next_step<'a>(
    candidate: &'a Candidate,
    phase: SuppressionPhase,
    graph: &DependencyGraph<'a>,
    now: Timestamp,
) -> NotificationStep<'a> {
    use NotificationStep::{Announce, Escalate, Idle, OutagePending, Resolve};
    let step = step_for_pending_notifications(candidate, phase, graph, now);
    if !candidate.awaits_region {
        return step;
    }

    // A message would say that a region has no data, just before its results count again.
    match step {
        Announce { low_priority: false, resolved: false, .. } => OutagePending,
        Announce { .. } | Escalate { .. } | Resolve { .. } => Idle,
        _ => step,
    }
}

fn step_for_pending_notifications<'a>(
    candidate: &'a Candidate,
    phase: SuppressionPhase,
    graph: &DependencyGraph<'a>,
    now: Timestamp,
) -> NotificationStep<'a> {
    let find_notification = |kind, low_priority| {
        let mut notifications = candidate.pending.iter();
        notifications.find(|notification: &&PendingNotification| {
            notification.kind == kind && notification.is_low_priority == low_priority
        })
    };

    // Wait until the monitor's history has been recomputed. Only then is it known whether a silence
    // or maintenance window covered the whole outage.
    if is_resolution_pending(candidate, now) {
        return NotificationStep::Idle;
    }

    if let Some(opening_notification) = find_notification(NoticeKind::Opened, false) {
        return step_for_new_outage(candidate, phase, *opening_notification, graph, now);
    }
    if let Some(resolution) = pending_resolution(candidate) {
        return match find_notification(NoticeKind::Opened, true) {
            Some(_) => NotificationStep::Discard { explanation: StoredReason::ResolvedEarly },
            None => NotificationStep::Resolve {
                event_number: resolution.event_number,
                low_priority: resolution.is_low_priority,
            },
        };
    }

    if let Some(escalation) = find_notification(NoticeKind::Widened, false) {
        let delay = delay_for_suppression(candidate, now);
        return match delay.or_else(|| delay_for_fresh_check(candidate, phase, now)) {
            _ if escalation.due_at > now => NotificationStep::Idle,
            _ if candidate.verdict == Verdict::Unknown => delay_for_stale_results(now),
            _ if candidate.verdict != Verdict::Down => step_below_quorum(candidate),
            Some(step) => step,
            None => NotificationStep::Escalate {
                event_number: escalation.event_number,
                low_priority: false,
            },
        };
    }

    if let Some(opening_notification) = find_notification(NoticeKind::Opened, true) {
        return match step_for_new_warning(candidate, phase, *opening_notification, graph, now) {
            step if is_due(candidate, phase, opening_notification, now) => step,
            NotificationStep::Announce { .. }
                if candidate.is_degraded()
                    || candidate.attributes.token_server.is_some()
                    || candidate.attributes.is_challenged
                    || candidate.attributes.is_unconfirmed =>
            {
                NotificationStep::WarningPending
            }
            _ => NotificationStep::Idle,
        };
    }

    // An incident can escalate without a minimum number of failing regions if it is about a
    // certificate, or isn't about a monitor.
    match find_notification(NoticeKind::Widened, true).filter(|escalation| escalation.due_at <= now)
    {
        Some(escalation) => {
            delay_for_suppression(candidate, now).unwrap_or(NotificationStep::Escalate {
                event_number: escalation.event_number,
                low_priority: true,
            })
        }
        None => NotificationStep::Idle,
    }
}

/// Returns `true` if the incident has a recovery notification that isn't due yet, usually because
/// it is waiting for the verdict history to be recomputed.
pub(super) fn is_resolution_pending(candidate: &Candidate, now: Timestamp) -> bool {
    pending_resolution(candidate).is_some_and(|resolution| resolution.due_at > now)
}

fn pending_resolution(candidate: &Candidate) -> Option<&PendingNotification> {
    candidate.pending.iter().rfind(|notification| notification.kind == NoticeKind::Resolved)
}

/// Returns `true` if a notification must be decided at `now`.
///
/// Suppressed notifications are reconsidered at different times. All become due as soon as their
/// suppression ends, so that their monitors are checked and announced together.
pub(super) fn is_due(
    candidate: &Candidate,
    phase: SuppressionPhase,
    notification: &PendingNotification,
    now: Timestamp,
) -> bool {
    notification.due_at <= now
        || (candidate.suppression_phase == SuppressionPhase::Active && phase.ended_at().is_some())
}

fn step_below_quorum(candidate: &Candidate) -> NotificationStep<'static> {
    let explanation = match candidate.suppression_phase {
        SuppressionPhase::None => StoredReason::QuorumLost,
        SuppressionPhase::Active | SuppressionPhase::Ended(_) => StoredReason::EndedWhileSuppressed,
    };
    NotificationStep::BelowQuorum { explanation }
}

fn step_for_new_outage<'a>(
    candidate: &'a Candidate,
    phase: SuppressionPhase,
    opening_notification: PendingNotification,
    graph: &DependencyGraph<'a>,
    now: Timestamp,
) -> NotificationStep<'a> {
    let is_due = is_due(candidate, phase, &opening_notification, now);
    let find_suppression = || {
        delay_for_parent(candidate, graph, now).or_else(|| delay_for_suppression(candidate, now))
    };
    let awaits = |results| candidate.decision == AlertDecision::Wait(results);

    if candidate.resolved || pending_resolution(candidate).is_some() {
        let resolution =
            pending_resolution(candidate).filter(|resolution| !resolution.is_low_priority);
        let explanation = match (&candidate.decision, resolution) {
            (AlertDecision::Suppress(reason), _) => reason.clone(),
            (AlertDecision::Undecided, _)
                if candidate.notify_at > candidate.ended_at.or(Some(now)) =>
            {
                StoredReason::ShorterThanDelay
            }
            (AlertDecision::Undecided, _)
                if phase.ended_at().is_some() || find_suppression().is_some() =>
            {
                StoredReason::EndedWhileSuppressed
            }
            (_, None) => "the incident was closed before the alert was due".into(),
            (_, Some(_)) if !is_due => return NotificationStep::Idle,
            (_, Some(&PendingNotification { event_number, .. })) => {
                return NotificationStep::Announce {
                    event_number,
                    low_priority: false,
                    resolved: true,
                };
            }
        };
        return NotificationStep::Discard { explanation };
    }

    let step = match candidate.verdict {
        Verdict::Down => (find_suppression().or_else(|| delay_for_notify_after(candidate, now)))
            .or_else(|| delay_for_fresh_check(candidate, phase, now))
            .or_else(|| {
                awaits(AwaitedResults::StartTime).then_some(NotificationStep::OutagePending)
            }),
        Verdict::Unknown if candidate.subject == SubjectKind::Monitor => {
            Some(delay_for_stale_results(now))
        }
        // Delay the notification while the regions recover. Skip the delay if a dependency may be
        // the cause, because users already know that the dependency or its group has failed.
        _ if awaits(AwaitedResults::Recovery) && !has_parent_as_cause(candidate) => {
            Some(delay_for_region_results(StoredReason::Recovering, now))
        }
        _ => Some(step_below_quorum(candidate)),
    };

    match step {
        None if is_due => NotificationStep::Announce {
            event_number: opening_notification.event_number,
            low_priority: false,
            resolved: false,
        },
        None | Some(NotificationStep::OutagePending) => NotificationStep::OutagePending,
        Some(_) if !is_due => NotificationStep::Idle,
        Some(step) => step,
    }
}

fn step_for_new_warning<'a>(
    candidate: &'a Candidate,
    phase: SuppressionPhase,
    opening_notification: PendingNotification,
    graph: &DependencyGraph<'a>,
    now: Timestamp,
) -> NotificationStep<'a> {
    if candidate.resolved {
        return NotificationStep::Discard { explanation: StoredReason::ResolvedEarly };
    }
    if candidate.paged {
        return NotificationStep::Discard {
            explanation: "an outage alert was already sent".into(),
        };
    }
    if candidate.notified_by_region {
        return NotificationStep::Discard {
            explanation: "already covered by the alert for the offline region".into(),
        };
    }

    let suppression =
        delay_for_parent(candidate, graph, now).or_else(|| delay_for_suppression(candidate, now));
    suppression
        .or_else(|| delay_for_notify_after(candidate, now))
        .or_else(|| delay_for_fresh_check(candidate, phase, now))
        .unwrap_or(NotificationStep::Announce {
            event_number: opening_notification.event_number,
            low_priority: true,
            resolved: false,
        })
}

fn delay_for_parent<'a>(
    candidate: &'a Candidate,
    graph: &DependencyGraph<'a>,
    now: Timestamp,
) -> Option<NotificationStep<'a>> {
    graph.find_suppression(candidate, now).map(|suppression| NotificationStep::Suppressed {
        until: suppression.until,
        reason: SuppressionReason::Parent,
        explanation: suppression.explanation.into(),
        down_parent: suppression.down_parent,
    })
}

fn delay_for_notify_after(
    candidate: &Candidate,
    now: Timestamp,
) -> Option<NotificationStep<'static>> {
    let notify_at = candidate.notify_at.filter(|at| *at > now)?;
    Some(NotificationStep::Suppressed {
        until: notify_at.min(now.saturating_add(RECHECK_INTERVAL)),
        reason: SuppressionReason::NotifyAfter,
        explanation: "waiting for the alert delay (`notify_after`) to pass".into(),
        down_parent: None,
    })
}

fn delay_for_stale_results(now: Timestamp) -> NotificationStep<'static> {
    delay_for_region_results(StoredReason::StaleResults, now)
}

fn delay_for_region_results(reason: StoredReason, now: Timestamp) -> NotificationStep<'static> {
    NotificationStep::Suppressed {
        until: now.saturating_add(TimeDelta::from_secs(1)),
        reason: SuppressionReason::Votes,
        explanation: reason,
        down_parent: None,
    }
}

fn delay_for_suppression(
    candidate: &Candidate,
    now: Timestamp,
) -> Option<NotificationStep<'static>> {
    let suppression = candidate.suppression.as_ref()?;
    let (reason, kind_label) = match suppression.kind {
        SuppressionKind::Silence => (SuppressionReason::Silence, "silence"),
        SuppressionKind::Maintenance => (SuppressionReason::Maintenance, "maintenance window"),
    };
    Some(NotificationStep::Suppressed {
        until: suppression.until.min(now.saturating_add(RECHECK_INTERVAL)),
        reason,
        explanation: format!("suppressed by the {kind_label} {}", suppression.name).into(),
        down_parent: None,
    })
}
