//! Builds the description of a monitor's failure, and decides which notification to request.

use super::life_cycle::failing_regions;
use super::outage::UNRELATED_FAILURE_AGE;
use super::severity::severity_with_cause;
use super::{
    Details, Failure, Finding, Input, NotificationRequest, NotifyPolicy, OpenIncident, OutagePhase,
    QuorumFailure, crash_loop, flap, lasting, relapse, sentence, slow,
};
use crate::agreement::{RegionValue, Split};
use crate::correlation::{Evaluation, RegionState, Scope, Verdict};
use crate::notification::NoticeKind;
use crate::time::Timestamp;
use crate::time_text::format_elapsed;
use std::collections::BTreeSet;

/// Builds the failure that opens a new incident.
pub(super) fn initial_failure(input: &Input, finding: Finding, now: Timestamp) -> Failure {
    let evaluation = &input.evaluation;
    let is_low_priority = finding != Finding::Down;
    let due_at = now + input.group_wait;
    let notification =
        Some(NotificationRequest { kind: NoticeKind::Opened, due_at, is_low_priority });
    let started_at = match finding {
        Finding::Down | Finding::Degraded => evaluation.since,
        Finding::Local => evaluation.first_down_at().or(slow::first_slow_at(evaluation)),
        Finding::Unconfirmed => evaluation.first_down_at().map(|at| unconfirmed_start(input, at)),
        Finding::NoData => input.unknown_since,
    };
    let mut failure =
        build_failure(input, None, finding, started_at.unwrap_or(now), notification, "");
    add_crash_loop(&mut failure, input, None, now);
    failure
}

/// Builds the failure that updates an open incident.
pub(super) fn updated_failure(
    input: &Input,
    open_incident: &OpenIncident,
    finding: Finding,
    now: Timestamp,
) -> Failure {
    let evaluation = &input.evaluation;
    let previous = &open_incident.details;
    let (notification, skip_reason) = choose_notification(input, open_incident, finding, now);
    let is_notified_relapse = notification.is_some()
        && (reaches_quorum(open_incident, evaluation)
            || open_incident.is_failure_rate() != evaluation.is_failure_rate());

    let new_relapse = relapse::detect(input, open_incident, is_notified_relapse, now);
    let realert = relapse::due_realert(input, open_incident, now).filter(|_| new_relapse.is_none());
    let realert_notification = realert.map(|_| NotificationRequest {
        kind: NoticeKind::Widened,
        due_at: now + input.group_wait,
        is_low_priority: false,
    });

    let started_at = updated_start(input, open_incident, finding, notification.is_some());
    let warning = lasting::due_warning(input, open_incident, finding, now);
    let notification = realert_notification.or(notification).or(warning);
    let mut failure =
        build_failure(input, Some(open_incident), finding, started_at, notification, skip_reason);
    failure.details.relapses = previous.relapses + u32::from(is_notified_relapse);
    failure.details.relapse = new_relapse.or(previous.relapse);
    failure.details.realert = realert.or(previous.realert);
    failure.details.gap_ended_at = previous.gap_ended_at;
    failure.details.was_unconfirmed |= previous.was_unconfirmed;
    failure.details.is_lasting = previous.is_lasting || warning.is_some();
    add_crash_loop(&mut failure, input, Some(open_incident), now);

    if realert.is_some() {
        failure
            .reasons
            .push("the monitor has been down too long to be treated as flapping".to_owned());
    }
    let time_below_quorum = started_at - open_incident.started_at;
    if time_below_quorum.as_secs() > 0 {
        let duration = format_elapsed(time_below_quorum);
        failure.reasons.push(format!(
            "some regions had already been failing for {duration} before the quorum was reached"
        ));
    }
    failure
}

/// Returns the notification that an update requests, and the explanation to record if there is
/// none.
fn choose_notification(
    input: &Input,
    open_incident: &OpenIncident,
    finding: Finding,
    now: Timestamp,
) -> (Option<NotificationRequest>, &'static str) {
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
        (open_incident.is_flapping && input.flap.changes > 0)
            || input.flap.is_flapping(&input.transitions, flap::Transition::new(now, true))
    };
    let group_deadline = now + input.group_wait;
    let schedule_notification = |kind, due_at| {
        Some(NotificationRequest { kind, due_at, is_low_priority: finding != Finding::Down })
    };
    let is_worse = finding > Finding::from_stored(open_incident.verdict, open_incident.scope);

    match open_incident.phase {
        _ if finding != Finding::Down => {
            // Don't notify about a warning left over from an outage, because it gets its own
            // incident.
            let is_new = became_intermittent
                || (is_worse && (finding.is_outage() || !open_incident.is_outage()));
            let should_notify = is_new && !open_incident.is_announced();
            (
                schedule_notification(NoticeKind::Opened, group_deadline).filter(|_| should_notify),
                "the incident has not worsened",
            )
        }
        OutagePhase::None => (schedule_notification(NoticeKind::Opened, group_deadline), ""),
        OutagePhase::Suppressed | OutagePhase::Due => {
            (None, "the pending alert will include this change")
        }
        _ if !became_full_outage && (is_intermittent || !(reached_quorum || became_global)) => {
            (None, "the incident has not worsened")
        }
        _ if (reached_quorum || became_full_outage) && is_flapping() => {
            (None, "repeat alerts are suppressed while the monitor is flapping")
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
    }
}

/// Returns the start time of an incident that is being updated.
///
/// An outage starts when the quorum was reached, rather than when the first region failed. If
/// regions without data were all that kept it from the quorum, it has already started, and their
/// return only confirms it.
fn updated_start(
    input: &Input,
    open_incident: &OpenIncident,
    finding: Finding,
    is_notified: bool,
) -> Timestamp {
    let started_at = open_incident.started_at;
    let is_first_outage = open_incident.phase == OutagePhase::None;
    let was_unconfirmed =
        Finding::from_stored(open_incident.verdict, open_incident.scope) == Finding::Unconfirmed;
    let resets_start = match finding {
        _ if was_unconfirmed => false,
        Finding::Unconfirmed if is_first_outage => {
            // The incident may have been about missing data until now.
            return unconfirmed_start(
                input,
                input.evaluation.first_down_at().map_or(started_at, |at| at.max(started_at)),
            );
        }
        // A settling incident still shows the monitor as down if its regions recovered together.
        Finding::Down if input.settle_until.is_some() => is_first_outage,
        Finding::Down => is_first_outage && reaches_quorum(open_incident, &input.evaluation),
        Finding::Degraded => is_notified && !open_incident.stays_warning,
        _ => false,
    };
    input.evaluation.since.filter(|_| resets_start).unwrap_or(started_at)
}

/// Returns the start of an unconfirmed outage whose first region failed at `first_failed_at`. If
/// the other regions passed their checks for a long time after that, it starts when their data
/// ended.
fn unconfirmed_start(input: &Input, first_failed_at: Timestamp) -> Timestamp {
    let is_much_later = |at: &Timestamp| *at - first_failed_at > UNRELATED_FAILURE_AGE;
    input.evaluation.since.filter(is_much_later).unwrap_or(first_failed_at)
}

/// Marks the failure as a crash loop if its incident already is one, or has just become one.
fn add_crash_loop(
    failure: &mut Failure,
    input: &Input,
    open_incident: Option<&OpenIncident>,
    now: Timestamp,
) {
    let known_crash_loop = open_incident.and_then(|incident| incident.details.crash_loop);
    failure.details.crash_loop = known_crash_loop.or_else(|| crash_loop::detect(input, now));

    let needs_explanation =
        failure.verdict == Verdict::Down && !open_incident.is_some_and(OpenIncident::is_announced);
    if let Some(crash_loop) = failure.details.crash_loop.filter(|_| needs_explanation) {
        failure.summary += &sentence::crash_loop_note(crash_loop);
    }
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
    // The criteria follow an edit once the edited check fails as badly. A failure rate can't show
    // that, because it includes checks from before the edit.
    let is_current_check_failing =
        (quorum_failure.is_some() || previous_failure.is_none()) && !evaluation.is_failure_rate();
    let previous_criteria = open.and_then(|incident| incident.details.criteria);
    let criteria = match finding {
        Finding::NoData => None,
        _ if is_current_check_failing => input.criteria.or(previous_criteria),
        _ => previous_criteria.or(input.criteria),
    };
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
            criteria,
            was_unconfirmed: finding == Finding::Unconfirmed,
            members: differing_regions(evaluation),
            ..Details::default()
        },
        notify: NotifyPolicy::Explicit(notification),
        reasons: vec![
            evaluation.describe_votes(),
            explain_notification_decision(notification, finding, open.is_none(), skip_reason),
        ],
    }
}

/// Returns the regions that a mismatch's summary names, which change as a rollout progresses.
fn differing_regions(evaluation: &Evaluation) -> BTreeSet<String> {
    let values = evaluation.regions.iter().map(RegionValue::from);
    let split = evaluation.cause.as_deref().and_then(|cause| Split::find(cause, values));
    split.into_iter().flat_map(|split| split.minority).map(str::to_owned).collect()
}

fn explain_notification_decision(
    notification: Option<NotificationRequest>,
    finding: Finding,
    is_new: bool,
    skip_reason: &str,
) -> String {
    match (notification, finding) {
        (Some(_), Finding::Local) if is_new => {
            "too few regions are failing, so only routes with scope `local` are notified for now"
                .to_owned()
        }
        (Some(_), Finding::Local) => {
            "the failure has lasted for 5 minutes, so the monitor's channels get a warning"
                .to_owned()
        }
        (Some(NotificationRequest { kind: NoticeKind::Widened, .. }), _) => {
            "channels will be notified of this change".to_owned()
        }
        (Some(NotificationRequest { kind, .. }), _) => {
            format!("{} scheduled", kind.label().to_lowercase())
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
