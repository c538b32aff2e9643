//! Determines the next step for one incident's pending notifications.

use super::decision::{Decision, Delay, decide};
use super::grouping::next_discovery_check;
use super::waits::{RECHECK_INTERVAL, RESULT_POLL_INTERVAL};
use super::{Candidate, PendingNotification, StoredReason, SuppressionReason};
use crate::correlation::Verdict;
use crate::notification::NoticeKind;
use crate::time::Timestamp;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Step {
    /// No notification is due.
    Idle,
    /// The outage alert isn't suppressed or due. It may be sent early, together with a related one.
    OutagePending,
    /// The same, for a warning.
    WarningPending,
    /// Notify users of the incident. If this is its resolution, one message reports both.
    Announce(PendingNotification),
    /// Report that an incident has spread or resolved.
    Update(PendingNotification),
    Wait(Delay),
    /// No notification is needed.
    Discard(StoredReason),
    /// The monitor is no longer down, so only low-priority notifications may follow.
    BelowQuorum,
}

pub(super) fn next_step(candidate: &Candidate, now: Timestamp) -> Step {
    let step = step_for_pending(candidate, now);
    if !candidate.awaits_region {
        return step;
    }

    // A message would say that a region has no data, just before its results count again.
    match step {
        Step::Announce(alert) if alert.kind == NoticeKind::Opened && !alert.is_low_priority => {
            Step::OutagePending
        }
        Step::Announce(_) | Step::Update(_) => Step::Idle,
        _ => step,
    }
}

fn step_for_pending(candidate: &Candidate, now: Timestamp) -> Step {
    let find = |kind, is_low_priority| {
        let mut pending = candidate.pending.iter().copied();
        pending.find(|pending| pending.kind == kind && pending.is_low_priority == is_low_priority)
    };
    let resolution = candidate.resolution();

    // The verdict history hasn't established the outage's times yet.
    if resolution.is_some_and(|resolution| resolution.due_at > now) {
        return Step::Idle;
    }

    if let Some(alert) = find(NoticeKind::Opened, false) {
        if candidate.resolved || resolution.is_some() {
            return step_for_finished_outage(candidate, alert, now);
        }
        return step_for_ongoing_outage(candidate, alert, now);
    }

    // A warning that waits to be grouped must not delay a worse problem's notification.
    let warnings = candidate.pending.iter().filter(|pending| pending.kind == NoticeKind::Opened);
    let warning = warnings.copied().min_by_key(|warning| warning.due_at.max(now));
    if let Some(resolution) = resolution {
        if warning.is_some() {
            return Step::Discard(StoredReason::ResolvedEarly);
        }
        return Step::Update(resolution);
    }

    if let Some(update) = find(NoticeKind::Widened, false) {
        return match candidate.verdict {
            _ if update.due_at > now => Step::Idle,
            Verdict::Down => apply_rule(candidate, Step::Update(update), now),
            Verdict::Unknown => wait_for_results(now),
            Verdict::Up | Verdict::Degraded => Step::BelowQuorum,
        };
    }
    if let Some(warning) = warning {
        return step_for_warning(candidate, warning, now);
    }

    // An incident about a certificate, or about anything but a monitor, worsens without a quorum.
    match find(NoticeKind::Widened, true) {
        Some(update) if update.due_at <= now => apply_rule(candidate, Step::Update(update), now),
        _ => Step::Idle,
    }
}

/// Returns `step` if the rule allows an alert.
fn apply_rule(candidate: &Candidate, step: Step, now: Timestamp) -> Step {
    match decide(&candidate.outage, &candidate.periods, now) {
        Decision::Send => step,
        Decision::Wait(delay) => Step::Wait(delay),
        Decision::Drop(reason) => Step::Discard(reason),
    }
}

fn step_for_ongoing_outage(
    candidate: &Candidate,
    alert: PendingNotification,
    now: Timestamp,
) -> Step {
    let step = match candidate.verdict {
        Verdict::Down => apply_rule(candidate, Step::Announce(alert), now),
        Verdict::Unknown => wait_for_results(now),
        // Once the incident resolves, the verdict history shows whether the outage needs an alert.
        _ if candidate.is_recovering => Step::Wait(Delay {
            until: now.saturating_add(RECHECK_INTERVAL),
            reason: SuppressionReason::Votes,
            explanation: StoredReason::Recovering,
        }),
        _ => Step::BelowQuorum,
    };

    match step {
        Step::Announce(_) if alert.due_at > now || candidate.awaits_start => Step::OutagePending,
        _ if alert.due_at > now => Step::Idle,
        _ => step,
    }
}

fn step_for_finished_outage(
    candidate: &Candidate,
    alert: PendingNotification,
    now: Timestamp,
) -> Step {
    // A resolution has low priority if only unreliable agents saw the failure.
    let resolution = match candidate.resolution() {
        Some(resolution) if !resolution.is_low_priority => resolution,
        _ => return Step::Discard(StoredReason::ClosedEarly),
    };

    match apply_rule(candidate, Step::Announce(resolution), now) {
        step @ Step::Discard(_) => step,
        _ if alert.due_at > now => Step::Idle,
        // If the monitor is down again, the earlier outage must be reported first.
        Step::Announce(_) if candidate.awaits_related && candidate.verdict != Verdict::Down => {
            Step::Wait(Delay {
                until: next_discovery_check(now),
                reason: SuppressionReason::Group,
                explanation: StoredReason::AwaitingRelatedOutages,
            })
        }
        step => step,
    }
}

fn step_for_warning(candidate: &Candidate, warning: PendingNotification, now: Timestamp) -> Step {
    let step = if candidate.resolved {
        Step::Discard(StoredReason::ResolvedEarly)
    } else if candidate.paged {
        Step::Discard(StoredReason::AlreadyAlerted)
    } else if candidate.notified_by_region {
        Step::Discard(StoredReason::CoveredByRegion)
    } else {
        apply_rule(candidate, Step::Announce(warning), now)
    };

    let attributes = &candidate.attributes;
    let is_groupable = candidate.is_degraded()
        || attributes.token_server.is_some()
        || attributes.lasting_regions.is_some()
        || attributes.is_challenged
        || attributes.has_no_agent
        || attributes.is_unconfirmed;
    match step {
        _ if warning.due_at <= now => step,
        Step::Announce(_) if is_groupable => Step::WarningPending,
        _ => Step::Idle,
    }
}

fn wait_for_results(now: Timestamp) -> Step {
    Step::Wait(Delay {
        until: now.saturating_add(RESULT_POLL_INTERVAL),
        reason: SuppressionReason::Votes,
        explanation: StoredReason::StaleResults,
    })
}
