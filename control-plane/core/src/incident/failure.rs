//! Builds the description of a monitor's failure, and decides which notification to request.

use super::life_cycle::failing_regions;
use super::severity::with_cause;
use super::{
    Details, Failure, Finding, Input, Intent, Notify, Open, OutagePhase, QuorumFailure, flap,
    sentence, slow,
};
use crate::correlation::{Evaluation, RegionState, Scope, Verdict};
use crate::notification::NoticeKind;
use crate::time::{TimeDelta, Timestamp};
use crate::time_text::elapsed;

/// Builds the failure that opens a new incident.
pub(super) fn opened(input: &Input, finding: Finding, now: Timestamp) -> Failure {
    let evaluation = &input.evaluation;
    let quiet = finding != Finding::Down;
    let due_at = now + input.group_wait_ms;
    let intent = Some(Intent { kind: NoticeKind::Opened, due_at, quiet });
    let began = match finding {
        Finding::Down | Finding::Degraded => evaluation.since,
        Finding::Local | Finding::Unconfirmed => {
            evaluation.first_failing().or(slow::since(evaluation))
        }
        Finding::NoData => input.unknown_since,
    };
    failure((input, None), finding, began.unwrap_or(now), intent, "")
}

/// Builds the failure that updates an open incident.
pub(super) fn altered(input: &Input, open: &Open, finding: Finding, now: Timestamp) -> Failure {
    let evaluation = &input.evaluation;
    let returns = returns(open, evaluation);
    // Compare failing regions rather than scopes, because a region that only lost its data isn't
    // failing.
    let grew =
        failing_regions(&evaluation.regions).count() > failing_regions(&open.regions).count();
    let everywhere = evaluation.scope == Some(Scope::Global) && grew;
    let (is_new_rate, is_total) =
        (!open.is_rate() && evaluation.is_rate(), open.is_rate() && !evaluation.is_rate());
    let is_scattered = evaluation.is_rate() || evaluation.is_in_doubt;
    let flaps = || input.flap.flaps(&input.turns, flap::Turn { at: now, is_outage: true });
    let later = now + input.group_wait_ms;
    let ask = |kind, due_at| Some(Intent { kind, due_at, quiet: finding != Finding::Down });
    let is_worse = finding > Finding::stored(open.verdict, open.scope);

    let (intent, why_silent) = match open.phase {
        _ if finding != Finding::Down => {
            // Don't notify about a warning left over from an outage, because it gets its own
            // incident.
            let is_new = is_new_rate || (is_worse && (finding.is_outage() || !open.is_outage()));
            let is_news = is_new && !open.is_announced();
            (ask(NoticeKind::Opened, later).filter(|_| is_news), "it did not get worse")
        }
        OutagePhase::None => (ask(NoticeKind::Opened, later), ""),
        OutagePhase::Suppressed | OutagePhase::Due => {
            (None, "the notification that waits will include it")
        }
        _ if !is_total && (is_scattered || !(returns || everywhere)) => {
            (None, "it did not get worse")
        }
        _ if returns && flaps() => {
            (None, "it fails and recovers too often to notify people each time")
        }
        // After reaching the quorum again, wait so that one notification also covers the regions
        // that fail moments later.
        _ => (ask(NoticeKind::Widened, if returns { later } else { now }), ""),
    };

    // Report the outage as starting when the quorum was reached, rather than when the first region
    // failed.
    let degrades = finding == Finding::Degraded && intent.is_some() && !open.stays_warning;
    let begins = degrades || (returns && open.phase == OutagePhase::None);
    let began = evaluation.since.filter(|_| begins);
    let since = began.unwrap_or(open.started_at);
    let mut failure = failure((input, Some(open)), finding, since, intent, why_silent);

    let is_relapse = intent.is_some() && (returns || is_total || is_new_rate);
    failure.details.relapses = open.details.relapses + u32::from(is_relapse);
    if let Some(before) =
        began.map(|began| began - open.started_at).filter(|before| *before > TimeDelta::ZERO)
    {
        let before = elapsed(before);
        failure.reasons.push(format!("before that, it failed below its quorum for {before}"));
    }
    failure
}

/// Returns `true` if an incident that was below the quorum has now reached it.
pub(super) fn returns(open: &Open, evaluation: &Evaluation) -> bool {
    open.verdict != Verdict::Down && evaluation.verdict == Verdict::Down
}

fn failure(
    (input, open): (&Input, Option<&Open>),
    finding: Finding,
    since: Timestamp,
    intent: Option<Intent>,
    why_silent: &str,
) -> Failure {
    let evaluation = &input.evaluation;
    let (verdict, scope) = (evaluation.verdict, finding.scope(evaluation));
    let cause = match finding {
        Finding::NoData => Finding::missing(evaluation),
        _ => cause(open, evaluation),
    };

    let before = open.and_then(|open| open.details.quorum.as_ref());
    let is_rest =
        !finding.is_outage() && !evaluation.is_rate() && open.is_some_and(Open::is_outage);
    let quorum = (finding >= Finding::Degraded && !is_rest).then(|| QuorumFailure {
        regions: finding.failed_regions(&evaluation.regions),
        seen: cause.as_deref().map(|cause| sentence::because(cause, &evaluation.regions)),
        rule: input.rule,
    });
    let quorum = quorum.or_else(|| before.cloned());

    Failure {
        verdict,
        scope,
        severity: with_cause((verdict, scope), cause.as_deref(), &input.labels),
        cause,
        summary: sentence::failure(&input.name, finding, evaluation),
        since,
        moves_start: true,
        regions: evaluation.regions.clone(),
        details: Details { percent: evaluation.percent, quorum, ..Details::default() },
        notify: Notify::With(intent),
        reasons: vec![evaluation.arithmetic(), paging(intent, finding, why_silent)],
    }
}

fn paging(intent: Option<Intent>, finding: Finding, why_silent: &str) -> String {
    match (intent, finding) {
        (Some(_), Finding::Local) => {
            "below the quorum, only routes with the scope `local` are notified".to_owned()
        }
        (Some(Intent { kind: NoticeKind::Widened, .. }), _) => {
            "channels that do not know this yet are notified".to_owned()
        }
        (Some(Intent { kind, .. }), _) => format!("a notification is planned ({kind})"),
        (None, _) => why_silent.to_owned(),
    }
}

/// Returns the most common cause, keeping the incident's current cause in a tie. An outage never
/// adopts the cause of a failure below the quorum.
fn cause(open: Option<&Open>, evaluation: &Evaluation) -> Option<String> {
    let before = open.and_then(|open| open.cause.clone());
    let votes = |cause: &Option<String>| {
        evaluation.of(RegionState::Down).filter(|it| cause.is_some() && it.reason == *cause).count()
    };
    let is_other = evaluation.verdict != Verdict::Degraded
        && evaluation.verdict != Verdict::Up
        && votes(&evaluation.cause) > votes(&before);
    match !is_other && !evaluation.is_rate() && open.is_some_and(Open::is_outage) {
        true => before,
        false => evaluation.cause.clone().or(before.filter(|_| evaluation.down > 0)),
    }
}
