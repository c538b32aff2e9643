//! Builds the human-readable summaries of incidents.

use super::{CrashLoop, Details, DetectionDelay, Finding, OpenIncident, RecoveryText};
use crate::agreement::{RegionValue, Split, describe_reason};
use crate::correlation::is_obstacle;
use crate::correlation::{DISTRUSTED, Evaluation, FAILURE_RATE, RegionState, RegionView, Verdict};
use crate::heartbeat::JOB_REGION_NAME;
use crate::notification::{explain_reason, summarise_failure};
use crate::recovery::IncidentCloseReason;
use crate::time::TimeDelta;
use crate::time_text::{format_elapsed, format_outage_duration};
use hyperverge_protocol::outcome::Reason;

/// Returns a summary such as `checkout-api is down in 3 of 3 regions: connection refused`.
pub(super) fn failure_summary(name: &str, finding: Finding, evaluation: &Evaluation) -> String {
    let total = evaluation.voting_regions;
    let down_region_names = || region_names(evaluation, RegionState::Down);
    let is_heartbeat = evaluation.regions.iter().any(|region| region.region == JOB_REGION_NAME);
    let is_mismatch = evaluation.cause.as_deref().and_then(describe_reason).is_some();

    let status = match finding {
        Finding::Down | Finding::Degraded if evaluation.is_failure_rate() => {
            let has_failure_rate =
                |region: &&RegionView| region.reason.as_deref() == Some(FAILURE_RATE);
            let regions = evaluation.regions.iter().filter(has_failure_rate).count();
            let down_regions =
                evaluation.regions_in(RegionState::Down).filter(|region| !has_failure_rate(region));
            let rate = describe_cause(FAILURE_RATE, &evaluation.regions);
            let down_clauses = down_regions.map(region_failure_clause);
            let down_text: String = down_clauses.collect();
            let noun = if total == 1 { "region" } else { "regions" };
            return format!("{name}: {rate}, in {regions} of {total} {noun}{down_text}");
        }
        Finding::Down if is_heartbeat => "is down".to_owned(),
        Finding::Degraded if is_heartbeat || is_mismatch => "is degraded".to_owned(),
        Finding::Down if total == 1 => format!("is down in {}", down_region_names()),
        Finding::Down => format!("is down in {} of {total} regions", evaluation.down),
        Finding::Degraded => {
            let affected_count = evaluation.down + evaluation.degraded;
            let state = if evaluation.down > 0 { "degraded or failing" } else { "degraded" };
            format!("is {state} in {affected_count} of {total} regions")
        }
        Finding::Local if evaluation.down == 0 => {
            format!(
                "is slow in {} of {total} regions ({})",
                evaluation.degraded,
                region_names(evaluation, RegionState::Degraded)
            )
        }
        Finding::Local => {
            format!(
                "is failing in {} of {total} regions ({})",
                evaluation.down,
                down_region_names()
            )
        }
        Finding::Unconfirmed => {
            let cause =
                evaluation.cause.as_deref().map(|cause| describe_cause(cause, &evaluation.regions));
            let cause = cause.map(|cause| format!(": {cause}")).unwrap_or_default();
            let missing_data = describe_missing_data(evaluation);
            return format!("{name} is down in {}{cause}. {missing_data}", down_region_names());
        }
        Finding::NoData => {
            return format!("{name} cannot be checked: {}", describe_missing_data(evaluation));
        }
    };

    let cause = evaluation.cause.as_deref().map(|cause| describe_cause(cause, &evaluation.regions));
    let cause = cause.map(|cause| format!(": {cause}")).unwrap_or_default();
    let down_regions =
        evaluation.regions_in(RegionState::Down).filter(|_| finding == Finding::Degraded);
    let down_text: String = down_regions.map(region_failure_clause).collect();
    format!("{name} {status}{cause}{down_text}")
}

/// Returns a sentence such as `. It failed in eu-west while us-east had no data`, or an empty string
/// if the outage reached its quorum.
pub(super) fn unconfirmed_note(evaluation: &Evaluation) -> String {
    if evaluation.down >= evaluation.quorum {
        return String::new();
    }
    let failing = region_names(evaluation, RegionState::Down);
    let without_data = region_names(evaluation, RegionState::Unknown);
    format!(". It failed in {failing} while {without_data} had no data")
}

/// Returns a sentence such as `. Short outages add up to 8m of the last 15m`.
pub(super) fn crash_loop_note(CrashLoop { downtime, window }: CrashLoop) -> String {
    let downtime = format_elapsed(downtime);
    format!(". Repeated short outages total {downtime} in the last {}", format_elapsed(window))
}

fn region_names(evaluation: &Evaluation, state: RegionState) -> String {
    let names = evaluation.regions_in(state).map(|region| region.region.as_str());
    names.collect::<Vec<_>>().join(", ")
}

/// Returns a clause such as `; failing in eu-west: HTTP 500`.
fn region_failure_clause(region: &RegionView) -> String {
    let error = region.reason.as_deref().map(|reason| {
        summarise_failure(reason, region.message.as_deref(), region.failure.as_deref())
    });
    let suffix = error.map(|error| format!(": {error}")).unwrap_or_default();
    format!("; failing in {}{suffix}", region.region)
}

/// Describes the regions without data, for example
/// `us-east has no agent online, ap-south has not reported yet`.
fn describe_missing_data(evaluation: &Evaluation) -> String {
    if evaluation.regions.is_empty() {
        return "no region has an agent".to_owned();
    }

    // The agent's message identifies the token server or the firewall.
    let is_obstructed = |region: &&RegionView| region.reason.as_deref().is_some_and(is_obstacle);
    let obstructed = evaluation.regions_in(RegionState::Unknown).find(is_obstructed);
    if let Some(message) = obstructed.and_then(|region| region.message.clone()) {
        return message;
    }

    let clauses = evaluation.regions_in(RegionState::Unknown).map(|region| {
        let reason = region.reason.as_deref().unwrap_or("pending");
        let explanation = match reason {
            "silent" => "has no agent online".to_owned(),
            "unassigned" => "has no agent that can run this check".to_owned(),
            "pending" => "has not reported yet".to_owned(),
            _ => match describe_no_data_reason(reason) {
                Some(description) => format!("has no data ({description})"),
                None => format!("has no data ({})", explain_reason(reason)),
            },
        };
        format!("{} {explanation}", region.region)
    });

    let Evaluation { voting_regions, quorum, .. } = *evaluation;
    let quorum_note = (1..quorum).contains(&voting_regions).then(|| {
        format!("the quorum is {quorum} regions, but only {voting_regions} can run the check")
    });
    let is_heartbeat = evaluation.regions.iter().any(|region| region.region == JOB_REGION_NAME);
    match evaluation.regions.first().and_then(|region| region.reason.as_deref()) {
        Some(reason) if is_heartbeat => explain_reason(reason).to_owned(),
        _ => quorum_note.into_iter().chain(clauses).collect::<Vec<_>>().join(", "),
    }
}

/// Describes the error observed by a region with the given `cause`, preferring regions that are
/// down over those that are degraded.
pub(super) fn describe_cause(cause: &str, regions: &[RegionView]) -> String {
    if let Some(split) = Split::find(cause, regions.iter().map(RegionValue::from)) {
        return split.describe();
    }
    let matching_regions = regions.iter().filter(|region| region.reason.as_deref() == Some(cause));
    let region = matching_regions.min_by_key(|region| region.state != RegionState::Down);
    summarise_failure(
        cause,
        region.and_then(|region| region.message.as_deref()),
        region.and_then(|region| region.failure.as_deref()),
    )
}

/// Returns a summary such as `checkout-api recovered after 3m 20s (connection refused)`.
pub(super) fn recovery_summary(
    name: &str,
    duration: TimeDelta,
    text: &RecoveryText,
    details: &Details,
) -> String {
    let duration_text = format_outage_duration(duration, details.is_duration_estimated());
    format_recovery(name, &duration_text, text, details.delay)
}

pub(super) fn format_recovery(
    name: &str,
    duration_text: &str,
    RecoveryText { no_data_note, suffix, was_inverted, .. }: &RecoveryText,
    delay: Option<DetectionDelay>,
) -> String {
    let delay_note = delay_suffix(delay);
    match no_data_note {
        None if *was_inverted => {
            format!(
                "{name} recovered after {duration_text} and is unreachable again, as expected{suffix}{delay_note}"
            )
        }
        None => format!("{name} recovered after {duration_text}{suffix}{delay_note}"),
        Some(regions) => format!(
            "{name} is no longer reported as failing after {duration_text}: {regions}{suffix}{delay_note}"
        ),
    }
}

pub(super) fn delay_suffix(delay: Option<DetectionDelay>) -> String {
    delay.map(|delay| format!(". {}", delay.description())).unwrap_or_default()
}

/// Builds the parts of a recovery summary. `regions_without_data` lists the regions that failed and
/// now have no data, and `suffix` is appended after the description of the failure.
pub(super) fn recovery_text(
    open_incident: &OpenIncident,
    regions_without_data: &[&RegionView],
    suffix: &str,
) -> RecoveryText {
    let describe =
        |region: &&RegionView| match region.reason.as_deref().and_then(describe_no_data_reason) {
            Some(reason) => format!("{} has no data ({reason})", region.region),
            None => format!("{} has no data", region.region),
        };
    let regions: Vec<String> = regions_without_data.iter().map(describe).collect();
    let no_data_note = (!regions.is_empty()).then(|| regions.join(", "));
    let was_inverted =
        open_incident.cause.as_deref().and_then(Reason::parse) == Some(Reason::Inverted);
    let cause = past_error_clause(past_cause(open_incident), no_data_note.is_some());
    RecoveryText { no_data_note, suffix: cause + suffix, was_inverted, failing_regions: Vec::new() }
}

/// Returns a clause such as ` (connection refused)`.
pub(super) fn past_cause_clause(open_incident: &OpenIncident) -> String {
    past_error_clause(past_cause(open_incident), false)
}

pub(super) fn past_error_clause(error: Option<String>, follows_no_data_note: bool) -> String {
    match error {
        // In brackets, the error would seem to explain the missing data.
        Some(error) if follows_no_data_note => format!(". Last error: {error}"),
        Some(error) => format!(" ({error})"),
        None => String::new(),
    }
}

fn past_cause(open_incident: &OpenIncident) -> Option<String> {
    let stored_description = open_incident
        .details
        .quorum_failure
        .as_ref()
        .and_then(|failure| failure.description.clone());
    stored_description
        .or_else(|| Some(describe_cause(open_incident.cause.as_deref()?, &open_incident.regions)))
}

pub(super) fn checks_resumed_summary(name: &str, duration: TimeDelta) -> String {
    format!("{name} is up; checks resumed after {}", format_elapsed(duration))
}

/// Returns the summary and reason for an incident that is closed although the target may still be
/// failing, for example after a policy change.
pub(super) fn unrecovered_summary(
    name: &str,
    open_incident: &OpenIncident,
    close_reason: IncidentCloseReason,
    evaluation: &Evaluation,
) -> (String, &'static str) {
    let past_cause = past_cause_clause(open_incident);
    let remaining_warning = describe_remaining_warning(evaluation).unwrap_or_default();
    match close_reason {
        IncidentCloseReason::Distrusted => (
            format!("{name} failed only on agents that were found to be unreliable"),
            "results from unreliable agents are ignored",
        ),
        IncidentCloseReason::QuorumRaised => (
            format!(
                "{name} has not recovered, but its incident was closed because the quorum now requires more failing regions{past_cause}{remaining_warning}"
            ),
            "the new quorum requires more failing regions",
        ),
        IncidentCloseReason::SubjectChanged => (
            format!(
                "{name} is passing after its check was edited, but may not have recovered{past_cause}{remaining_warning}"
            ),
            "the monitor's failure conditions were edited",
        ),
        IncidentCloseReason::RuleDisabled => (
            format!(
                "{name}: the failure rate threshold was turned off or raised above the current rate{past_cause}"
            ),
            "the failure rate is within the new threshold",
        ),
        _ => (
            format!(
                "{name} is no longer checked from the regions where it was failing{past_cause}"
            ),
            "the failing regions were removed, or their agents were revoked",
        ),
    }
}

/// Returns the summary and reason for closing the incident of a monitor that was deleted, disabled
/// or restored.
pub(super) fn stopped_summary(
    name: &str,
    close_reason: IncidentCloseReason,
) -> (String, &'static str) {
    let (action, reason) = match close_reason {
        IncidentCloseReason::Deleted => ("was deleted", "the monitor was deleted"),
        IncidentCloseReason::Disabled => ("was paused", "the monitor was paused"),
        IncidentCloseReason::BackupRestored => {
            ("was restored from a backup", "a backup was restored")
        }
        _ => ("was moved to other regions", "the monitor's regions were changed"),
    };
    (format!("{name} {action} while its incident was open"), reason)
}

/// Describes the warning that remains after an outage, if any, for example
/// `. It is still failing in eu-west: HTTP 500`.
pub(super) fn describe_remaining_warning(evaluation: &Evaluation) -> Option<String> {
    let down_regions = still_failing_regions(evaluation);
    let status = match evaluation.verdict {
        Verdict::Degraded => "is still degraded".to_owned(),
        _ if evaluation.is_locally_slow() => {
            format!("is still slow in {}", region_names(evaluation, RegionState::Degraded))
        }
        _ if down_regions.is_empty() => return None,
        _ => format!("is still failing in {}", down_regions.join(", ")),
    };
    let cause = evaluation.cause.as_deref().map(|cause| describe_cause(cause, &evaluation.regions));
    Some(format!(". It {status}{}", cause.map(|cause| format!(": {cause}")).unwrap_or_default()))
}

/// Returns a sentence such as `. The latest check from eu-west failed`, for regions that may have
/// recovered since.
pub(super) fn describe_latest_failure(evaluation: &Evaluation) -> Option<String> {
    let regions = still_failing_regions(evaluation);
    (evaluation.verdict == Verdict::Up && !regions.is_empty())
        .then(|| format!(". The latest check from {} failed", regions.join(", ")))
}

/// Returns the names of the regions that are down, unless they are only waiting for
/// `recover_after` successful checks.
pub(super) fn still_failing_regions(evaluation: &Evaluation) -> Vec<String> {
    let is_failing = |region: &&RegionView| {
        evaluation.last_failed_at.is_some() || region.reason.as_deref() == Some(FAILURE_RATE)
    };
    let regions = evaluation.regions_in(RegionState::Down).filter(is_failing);
    regions.map(|region| region.region.clone()).collect()
}

/// Describes why a region has no data, if `reason` is one of the control plane's own reason codes.
fn describe_no_data_reason(reason: &str) -> Option<&'static str> {
    Some(match reason {
        // The agent may be online again, and still be uploading its results.
        "silent" => "no recent results",
        "unassigned" => "no agent can run this check",
        "pending" => "no result yet",
        "missed" | "missed_overload" | "missed_suspend" | "missed_stopped" => {
            "the agent missed checks"
        }
        "agent_fault" => "internal agent error",
        DISTRUSTED => "the agent's results are ignored as unreliable",
        _ => return None,
    })
}
