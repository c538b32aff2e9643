//! Computes verdicts by sweeping through all regions' state transitions in time order.

use super::failures::FailureFinder;
use super::outages::OutageFinder;
use super::rates::Rates;
use super::region::{States, past};
use super::{Record, Window, change_at, verdict_at, within};
use crate::correlation::{
    DISTRUSTED, Evaluation, RegionState, RegionView, Thresholds, Verdict, evaluate_votes,
};
use crate::history::{History, PastRegion};
use crate::time::{TimeDelta, Timestamp};
use crate::uptime::VerdictChange;
use hyperverge_protocol::monitor::{Kind, MonitorSpec};
use std::collections::BTreeSet;

pub(super) fn sweep(
    history: &History,
    (states, rates): (&States, &Rates),
    stored: &[VerdictChange],
    window: &Window,
) -> Record {
    let mut moments: BTreeSet<Timestamp> = history.turns().into_iter().collect();
    moments.extend(states.values().flatten().map(|transition| transition.at));
    moments.extend(rates.moments());
    moments.extend(stored.iter().map(|(since, _)| *since).chain([window.read.start]));

    let (mut changes, mut finder) = (Vec::new(), OutageFinder::new(states));
    let mut regions = FailureFinder::default();
    for at in moments.range(window.read.clone()).copied() {
        let revision = history.in_force(at).filter(|revision| revision.spec.enabled);
        let spec = revision.map(|revision| &revision.spec);
        let checked = spec.filter(|spec| spec.kind != Kind::Heartbeat);
        let evaluation = checked.map(|spec| evaluation(history, (states, rates), spec, at));
        let written = verdict_at(stored, at);
        let verdict = match (&evaluation, spec) {
            (Some(seen), Some(spec)) if differ(spec, seen, written) => written,
            (Some(seen), _) => Some(seen.verdict),
            (None, job) => job.and(written),
        };
        changes.push((at, verdict));

        if at < window.range.end {
            if let Some(seen) = &evaluation {
                regions.follow(seen, at);
            }
            finder.follow(checked.zip(evaluation), at);
        }
    }

    changes.dedup_by_key(|(_, verdict)| *verdict);
    skip_first_wait(&mut changes, history, window);

    let (start, mut outages) = (window.range.start, finder.outages);
    outages.retain(|outage| outage.ended_at.is_none_or(|at| at > start));
    if let (Some(first), Some((since, Some(Verdict::Down)))) =
        (outages.first_mut().filter(|first| first.started_at <= start), change_at(stored, start))
    {
        first.started_at = first.started_at.min(since);
    }

    let mut failures = regions.failures;
    failures.retain(|failure| failure.ended_at.is_none_or(|at| at > start));
    Record { changes: within(&changes, &window.range), outages, failures }
}

/// Returns `true` if the regions were healthy but their responses violated the monitor's `agree`
/// rule.
fn differ(spec: &MonitorSpec, seen: &Evaluation, written: Option<Verdict>) -> bool {
    !spec.agree.is_empty() && seen.verdict == Verdict::Up && written == Some(Verdict::Degraded)
}

fn evaluation(
    history: &History,
    (states, rates): (&States, &Rates),
    spec: &MonitorSpec,
    at: Timestamp,
) -> Evaluation {
    let view = |region: PastRegion<'_>| {
        let transition = past(states, region.id, at).last();
        let mut view = RegionView {
            region: region.name,
            region_id: region.id,
            state: transition.map_or(RegionState::Unknown, |one| one.state),
            since: transition.map(|one| one.at),
            reason: transition.and_then(|one| one.reason.clone()),
            message: transition.and_then(|one| one.message.clone()),
            failure: transition.and_then(|transition| transition.failure.clone()),
        };
        if region.id.is_some_and(|id| history.is_region_distrusted(id, at)) {
            let reason = Some(DISTRUSTED.to_owned());
            view = RegionView {
                state: RegionState::Unknown,
                reason,
                message: None,
                failure: None,
                ..view
            };
        }
        (rates.apply(view, at), region.no_vote.is_none())
    };
    evaluate_votes(history.regions_at(spec, at).into_iter().map(view), spec.policy.quorum)
}

/// Clears the `Unknown` verdict while a new or resumed monitor waits for its first checks, unless
/// the wait exceeds `stale_after`.
fn skip_first_wait(changes: &mut [VerdictChange], history: &History, window: &Window) {
    for place in 0..changes.len() {
        let (at, verdict) = changes[place];
        let enabled = |at| history.in_force(at).filter(|revision| revision.spec.enabled);
        let Some(begun) = enabled(at).filter(|_| enabled(at - TimeDelta::MILLISECOND).is_none())
        else {
            continue;
        };
        let until = changes.get(place + 1).map_or(window.complete_through, |(next, _)| *next);
        let is_short = until - at <= Thresholds::of(&begun.spec).stale_after_ms;
        if verdict == Some(Verdict::Unknown) && is_short {
            changes[place].1 = None;
        }
    }
}
