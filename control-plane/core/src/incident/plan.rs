//! Determines a monitor's condition, including whether it is flapping.

use super::ending::{self, over_before, recovered_at};
use super::failure::{altered, opened, returns};
use super::severity::with_cause;
use super::{
    Change, Closing, Condition, EventKind, Finding, Input, Open, OutagePhase, Plan, flap, follow,
    outage, slow,
};
use crate::correlation::Verdict;
use crate::notification::NoticeKind;
use crate::recovery::Proof;
use crate::time::{TimeDelta, Timestamp};
use crate::time_text::elapsed;

/// How long after an incident resolves a late failure may still be attributed to it.
const ECHO_MS: TimeDelta = TimeDelta::from_secs(5);

/// Plans the change to a monitor's incident at `now`.
pub fn plan(input: &Input, now: Timestamp) -> Plan {
    let evaluation = &input.evaluation;
    let is_slow = slow::is_incident(input.open.as_ref(), evaluation);
    let finding =
        Finding::of(evaluation, input.unknown_since, now).or(is_slow.then_some(Finding::Local));
    let is_beside = |open: &&Open| finding.is_some_and(|it| outage::begins_beside(open, it));
    let open = input.open.as_ref().filter(|open| !is_beside(open));

    let (condition, settle_until) = match open {
        Some(open) => condition(input, open, (finding, is_slow), now),
        None => {
            let present = finding.filter(|it| it.is_outage() || !evaluation.is_prolonged);
            let present = present.filter(|it| *it != Finding::Local || !is_echo(input, now));
            (present.map_or(Condition::Unseen, |it| opened(input, it, now).into()), None)
        }
    };

    let change = follow(open, condition, now);
    let turns = change.as_ref().map_or_else(|| input.turns.clone(), |it| turns(input, it, now));
    Plan { change, settle_until, turns }
}

/// Returns `true` if the latest failed check started before the previous incident resolved. A check
/// that hangs can finish after later checks, but still belongs to that incident.
fn is_echo(input: &Input, now: Timestamp) -> bool {
    let ended_at = input
        .turns
        .last()
        .map(|turn| turn.at)
        .filter(|at| (TimeDelta::MILLISECOND..ECHO_MS).contains(&(now - *at)));
    let newest = input.evaluation.first_failing().max(input.evaluation.failed_at);
    newest.zip(ended_at).is_some_and(|(failed_at, ended_at)| failed_at < ended_at)
}

/// Returns the condition of a monitor with an open incident, and the end of any settling period.
fn condition(
    input: &Input,
    open: &Open,
    (finding, is_slow): (Option<Finding>, bool),
    now: Timestamp,
) -> (Condition, Option<Timestamp>) {
    let evaluation = &input.evaluation;
    if let Some(over) = ending::without_recovery(input, open) {
        return (over, None);
    }

    let before = Finding::stored(open.verdict, open.scope);
    let failing = |finding| (altered(input, open, finding, now).into(), None);
    // Missing data restarts the settling period, because the target isn't known to be healthy.
    let unseen = (Condition::Unseen, None);
    if evaluation.verdict == Verdict::Unknown {
        return finding.filter(|finding| *finding > before).map_or(unseen, failing);
    }

    let is_in_doubt = evaluation.is_in_doubt && open.phase != OutagePhase::None;
    let proof = open.proof(evaluation).filter(|_| !is_in_doubt);
    match (finding, proof) {
        (None, Some(proof)) => well(input, open, proof, now),
        (Some(_), Some(proof)) if outage::has_ended(input, open, now) => {
            well(input, open, proof, now)
        }
        (None, None) => (Condition::Unseen, input.settle_until.filter(|_| is_in_doubt)),
        // Don't update the incident when a slow region starts to recover or fails a single check.
        _ if is_slow && evaluation.slow_at.is_none() => unseen,
        (Some(finding), _) if evaluation.is_prolonged && finding == before => unseen,
        (Some(finding), _) => failing(finding),
    }
}

/// Returns the condition of a monitor that has recovered. A flapping monitor must settle before its
/// incident resolves.
fn well(
    input: &Input,
    open: &Open,
    proof: Proof,
    now: Timestamp,
) -> (Condition, Option<Timestamp>) {
    let latest = now.saturating_add(input.flap.settle_ms);
    let until = match input.settle_until {
        _ if input.wait_ended_by.is_some() => None,
        _ if open.is_rate() && !open.is_above_warning => None,
        // Cap the stored deadline, in case the clock has moved backwards.
        Some(until) => Some(until.min(latest)).filter(|until| now < *until),
        None if is_no_turn(input, open, now) => None,
        None => {
            let next = flap::Turn { at: now, is_outage: open.is_alerting() };
            let flaps = input.flap.flaps(&input.turns, next)
                // Once an incident has flapped it must always settle, however slowly it flaps
                // afterwards.
                || (open.flaps && input.flap.changes > 0);
            flaps.then_some(latest)
        }
    };

    let condition = match (until, input.settle_until) {
        (None, _) => ending::recovered(input, open, proof, now),
        (Some(_), None) => Condition::Settling(proof, settling(input, open, now)),
        (Some(_), Some(_)) => Condition::Unseen,
    };
    (condition, until)
}

fn settling(input: &Input, open: &Open, now: Timestamp) -> Closing {
    let (name, settle) = (&input.name, elapsed(input.flap.settle_ms));
    let state = match open.unseen(&input.evaluation).is_empty() {
        true => "it is up again",
        false => "it is no longer seen failing",
    };
    let summary = format!(
        "{name} is flapping: {state}, and its incident stays open until it has been up for {settle}"
    );

    let mut closing = Closing {
        severity: with_cause((open.verdict, open.scope), open.cause.as_deref(), &input.labels),
        regions: Some(input.evaluation.regions.clone()),
        ..Closing::new(summary, &input.evaluation.arithmetic())
    };
    closing.reasons.push(too_many(input, open, now));
    closing
}

/// Explains why the incident is considered to be flapping.
fn too_many(input: &Input, open: &Open, now: Timestamp) -> String {
    let within = elapsed(input.flap.within_ms);
    let next = flap::Turn { at: now, is_outage: open.is_alerting() };
    match (input.flap.counted(&input.turns, next), input.flap.changes) {
        (counted, changes) if counted + 1 >= changes as usize => format!(
            "it opened or resolved {counted} times within {within} already, \
             and {changes} are too many"
        ),
        _ => "it has flapped since it opened and has not settled".to_owned(),
    }
}

/// Returns the transitions to store after applying `change`.
fn turns(input: &Input, change: &Change, now: Timestamp) -> Vec<flap::Turn> {
    let turned = |is_outage| flap::turned(&input.turns, flap::Turn { at: now, is_outage });
    let has_just_turned = input.turns.last().is_some_and(|turn| turn.at == now);
    match (&input.open, change.kind()) {
        (Some(open), EventKind::Resolved) if is_no_turn(input, open, now) => {
            input.turns.iter().copied().filter(|turn| turn.at < open.opened_at).collect()
        }
        (Some(open), EventKind::Resolved) if open.is_alerting() => turned(true),
        (Some(open), EventKind::Resolved) if !open.is_outage() => turned(false),
        // Nobody was notified of this outage, so its transitions are counted as warnings.
        (Some(open), EventKind::Resolved) => flap::turned(
            &flap::unheard(&input.turns, open.opened_at),
            flap::Turn { at: now, is_outage: false },
        ),
        (Some(open), _) if open.is_announced() && returns(open, &input.evaluation) => turned(true),
        // A warning that opens as an outage resolves continues the same failure, so it isn't a
        // transition.
        (None, _) if change.verdict == Verdict::Up && has_just_turned => input.turns.clone(),
        // Reaching the quorum is a transition even if the incident was already open. Another
        // low-priority notification for an open incident is not.
        (open, _) => match change.intent.filter(|intent| intent.kind == NoticeKind::Opened) {
            Some(opens) if !opens.quiet || open.is_none() => turned(!opens.quiet),
            _ => input.turns.clone(),
        },
    }
}

/// Returns `true` if a resolving incident should be ignored by flap detection.
///
/// This stops an unannounced outage from keeping a warning open, and brief failures from adding up
/// to `notify_after`.
fn is_no_turn(input: &Input, open: &Open, now: Timestamp) -> bool {
    let length = || recovered_at(input, now) - open.started_at;
    let is_ignored = input.notify_after_ms.is_some_and(|least| length() < least);
    over_before(open, &input.evaluation).is_some()
        || (open.is_rate() && !open.is_above_warning)
        || (open.is_above_warning && !open.is_alerting())
        || (is_ignored && !open.is_announced() && !open.stays_warning)
}
