//! Decides when and how a monitor's incident resolves.

use super::life_cycle::failing_regions;
use super::severity::severity_with_cause;
use super::{
    Change, Condition, Details, Finding, Input, OpenIncident, Resolution, reconcile, sentence,
};
use crate::correlation::{DISTRUSTED, Evaluation, RegionState, RegionView, Verdict};
use crate::recovery::{FailedRegion, IncidentCloseReason, Proof, ResolutionOutcome};
use crate::time::{TimeDelta, Timestamp};
use std::collections::{BTreeMap, BTreeSet};

/// A result that arrives later than this is assumed to have been queued on its agent.
const LATE_RESULT_THRESHOLD: TimeDelta = TimeDelta::from_secs(5);

impl OpenIncident {
    /// Returns the regions that failed, and so can prove that the incident has recovered.
    fn failed_regions(&self) -> Vec<FailedRegion> {
        let currently_failing_regions =
            || Finding::from_stored(self.verdict, self.scope).failed_regions(&self.regions);
        self.details
            .quorum_failure
            .as_ref()
            .map_or_else(currently_failing_regions, |failure| failure.regions.clone())
    }

    /// Returns when the last of the failed or slow regions recovered.
    pub(crate) fn last_recovery(&self, evaluation: &Evaluation) -> Option<Timestamp> {
        let failed_region_names: BTreeSet<&str> =
            failing_regions(&self.regions).map(|(name, _)| name).collect();
        let recovered_regions = evaluation
            .regions_in(RegionState::Up)
            .filter(|view| failed_region_names.contains(&*view.region));
        recovered_regions.filter_map(|region| region.since).max()
    }

    /// Returns proof that a region that failed has recovered, if there is any.
    pub fn recovery_proof(&self, evaluation: &Evaluation) -> Option<Proof> {
        Proof::from_regions(&self.failed_regions(), &evaluation.regions)
    }

    /// Returns the regions that failed and now have no data, so that their recovery can't be
    /// confirmed.
    pub fn failed_regions_without_data<'a>(
        &self,
        evaluation: &'a Evaluation,
    ) -> Vec<&'a RegionView> {
        let failed_region_names: BTreeSet<&str> =
            failing_regions(&self.regions).map(|entry| entry.0).collect();
        evaluation
            .regions_in(RegionState::Unknown)
            .filter(|view| failed_region_names.contains(&*view.region))
            .collect()
    }
}

/// Closes the incident if it has ended for a reason other than a successful check, such as a policy
/// change.
pub(super) fn unrecovered_condition(
    input: &Input,
    open_incident: &OpenIncident,
) -> Option<Condition> {
    let is_down = input.evaluation.verdict == Verdict::Down;
    let close_reason = find_close_reason(input, open_incident).filter(|_| !is_down)?;
    Some(closing_condition(input, open_incident, close_reason))
}

/// Closes the incident of a monitor that is passing, if it has only passed since an edit changed
/// its check.
pub(super) fn edited_condition(
    input: &Input,
    open_incident: &OpenIncident,
    now: Timestamp,
) -> Option<Condition> {
    let (failed_criteria, criteria) = open_incident.details.criteria.zip(input.criteria)?;
    let has_recovered_first = input.settle_until.is_some()
        || input.edited_at.is_some_and(|edited_at| recovered_at(input, now) < edited_at);
    let is_comparable = criteria.is_as_strict_as(failed_criteria, open_incident.is_outage());
    (!has_recovered_first && !is_comparable)
        .then(|| closing_condition(input, open_incident, IncidentCloseReason::SubjectChanged))
}

fn closing_condition(
    input: &Input,
    open_incident: &OpenIncident,
    close_reason: IncidentCloseReason,
) -> Condition {
    let Input { name, labels, evaluation, .. } = input;
    let (summary, reason) =
        sentence::unrecovered_summary(name, open_incident, close_reason, evaluation);
    let outcome = ResolutionOutcome::Unrecovered(close_reason);
    let mut resolution = build_resolution(open_incident, labels, summary, reason);
    resolution.regions = Some(evaluation.regions.clone());
    resolution.reasons.push(evaluation.describe_votes());
    Condition::Resolved(outcome, resolution)
}

fn find_close_reason(input: &Input, open_incident: &OpenIncident) -> Option<IncidentCloseReason> {
    let evaluation = &input.evaluation;
    // A region that is still confirming its failure may yet complete a raised quorum, and one that is
    // recovering may be about to prove a recovery.
    let is_known = evaluation.verdict != Verdict::Unknown
        && !evaluation.has_unconfirmed_failure()
        && !evaluation.has_recovering_region;
    let rules = open_incident
        .details
        .quorum_failure
        .as_ref()
        .and_then(|failure| failure.rule)
        .zip(input.rule);
    let rate_threshold_raised = rules.is_some_and(|(old, new)| {
        new.rate_percent > old.rate_percent.max(open_incident.details.failure_percent)
    });
    if open_incident.is_failure_rate()
        && (input.failure_rate_disabled || (rate_threshold_raised && !evaluation.is_failure_rate()))
    {
        return Some(IncidentCloseReason::RuleDisabled);
    }

    let mut failed_regions = open_incident.failed_regions();
    if failed_regions.is_empty() || open_incident.recovery_proof(evaluation).is_some() {
        return None;
    }

    failed_regions.retain(|failure| failure.state != RegionState::Unknown);
    let current_view = |failure: &FailedRegion| {
        evaluation.regions.iter().find(|view| view.region == failure.region)
    };
    let is_removed = |failure: &FailedRegion| {
        current_view(failure).is_none() || input.revoked_regions.contains(&failure.region)
    };
    let is_distrusted = |failure| {
        current_view(failure).is_some_and(|view| view.reason.as_deref() == Some(DISTRUSTED))
    };
    let is_below_quorum = evaluation.verdict == Verdict::Up
        || (open_incident.is_outage() && !evaluation.is_failure_rate());
    let quorum_raised = rules
        .is_some_and(|(old, _)| old.quorum.votes(evaluation.voting_regions) < evaluation.quorum);

    if failed_regions.iter().all(is_removed) {
        Some(IncidentCloseReason::RegionsRemoved)
    } else if !open_incident.is_announced()
        && evaluation.down == 0
        && failed_regions.iter().all(is_distrusted)
    {
        Some(IncidentCloseReason::Distrusted)
    } else {
        (is_known && is_below_quorum && quorum_raised).then_some(IncidentCloseReason::QuorumRaised)
    }
}

/// Builds the update that resolves an incident after its monitor has recovered.
pub(super) fn recovered_condition(
    input: &Input,
    open_incident: &OpenIncident,
    proof: Proof,
    now: Timestamp,
) -> Condition {
    let evaluation = &input.evaluation;
    let outcome = ResolutionOutcome::Recovered(proof);
    // An unconfirmed outage ends without waiting for the failed regions' next checks.
    let is_unconfirmed = open_incident.max_down_scope.is_none();
    let remaining_warning = sentence::describe_latest_failure(evaluation)
        .filter(|_| is_unconfirmed && open_incident.is_outage())
        .or_else(|| sentence::describe_remaining_warning(evaluation));
    let regions_without_data = open_incident.failed_regions_without_data(evaluation);
    let reason = match remaining_warning {
        None => "the monitor is up and no region is down",
        Some(_) => "the outage is resolved, but a warning remains",
    };
    let reason = format!("{reason}: {}", evaluation.describe_votes());

    let remaining_warning = remaining_warning.unwrap_or_default();
    let duration = recovered_at(input, now) - open_incident.started_at;
    let mut details = open_incident.details.clone();
    let lacked_data =
        Finding::from_stored(open_incident.verdict, open_incident.scope) == Finding::NoData;
    let summary = if lacked_data && open_incident.max_down_scope.is_none() {
        sentence::checks_resumed_summary(&input.name, duration) + &remaining_warning
    } else {
        let mut text =
            sentence::recovery_text(open_incident, &regions_without_data, &remaining_warning);
        if !is_unconfirmed {
            text.failing_regions = sentence::still_failing_regions(evaluation);
        }
        let text = details.recovery.insert(text);
        sentence::recovery_summary(&input.name, duration, text, &open_incident.details)
    };

    let mut resolution = build_resolution(open_incident, &input.labels, summary, &reason);
    (resolution.regions, resolution.details) =
        (Some(evaluation.regions.clone()), Some(details.into()));
    let no_data_reasons = regions_without_data
        .iter()
        .map(|view| format!("{} was failing and now has no data", view.region));
    resolution.reasons.extend(no_data_reasons);
    let skipped_by = input.settle_skipped_by.iter();
    resolution.reasons.extend(
        skipped_by.map(|user| {
            format!("{user} resolved the incident without waiting for flapping to stop")
        }),
    );
    Condition::Resolved(outcome, resolution)
}

/// Returns when the failure actually ended, for an incident that resolves at `now`.
pub fn recovered_at(input: &Input, now: Timestamp) -> Timestamp {
    let Some(open_incident) = &input.open_incident else { return now };

    // A flapping monitor must stay up for a while before its incident resolves, so it recovered at
    // the start of that wait.
    let stable_since = input.settle_until.map(|until| until - input.flap.settle);
    let has_complete_data = open_incident.failed_regions_without_data(&input.evaluation).is_empty();
    let is_local = Finding::from_stored(open_incident.verdict, open_incident.scope)
        == Finding::Local
        && !open_incident.is_outage();
    let last_region_recovery = open_incident.last_recovery(&input.evaluation).filter(|_| is_local);
    let up_since = last_region_recovery.or(input.evaluation.since);
    let observed_recovery_at =
        recovery_before_opening(open_incident, &input.evaluation).or(stable_since).or(up_since);
    let since = input.recovered_at.or(observed_recovery_at.filter(|_| has_complete_data));
    since
        .filter(|since| (open_incident.started_at + TimeDelta::MILLISECOND..=now).contains(since))
        .unwrap_or(now)
}

/// Returns the recovery time if the failure ended well before its incident opened. Only applies if
/// too few regions failed to take the monitor down.
///
/// This happens after downtime, when regions upload their old results one after another. It
/// shouldn't count as flapping.
pub(super) fn recovery_before_opening(
    open_incident: &OpenIncident,
    evaluation: &Evaluation,
) -> Option<Timestamp> {
    let is_low_priority = !open_incident.is_alerting()
        && !open_incident.is_flapping
        && open_incident.max_down_scope.is_none();
    let ended_at = open_incident.last_recovery(evaluation);
    ended_at.filter(|at| {
        is_low_priority
            && *at > open_incident.started_at
            && open_incident.opened_at - *at > LATE_RESULT_THRESHOLD
    })
}

/// Closes the incident of the monitor called `name`, because the monitor was deleted, disabled or
/// restored.
pub fn close_unrecovered(
    name: &str,
    labels: &BTreeMap<String, String>,
    open_incident: &OpenIncident,
    close_reason: IncidentCloseReason,
    now: Timestamp,
) -> Option<Change> {
    let outcome = ResolutionOutcome::Unrecovered(close_reason);
    let text = sentence::stopped_summary(name, close_reason);
    resolve(open_incident, labels, outcome, None, text, now)
}

/// Resolves an incident. `text` contains the summary and the reason.
pub(super) fn resolve(
    open_incident: &OpenIncident,
    labels: &BTreeMap<String, String>,
    outcome: ResolutionOutcome,
    details: Option<Details>,
    text: (String, &str),
    now: Timestamp,
) -> Option<Change> {
    let (summary, reason) = text;
    let resolution = Resolution {
        details: details.map(Box::new),
        ..build_resolution(open_incident, labels, summary, reason)
    };
    reconcile(Some(open_incident), Condition::Resolved(outcome, resolution), now)
}

fn build_resolution(
    open_incident: &OpenIncident,
    labels: &BTreeMap<String, String>,
    summary: String,
    reason: &str,
) -> Resolution {
    let severity =
        severity_with_cause(open_incident.worst_state(), open_incident.cause.as_deref(), labels);
    Resolution { severity, ..Resolution::for_warning(summary, reason) }
}
