//! Goes through the states of all regions, and finds the verdicts and outages.

use super::region::Transition;
use super::{Outage, Record, Window, change_at, verdict_at, within};
use crate::correlation::{
    DISTRUSTED, Evaluation, RegionState, RegionView, Thresholds, Verdict, evaluate_votes,
};
use crate::history::{History, PastRegion};
use crate::uptime::VerdictChange;
use hyperverge_protocol::monitor::{Kind, MonitorSpec};
use std::collections::{BTreeMap, BTreeSet};
use uuid::Uuid;

type States = BTreeMap<Uuid, Vec<Transition>>;

pub(super) fn sweep(
    history: &History,
    states: &States,
    stored: &[VerdictChange],
    window: &Window,
) -> Record {
    let mut moments: BTreeSet<i64> = history.turns().into_iter().collect();
    moments.extend(states.values().flatten().map(|transition| transition.at));
    moments.extend(stored.iter().map(|(since, _)| *since).chain([window.read.start]));
    let (mut changes, mut outages) = (Vec::new(), Vec::new());
    for at in moments.range(window.read.clone()).copied() {
        let revision = history.in_force(at).filter(|revision| revision.spec.enabled);
        let spec = revision.map(|revision| &revision.spec);
        let checked = spec.filter(|spec| spec.kind != Kind::Heartbeat);
        let evaluation = checked.map(|spec| evaluation(history, states, spec, at));
        let written = verdict_at(stored, at);
        let verdict = match (&evaluation, spec) {
            (Some(seen), Some(spec)) if differ(spec, seen, written) => written,
            (Some(seen), _) => Some(seen.verdict),
            (None, job) => job.and(written),
        };
        changes.push((at, verdict));
        if at < window.range.end {
            follow_outage(&mut outages, evaluation, states, at);
        }
    }
    changes.dedup_by_key(|(_, verdict)| *verdict);
    skip_first_wait(&mut changes, history, window);
    let start = window.range.start;
    outages.retain(|outage| outage.ended_at.is_none_or(|at| at > start));
    if let (Some(first), Some((since, Some(Verdict::Down)))) =
        (outages.first_mut().filter(|first| first.started_at <= start), change_at(stored, start))
    {
        first.started_at = first.started_at.min(since);
    }
    Record { changes: within(&changes, &window.range), outages }
}

/// Whether the regions were healthy, but did not agree.
fn differ(spec: &MonitorSpec, seen: &Evaluation, written: Option<Verdict>) -> bool {
    !spec.agree.is_empty() && seen.verdict == Verdict::Up && written == Some(Verdict::Degraded)
}

fn evaluation(history: &History, states: &States, spec: &MonitorSpec, at: i64) -> Evaluation {
    let view = |region: PastRegion<'_>| {
        let transition = past(states, region.id, at).last();
        let mut view = RegionView {
            region: region.name,
            region_id: region.id,
            state: transition.map_or(RegionState::Unknown, |one| one.state),
            since: transition.map(|one| one.at),
            reason: transition.and_then(|one| one.reason.clone()),
            message: transition.and_then(|one| one.message.clone()),
        };
        if region.id.is_some_and(|id| history.is_region_distrusted(id, at)) {
            let reason = Some(DISTRUSTED.to_owned());
            view = RegionView { state: RegionState::Unknown, reason, message: None, ..view };
        }
        (view, region.no_vote.is_none())
    };
    evaluate_votes(history.regions_at(spec, at).into_iter().map(view), spec.policy.quorum)
}

/// The transitions of a region up to `at`.
fn past(states: &States, region_id: Option<Uuid>, at: i64) -> &[Transition] {
    let all = region_id.and_then(|id| states.get(&id)).map_or(&[][..], Vec::as_slice);
    &all[..all.partition_point(|transition| transition.at <= at)]
}

fn follow_outage(outages: &mut Vec<Outage>, seen: Option<Evaluation>, states: &States, at: i64) {
    let open = outages.last_mut().filter(|outage| outage.ended_at.is_none());
    match (open, seen) {
        (None, Some(worst)) if worst.verdict == Verdict::Down => {
            outages.push(Outage { started_at: at, ended_at: None, worst });
        }
        (Some(outage), Some(seen)) if seen.verdict == Verdict::Down => {
            outage.worst = std::cmp::max_by_key(seen, outage.worst.clone(), |one| one.down);
        }
        (Some(outage), seen) if !seen.as_ref().is_some_and(|it| may_be_down(it, states, at)) => {
            outage.ended_at = Some(at);
        }
        _ => {}
    }
}

/// Whether a quorum of regions was down when each last had data.
fn may_be_down(seen: &Evaluation, states: &States, at: i64) -> bool {
    let was_down = |region: &&RegionView| {
        let mut known = past(states, region.region_id, at).iter().map(|one| one.state);
        known.rfind(|state| *state != RegionState::Unknown) == Some(RegionState::Down)
    };
    seen.verdict == Verdict::Unknown
        && seen.regions.iter().filter(was_down).count() >= seen.needed as usize
}

/// The wait for the first checks of a new or resumed monitor is not unknown time, unless it is
/// longer than `stale_after`.
fn skip_first_wait(changes: &mut [VerdictChange], history: &History, window: &Window) {
    for place in 0..changes.len() {
        let (at, verdict) = changes[place];
        let enabled = |at| history.in_force(at).filter(|revision| revision.spec.enabled);
        let Some(begun) = enabled(at).filter(|_| enabled(at - 1).is_none()) else { continue };
        let until = changes.get(place + 1).map_or(window.complete_through, |(next, _)| *next);
        let is_short = until - at <= Thresholds::of(&begun.spec).stale_after_ms;
        if verdict == Some(Verdict::Unknown) && is_short {
            changes[place].1 = None;
        }
    }
}
