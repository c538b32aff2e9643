//! Computes a monitor's verdict from its regions and its previous verdict.

use super::WatchedMonitor;
use crate::correlation::{
    Evaluation, MonitorRegion, RegionRate, RegionState, RegionView, Thresholds, Verdict,
    evaluate_votes, last_observation, view,
};
use crate::time::Timestamp;
use hyperverge_protocol::monitor::{Kind, MonitorSpec, Quorum};
use hyperverge_protocol::outcome::Reason;

impl WatchedMonitor {
    /// Evaluates the monitor's regions at `now`, given the `previous` verdict.
    pub fn vote(&self, now: Timestamp, before: Verdict) -> Evaluation {
        vote(&self.seats, &self.spec, before, now)
    }

    /// Returns the verdict to use for notifications, which is `unknown` if the result depends on
    /// regions that are still recovering.
    pub fn present_verdict(&self, now: Timestamp) -> Verdict {
        let kept = self.vote(now, Verdict::Down).verdict;
        if kept == self.vote(now, Verdict::Up).verdict { kept } else { Verdict::Unknown }
    }

    /// Returns the latest time at or after which a quorum of regions started a failed check.
    ///
    /// Returns `None` if the verdict is due to a failure rate, because the latest checks may have
    /// passed.
    pub fn failed_at(&self, now: Timestamp) -> Option<Timestamp> {
        let evaluation = self.vote(now, Verdict::Down);
        let rows = self.seats.iter().filter_map(|seat| seat.row.as_ref());
        let mut times: Vec<Timestamp> =
            rows.filter(|row| row.failures > 0).filter_map(|row| row.observed_at).collect();
        times.sort_unstable_by_key(|at| std::cmp::Reverse(*at));
        let at = times.get(evaluation.needed.saturating_sub(1) as usize).copied();
        (!evaluation.is_rate()).then(|| at.unwrap_or(Timestamp::UNIX_EPOCH))
    }

    /// Returns when any region last observed the target to be healthy.
    pub fn seen_healthy_at(&self, now: Timestamp) -> Option<Timestamp> {
        let stale_after_ms = Thresholds::of(&self.spec).stale_after_ms;
        let seats = self.seats.iter();
        let seen = seats.filter_map(|seat| last_observation(seat, stale_after_ms, now));
        seen.filter(|observation| observation.failing_since.is_none())
            .map(|observation| observation.at)
            .max()
    }

    /// Returns when results started to go missing, given that the verdict became unknown at
    /// `since`. This is never before the first check was due.
    pub(super) fn missing_since(&self, since: Timestamp) -> Timestamp {
        let held = self.seats.iter().filter_map(|seat| seat.held.as_ref());
        held.map(|held| held.slots.due(held.first_slot)).fold(since, Timestamp::max)
    }
}

/// Computes the verdict for `regions`.
///
/// A region counts as down until it passes `recover_after` checks. This can extend the `previous`
/// verdict, but never causes a worse verdict.
pub fn vote(
    seats: &[MonitorRegion],
    spec: &MonitorSpec,
    before: Verdict,
    now: Timestamp,
) -> Evaluation {
    let evaluation = count(seats, spec, before, now);
    let is_down =
        |seat: &&MonitorRegion| evaluation.of(RegionState::Down).any(|it| it.region == seat.region);
    let rows = seats.iter().filter(is_down).filter_map(|seat| seat.row.as_ref());
    let failures = rows.filter(|row| row.failures > 0).filter_map(|row| row.observed_at);
    let failed_at = (evaluation.verdict != Verdict::Down).then(|| failures.max()).flatten();

    let is_in_doubt = seats.iter().any(|seat| seat.rate == Some(RegionRate::InDoubt));
    let percent = seats.iter().find_map(|seat| match seat.rate {
        Some(RegionRate::Failing { percent, .. }) => Some(percent),
        _ => None,
    });

    Evaluation {
        percent,
        failed_at,
        slow_at: slow_at(seats, spec, &evaluation),
        is_in_doubt,
        ..evaluation
    }
}

fn slow_at(
    seats: &[MonitorRegion],
    spec: &MonitorSpec,
    evaluation: &Evaluation,
) -> Option<Timestamp> {
    let is_slow = |it: &&RegionView| it.reason == Some(Reason::Latency.as_str());
    let slow = evaluation.of(RegionState::Degraded).filter(is_slow);
    let rows =
        slow.filter_map(|it| seats.iter().find(|seat| seat.region == it.region)?.row.as_ref());
    let newest = rows.filter(|row| (row.successes, row.failures) == (0, 0));
    // Ignore a single slow check after a gap in the data. It decides the region's state on its own,
    // but first checks are often slow.
    let newest = newest.filter(|row| row.observed_at > row.since || spec.policy.fail_after <= 1);
    newest.filter_map(|row| row.observed_at).max().filter(|_| evaluation.verdict == Verdict::Up)
}

fn count(
    seats: &[MonitorRegion],
    spec: &MonitorSpec,
    before: Verdict,
    now: Timestamp,
) -> Evaluation {
    let stale_after_ms = Thresholds::of(spec).stale_after_ms;
    // A heartbeat monitor has a single region, which represents its job.
    let quorum = if spec.kind == Kind::Heartbeat { Quorum::Any } else { spec.policy.quorum };
    let votes = || seats.iter().map(|seat| seat.no_vote.is_none());
    let views = seats.iter().map(|seat| view(seat, stale_after_ms, now));
    let kept = evaluate_votes(views.zip(votes()), quorum);
    if !seats.iter().any(recovers) {
        return kept;
    }

    let present = seats.iter().map(|seat| {
        let view = view(seat, stale_after_ms, now);
        if !recovers(seat) || !matches!(view.state, RegionState::Down | RegionState::Degraded) {
            return view;
        }
        let since = seat.row.as_ref().and_then(|row| row.streak_began);
        RegionView {
            state: RegionState::Up,
            since,
            reason: None,
            message: None,
            failure: None,
            ..view
        }
    });
    let present = evaluate_votes(present.zip(votes()), quorum);

    let makes_more = kept.verdict.gravity() > before.gravity().max(present.verdict.gravity());
    let is_as_grave = present.verdict.gravity() > 0 && present.verdict == kept.verdict;
    match makes_more || is_as_grave {
        true => present,
        false => {
            Evaluation { is_prolonged: kept.verdict.gravity() > present.verdict.gravity(), ..kept }
        }
    }
}

/// Returns `true` if the region's latest checks passed, but not yet enough of them to be up.
pub(super) fn recovers(seat: &MonitorRegion) -> bool {
    !matches!(seat.rate, Some(RegionRate::Failing { .. }))
        && seat.row.as_ref().is_some_and(|row| row.successes > 0 && row.state != RegionState::Up)
}
