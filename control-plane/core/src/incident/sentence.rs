//! Builds the human-readable summaries of incidents.

use super::{Delay, Finding, Open, RecoveryWords};
use crate::correlation::TOKEN_SERVER;
use crate::correlation::{DISTRUSTED, Evaluation, FAILURE_RATE, RegionState, RegionView, Verdict};
use crate::heartbeat::JOB;
use crate::notification::{in_words, seen};
use crate::recovery::Ending;
use crate::time::TimeDelta;
use crate::time_text::elapsed;
use hyperverge_protocol::outcome::Reason;

/// The text between the monitor name and the duration in a recovery summary.
pub(super) const UP_AGAIN: &str = " is up again after ";
/// Replaces `RECOVERED_PHRASE` when a region that failed has no data to confirm the recovery.
pub(super) const UNSEEN: &str = " is no longer seen failing after ";

/// The start of the sentence that explains why an outage was detected late.
pub(super) const FOUND_LATE: &str = "This comes late";

/// Returns a summary such as `checkout-api is down in 3 of 3 regions: connection refused`.
pub(super) fn failure(name: &str, finding: Finding, evaluation: &Evaluation) -> String {
    let seats = evaluation.seats;
    let failing = || {
        let names = evaluation.of(RegionState::Down).map(|region| region.region.as_str());
        names.collect::<Vec<_>>().join(", ")
    };
    let is_job = evaluation.regions.iter().any(|region| region.region == JOB);

    let what = match finding {
        Finding::Down | Finding::Degraded if evaluation.is_rate() => {
            let of_rate = |it: &&RegionView| it.reason.as_deref() == Some(FAILURE_RATE);
            let regions = evaluation.regions.iter().filter(of_rate).count();
            let down = evaluation.of(RegionState::Down).filter(|it| !of_rate(it));
            let (rate, down) = (because(FAILURE_RATE, &evaluation.regions), down.map(fails));
            let down: String = down.collect();
            let noun = if seats == 1 { "region" } else { "regions" };
            return format!("{name}: {rate}, in {regions} of {seats} {noun}{down}");
        }
        Finding::Down if is_job => "is down".to_owned(),
        Finding::Degraded if is_job => "is degraded".to_owned(),
        Finding::Down => format!("is down in {} of {seats} regions", evaluation.down),
        Finding::Degraded => {
            let affected = evaluation.down + evaluation.degraded;
            format!("is degraded in {affected} of {seats} regions")
        }
        Finding::Local if evaluation.down == 0 => {
            format!("is slow in {} of {seats} regions ({})", evaluation.degraded, slow(evaluation))
        }
        Finding::Local => {
            format!("fails in {} of {seats} regions ({})", evaluation.down, failing())
        }
        Finding::Unconfirmed => {
            let cause = evaluation.cause.as_deref().map(|it| because(it, &evaluation.regions));
            let cause = cause.map(|cause| format!(": {cause}")).unwrap_or_default();
            let silent = without_data(evaluation);
            return format!("{name} is down in {}{cause}. {silent}", failing());
        }
        Finding::NoData => {
            return format!("{name} cannot be checked: {}", without_data(evaluation));
        }
    };

    let cause = evaluation.cause.as_deref().map(|it| because(it, &evaluation.regions));
    let cause = cause.map(|cause| format!(": {cause}")).unwrap_or_default();
    let down = evaluation.of(RegionState::Down).filter(|_| finding == Finding::Degraded);
    let down: String = down.map(fails).collect();
    format!("{name} {what}{cause}{down}")
}

fn slow(evaluation: &Evaluation) -> String {
    let names = evaluation.of(RegionState::Degraded).map(|region| region.region.as_str());
    names.collect::<Vec<_>>().join(", ")
}

/// Returns a clause such as `; it fails in eu-west: answers 500`.
fn fails(region: &RegionView) -> String {
    let error = region
        .reason
        .as_deref()
        .map(|reason| seen(reason, region.message.as_deref(), region.failure.as_deref()));
    let suffix = error.map(|error| format!(": {error}")).unwrap_or_default();
    format!("; it fails in {}{suffix}", region.region)
}

/// Describes the regions without data, for example
/// `us-east has no agent online, ap-south has not reported yet`.
fn without_data(evaluation: &Evaluation) -> String {
    // For token errors, use the agent's message, because it identifies the token server.
    let lacks_token = |region: &&RegionView| region.reason.as_deref() == Some(TOKEN_SERVER);
    let token_server = evaluation.of(RegionState::Unknown).find(lacks_token);
    if let Some(message) = token_server.and_then(|region| region.message.clone()) {
        return message;
    }

    let silent = evaluation.of(RegionState::Unknown).map(|region| {
        let why = region.reason.as_deref().unwrap_or("pending");
        let why = match why {
            "silent" => "has no agent online".to_owned(),
            "unassigned" => "has no agent that can make this check".to_owned(),
            "pending" => "has not reported yet".to_owned(),
            _ => match no_data(why) {
                Some(why) => format!("has no data ({why})"),
                None => format!("has no data ({})", in_words(why)),
            },
        };
        format!("{} {why}", region.region)
    });

    let Evaluation { seats, needed, .. } = *evaluation;
    let too_few = (1..needed)
        .contains(&seats)
        .then(|| format!("its quorum is {needed} regions, but only {seats} can check it"));
    let is_job = evaluation.regions.iter().any(|region| region.region == JOB);
    match evaluation.regions.first().and_then(|region| region.reason.as_deref()) {
        Some(reason) if is_job => in_words(reason).to_owned(),
        _ => too_few.into_iter().chain(silent).collect::<Vec<_>>().join(", "),
    }
}

/// Describes the error observed by a region with the given `cause`, preferring regions that are
/// down over those that are degraded.
pub(super) fn because(cause: &str, regions: &[RegionView]) -> String {
    let with_cause = regions.iter().filter(|region| region.reason.as_deref() == Some(cause));
    let region = with_cause.min_by_key(|region| region.state != RegionState::Down);
    seen(
        cause,
        region.and_then(|region| region.message.as_deref()),
        region.and_then(|region| region.failure.as_deref()),
    )
}

/// Returns a summary such as `checkout-api is up again after 3m 20s; it was: connection refused`.
pub(super) fn recovered(
    name: &str,
    lasted_ms: TimeDelta,
    RecoveryWords { unseen, rest, was_inverted }: &RecoveryWords,
    delay: Option<Delay>,
) -> String {
    let (after, late) = (elapsed(lasted_ms), late(delay));
    match unseen {
        None if *was_inverted => {
            format!("{name} has stopped answering, as it should, after {after}{rest}{late}")
        }
        None => format!("{name}{UP_AGAIN}{after}{rest}{late}"),
        Some(regions) => format!("{name}{UNSEEN}{after}: {regions}{rest}{late}"),
    }
}

pub(super) fn late(delay: Option<Delay>) -> String {
    delay.map(|delay| format!(". {}", delay.sentence())).unwrap_or_default()
}

/// Builds the parts of a recovery summary. `without_data` lists the regions that failed and now
/// have no data, and `suffix` is appended after the description of the failure.
pub(super) fn recovery_words(open: &Open, unseen: &[&RegionView], more: &str) -> RecoveryWords {
    let lacks_data = |region: &&RegionView| match region.reason.as_deref().and_then(no_data) {
        Some(why) => format!("{} has no data ({why})", region.region),
        None => format!("{} has no data", region.region),
    };
    let regions: Vec<String> = unseen.iter().map(lacks_data).collect();
    let unseen = (!regions.is_empty()).then(|| regions.join(", "));
    let was_inverted = open.cause.as_deref().and_then(Reason::parse) == Some(Reason::Inverted);
    RecoveryWords { unseen, rest: was(open) + more, was_inverted }
}

/// Returns a clause such as `; it was: connection refused`.
pub(super) fn was(open: &Open) -> String {
    let at_quorum = open.details.quorum.as_ref().and_then(|quorum| quorum.seen.clone());
    let seen = at_quorum.or_else(|| Some(because(open.cause.as_deref()?, &open.regions)));
    seen.map(|seen| format!("; it was: {seen}")).unwrap_or_default()
}

pub(super) fn checked_again(name: &str, lasted_ms: TimeDelta) -> String {
    format!("{name} is checked again after {}, and is up", elapsed(lasted_ms))
}

/// Returns the summary and reason for an incident that evaluation closes while the failure may be
/// ongoing.
pub(super) fn unrecovered(
    name: &str,
    open: &Open,
    ending: Ending,
    evaluation: &Evaluation,
) -> (String, &'static str) {
    let (was, remains) = (was(open), remains(evaluation).unwrap_or_default());
    match ending {
        Ending::Distrusted => (
            format!("{name} failed only for distrusted agents"),
            "the results of distrusted agents do not count",
        ),
        Ending::Quorum => (
            format!(
                "{name} has not recovered, but its quorum was raised above the failing regions{was}{remains}"
            ),
            "the policy needs more failing regions",
        ),
        Ending::RuleOff => (
            format!(
                "{name}: its rule for the failure rate was turned off, or raised above the share{was}"
            ),
            "the policy allows this share of failed checks",
        ),
        _ => (
            format!("{name} is no longer checked from the regions that saw it fail{was}"),
            "these regions were removed, or their agents were revoked",
        ),
    }
}

/// Returns the summary and reason for closing the incident of a monitor that was deleted, disabled
/// or restored.
pub(super) fn stopped(name: &str, ending: Ending) -> (String, &'static str) {
    let (what, why) = match ending {
        Ending::Deleted => ("was deleted", "the monitor was deleted"),
        Ending::Disabled => ("was disabled", "the monitor was disabled"),
        Ending::Restored => ("was restored from a backup", "a backup was restored"),
        _ => ("now names other regions", "the monitor names other regions"),
    };
    (format!("{name} {what} while its incident was open"), why)
}

/// Describes the warning that remains after an outage, if any, for example
/// `. It still fails in eu-west: answers 500`.
pub(super) fn remains(evaluation: &Evaluation) -> Option<String> {
    let down: Vec<&str> = evaluation.of(RegionState::Down).map(|it| it.region.as_str()).collect();
    let what = match evaluation.verdict {
        Verdict::Degraded => "is still degraded".to_owned(),
        _ if evaluation.is_locally_slow() => format!("is still slow in {}", slow(evaluation)),
        _ if down.is_empty() => return None,
        _ => format!("still fails in {}", down.join(", ")),
    };
    let cause = evaluation.cause.as_deref().map(|it| because(it, &evaluation.regions));
    Some(format!(". It {what}{}", cause.map(|cause| format!(": {cause}")).unwrap_or_default()))
}

/// Describes why a region has no data, if `reason` is one of the control plane's own reason codes.
fn no_data(reason: &str) -> Option<&'static str> {
    Some(match reason {
        "silent" => "no agent online",
        "unassigned" => "no agent can make this check",
        "pending" => "no result yet",
        "missed" | "missed_overload" | "missed_suspend" | "missed_stopped" => {
            "its agent missed checks"
        }
        "agent_fault" => "its agent has trouble of its own",
        DISTRUSTED => "its agent is distrusted",
        _ => return None,
    })
}
