//! Builds the description of a monitor's failure, and decides which notification to request.

use super::life_cycle::failing_regions;
use super::severity::severity_with_cause;
use super::{
    Details, Failure, Finding, Input, NotificationRequest, NotifyPolicy, OpenIncident, OutagePhase,
    QuorumFailure, flap, sentence, slow,
};
use crate::correlation::{Evaluation, RegionState, Scope, Verdict};
use crate::notification::NoticeKind;
use crate::time::{TimeDelta, Timestamp};
use crate::time_text::format_elapsed;

/// Builds the failure that opens a new incident.
pub(super) fn initial_failure(input: &Input, finding: Finding, now: Timestamp) -> Failure {
    let evaluation = &input.evaluation;
    let is_low_priority = finding != Finding::Down;
    let due_at = now + input.group_wait;
    let notification =
        Some(NotificationRequest { kind: NoticeKind::Opened, due_at, is_low_priority });
    let started_at = match finding {
        Finding::Down | Finding::Degraded => evaluation.since,
        Finding::Local | Finding::Unconfirmed => {
            evaluation.first_down_at().or(slow::first_slow_at(evaluation))
        }
        Finding::NoData => input.unknown_since,
    };
    build_failure(input, None, finding, started_at.unwrap_or(now), notification, "")
}

/// Builds the failure that updates an open incident.
pub(super) fn updated_failure(
    input: &Input,
    open_incident: &OpenIncident,
    finding: Finding,
    now: Timestamp,
) -> Failure {
    let evaluation = &input.evaluation;
    let reached_quorum = reaches_quorum(open_incident, evaluation);
    // Count the failing regions to tell whether the failure has spread. The incident's scope can't
    // show this, because it can also change when a region just stops reporting.
    let more_regions_failing = failing_regions(&evaluation.regions).count()
        > failing_regions(&open_incident.regions).count();
    let became_global = evaluation.scope == Some(Scope::Global) && more_regions_failing;
    let became_intermittent = !open_incident.is_failure_rate() && evaluation.is_failure_rate();
    let became_full_outage = open_incident.is_failure_rate() && !evaluation.is_failure_rate();
    let is_intermittent = evaluation.is_failure_rate() || evaluation.is_recovery_uncertain;
    let is_flapping = || {
        input.flap.is_flapping(&input.transitions, flap::Transition { at: now, is_outage: true })
    };
    let group_deadline = now + input.group_wait;
    let schedule_notification = |kind, due_at| {
        Some(NotificationRequest { kind, due_at, is_low_priority: finding != Finding::Down })
    };
    let is_worse = finding > Finding::from_stored(open_incident.verdict, open_incident.scope);

    let (notification, skip_reason) = match open_incident.phase {
        _ if finding != Finding::Down => {
            // Don't notify about a warning left over from an outage, because it gets its own
            // incident.
            let is_new = became_intermittent
                || (is_worse && (finding.is_outage() || !open_incident.is_outage()));
            let should_notify = is_new && !open_incident.is_announced();
            (
                schedule_notification(NoticeKind::Opened, group_deadline).filter(|_| should_notify),
                "it did not get worse",
            )
        }
        OutagePhase::None => (schedule_notification(NoticeKind::Opened, group_deadline), ""),
        OutagePhase::Suppressed | OutagePhase::Due => {
            (None, "the notification that waits will include it")
        }
        _ if !became_full_outage && (is_intermittent || !(reached_quorum || became_global)) => {
            (None, "it did not get worse")
        }
        _ if reached_quorum && is_flapping() => {
            (None, "it fails and recovers too often to notify people each time")
        }
        // The monitor is down again. Delay the notification, so that it also covers regions that
        // fail moments later.
        _ => (
            schedule_notification(
                NoticeKind::Widened,
                if reached_quorum { group_deadline } else { now },
            ),
            "",
        ),
    };

    // Report the outage as starting when the quorum was reached, rather than when the first region
    // failed.
    let became_degraded =
        finding == Finding::Degraded && notification.is_some() && !open_incident.stays_warning;
    let resets_start =
        became_degraded || (reached_quorum && open_incident.phase == OutagePhase::None);
    let new_start = evaluation.since.filter(|_| resets_start);
    let started_at = new_start.unwrap_or(open_incident.started_at);
    let mut failure =
        build_failure(input, Some(open_incident), finding, started_at, notification, skip_reason);

    let is_relapse =
        notification.is_some() && (reached_quorum || became_full_outage || became_intermittent);
    failure.details.relapses = open_incident.details.relapses + u32::from(is_relapse);
    if let Some(time_below_quorum) = new_start
        .map(|start| start - open_incident.started_at)
        .filter(|time_below_quorum| *time_below_quorum > TimeDelta::ZERO)
    {
        let duration = format_elapsed(time_below_quorum);
        failure.reasons.push(format!("before that, it failed below its quorum for {duration}"));
    }
    failure
}

/// Returns `true` if the monitor is now down, but its incident doesn't show it as down yet.
pub(super) fn reaches_quorum(open_incident: &OpenIncident, evaluation: &Evaluation) -> bool {
    open_incident.verdict != Verdict::Down && evaluation.verdict == Verdict::Down
}

fn build_failure(
    input: &Input,
    open: Option<&OpenIncident>,
    finding: Finding,
    started_at: Timestamp,
    notification: Option<NotificationRequest>,
    skip_reason: &str,
) -> Failure {
    let evaluation = &input.evaluation;
    let verdict = evaluation.verdict;
    let scope = finding.scope(evaluation);
    let cause = match finding {
        Finding::NoData => Finding::no_data_cause(evaluation),
        _ => choose_cause(open, evaluation),
    };

    let previous_failure = open.and_then(|incident| incident.details.quorum_failure.as_ref());
    let is_residual_warning = !finding.is_outage()
        && !evaluation.is_failure_rate()
        && open.is_some_and(OpenIncident::is_outage);
    let quorum_failure =
        (finding >= Finding::Degraded && !is_residual_warning).then(|| QuorumFailure {
            regions: finding.failed_regions(&evaluation.regions),
            description: cause
                .as_deref()
                .map(|cause| sentence::describe_cause(cause, &evaluation.regions)),
            rule: input.rule,
        });
    let quorum_failure = quorum_failure.or_else(|| previous_failure.cloned());

    Failure {
        verdict,
        scope,
        severity: severity_with_cause((verdict, scope), cause.as_deref(), &input.labels),
        cause,
        summary: sentence::failure_summary(&input.name, finding, evaluation),
        started_at,
        overrides_start: true,
        regions: evaluation.regions.clone(),
        details: Details {
            failure_percent: evaluation.failure_percent,
            quorum_failure,
            ..Details::default()
        },
        notify: NotifyPolicy::Explicit(notification),
        reasons: vec![
            evaluation.describe_votes(),
            explain_notification_decision(notification, finding, skip_reason),
        ],
    }
}

fn explain_notification_decision(
    notification: Option<NotificationRequest>,
    finding: Finding,
    skip_reason: &str,
) -> String {
    match (notification, finding) {
        (Some(_), Finding::Local) => {
            "below the quorum, only routes with the scope `local` are notified".to_owned()
        }
        (Some(NotificationRequest { kind: NoticeKind::Widened, .. }), _) => {
            "channels that do not know this yet are notified".to_owned()
        }
        (Some(NotificationRequest { kind, .. }), _) => {
            format!("a notification is planned ({kind})")
        }
        (None, _) => skip_reason.to_owned(),
    }
}

/// Returns the most common cause of failure. In a tie, the incident keeps its current cause.
///
/// An outage also keeps its cause once too few regions are failing for the monitor to be down.
fn choose_cause(open_incident: Option<&OpenIncident>, evaluation: &Evaluation) -> Option<String> {
    let previous_cause = open_incident.and_then(|incident| incident.cause.clone());
    let count_regions_with = |cause: &Option<String>| {
        evaluation
            .regions_in(RegionState::Down)
            .filter(|region| cause.is_some() && region.reason == *cause)
            .count()
    };
    let has_new_cause = evaluation.verdict != Verdict::Degraded
        && evaluation.verdict != Verdict::Up
        && count_regions_with(&evaluation.cause) > count_regions_with(&previous_cause);
    if !has_new_cause
        && !evaluation.is_failure_rate()
        && open_incident.is_some_and(OpenIncident::is_outage)
    {
        previous_cause
    } else {
        evaluation.cause.clone().or(previous_cause.filter(|_| evaluation.down > 0))
    }
}
