//! Decides when and how a monitor's incident resolves.

use super::life_cycle::failing_regions;
use super::severity::with_cause;
use super::{Change, Closing, Condition, Details, Finding, Input, Open, follow, sentence};
use crate::correlation::{DISTRUSTED, Evaluation, RegionState, RegionView, Verdict};
use crate::recovery::{End, Ending, FailedRegion, Proof};
use crate::time::{TimeDelta, Timestamp};
use std::collections::{BTreeMap, BTreeSet};

/// A result that arrives later than this is assumed to have been queued on its agent.
const LATE_MS: TimeDelta = TimeDelta::from_secs(5);

impl Open {
    /// Returns the regions that failed, and so can prove that the incident has recovered.
    fn failed_regions(&self) -> Vec<FailedRegion> {
        let present = || Finding::stored(self.verdict, self.scope).failed_regions(&self.regions);
        self.details.quorum.as_ref().map_or_else(present, |quorum| quorum.regions.clone())
    }

    /// Returns proof that a region that failed has recovered, if there is any.
    pub fn proof(&self, evaluation: &Evaluation) -> Option<Proof> {
        Proof::of_regions(&self.failed_regions(), &evaluation.regions)
    }

    /// Returns the regions that failed and now have no data, so that their recovery can't be
    /// confirmed.
    pub fn unseen<'a>(&self, evaluation: &'a Evaluation) -> Vec<&'a RegionView> {
        let failing: BTreeSet<&str> = failing_regions(&self.regions).map(|it| it.0).collect();
        evaluation.of(RegionState::Unknown).filter(|now| failing.contains(&*now.region)).collect()
    }
}

/// Returns a condition that closes the incident for a reason other than a successful check, if such
/// a reason applies.
pub(super) fn without_recovery(input: &Input, open: &Open) -> Option<Condition> {
    let Input { name, labels, evaluation, .. } = input;
    let ending = ending(input, open).filter(|_| evaluation.verdict != Verdict::Down)?;
    let (summary, why) = sentence::unrecovered(name, open, ending, evaluation);
    let end = End::Unrecovered(ending);
    let mut closing = closing(open, labels, (summary, why));
    closing.regions = Some(evaluation.regions.clone());
    closing.reasons.push(evaluation.arithmetic());
    Some(Condition::Over(end, closing))
}

fn ending(input: &Input, open: &Open) -> Option<Ending> {
    let evaluation = &input.evaluation;
    let is_known = evaluation.verdict != Verdict::Unknown;
    let rules = open.details.quorum.as_ref().and_then(|it| it.rule).zip(input.rule);
    let is_above_share = rules
        .is_some_and(|(then, now)| now.rate_percent > then.rate_percent.max(open.details.percent));
    if open.is_rate() && (input.is_rate_off || (is_above_share && !evaluation.is_rate())) {
        return Some(Ending::RuleOff);
    }

    let mut failed = open.failed_regions();
    if failed.is_empty() || open.proof(evaluation).is_some() {
        return None;
    }

    failed.retain(|it| it.state != RegionState::Unknown);
    let view = |it: &FailedRegion| evaluation.regions.iter().find(|now| now.region == it.region);
    let is_removed = |it: &FailedRegion| view(it).is_none() || input.revoked.contains(&it.region);
    let is_distrusted = |it| view(it).is_some_and(|now| now.reason.as_deref() == Some(DISTRUSTED));
    let is_below = evaluation.verdict == Verdict::Up || (open.is_outage() && !evaluation.is_rate());
    let is_raised =
        rules.is_some_and(|(then, _)| then.quorum.votes(evaluation.seats) < evaluation.needed);

    if failed.iter().all(is_removed) {
        Some(Ending::Rescoped)
    } else if !open.is_announced() && evaluation.down == 0 && failed.iter().all(is_distrusted) {
        Some(Ending::Distrusted)
    } else {
        (is_known && is_below && is_raised).then_some(Ending::Quorum)
    }
}

/// Returns the condition that resolves an incident after its monitor has recovered.
pub(super) fn recovered(input: &Input, open: &Open, proof: Proof, now: Timestamp) -> Condition {
    let (evaluation, end) = (&input.evaluation, End::Recovered(proof));
    let (remains, unseen) = (sentence::remains(evaluation), open.unseen(evaluation));
    let why = match remains {
        None => "the verdict is up and no region is down",
        Some(_) => "the outage is over, and a warning remains",
    };
    let why = format!("{why}: {}", evaluation.arithmetic());

    let (remains, lasted) =
        (remains.unwrap_or_default(), recovered_at(input, now) - open.started_at);
    let mut details = open.details.clone();
    let lacked_data = Finding::stored(open.verdict, open.scope) == Finding::NoData;
    let summary = if lacked_data && open.widest_down.is_none() {
        sentence::checked_again(&input.name, lasted) + &remains
    } else {
        let words = details.recovery.insert(sentence::recovery_words(open, &unseen, &remains));
        sentence::recovered(&input.name, lasted, words, None)
    };

    let mut closing = closing(open, &input.labels, (summary, &why));
    (closing.regions, closing.details) = (Some(evaluation.regions.clone()), Some(details.into()));
    let lost = unseen.iter().map(|it| format!("{} saw it fail and has no data now", it.region));
    closing.reasons.extend(lost);
    let early = input.wait_ended_by.iter();
    closing.reasons.extend(early.map(|by| format!("{by} ended the wait after flapping")));
    Condition::Over(end, closing)
}

/// Returns when the failure actually ended, for an incident that resolves at `now`.
pub fn recovered_at(input: &Input, now: Timestamp) -> Timestamp {
    let Some(open) = &input.open else { return now };

    // For a flapping incident, the recovery happened at the start of the settling period.
    let settled = input.settle_until.map(|until| until - input.flap.settle_ms);
    let is_seen = open.unseen(&input.evaluation).is_empty();
    let is_local = Finding::stored(open.verdict, open.scope) == Finding::Local && !open.is_outage();
    let last_region = last_recovery(open, &input.evaluation).filter(|_| is_local);
    let recovered = last_region.or(input.evaluation.since);
    let seen = over_before(open, &input.evaluation).or(settled).or(recovered);
    let since = input.recovered_at.or(seen.filter(|_| is_seen));
    since
        .filter(|since| (open.started_at + TimeDelta::MILLISECOND..=now).contains(since))
        .unwrap_or(now)
}

/// Returns the recovery time of a failure below the quorum that ended well before its incident
/// opened.
///
/// This happens when regions deliver their backlogs one after another following downtime, and
/// shouldn't count as flapping.
pub(super) fn over_before(open: &Open, evaluation: &Evaluation) -> Option<Timestamp> {
    let is_quiet = !open.is_alerting() && !open.flaps && open.widest_down.is_none();
    let ended_at = last_recovery(open, evaluation);
    ended_at.filter(|at| is_quiet && *at > open.started_at && open.opened_at - *at > LATE_MS)
}

/// Returns when the last of the failed or slow regions recovered.
fn last_recovery(open: &Open, evaluation: &Evaluation) -> Option<Timestamp> {
    let failing: BTreeSet<&str> = failing_regions(&open.regions).map(|(name, _)| name).collect();
    let recovered = evaluation.of(RegionState::Up).filter(|now| failing.contains(&*now.region));
    recovered.filter_map(|region| region.since).max()
}

/// Closes the incident of the monitor called `name`, because the monitor was deleted, disabled or
/// restored.
pub fn end(
    name: &str,
    labels: &BTreeMap<String, String>,
    open: &Open,
    ending: Ending,
    now: Timestamp,
) -> Option<Change> {
    let (end, words) = (End::Unrecovered(ending), sentence::stopped(name, ending));
    resolve(open, labels, (end, None), words, now)
}

/// Resolves an incident. `text` contains the summary and the reason.
pub(super) fn resolve(
    open: &Open,
    labels: &BTreeMap<String, String>,
    (end, details): (End, Option<Details>),
    words: (String, &str),
    now: Timestamp,
) -> Option<Change> {
    let closing = Closing { details: details.map(Box::new), ..closing(open, labels, words) };
    follow(Some(open), Condition::Over(end, closing), now)
}

fn closing(
    open: &Open,
    labels: &BTreeMap<String, String>,
    (summary, why): (String, &str),
) -> Closing {
    let severity = with_cause(open.worst(), open.cause.as_deref(), labels);
    Closing { severity, ..Closing::new(summary, why) }
}
