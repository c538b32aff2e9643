//! Computes a monitor's verdict from its regions and its previous verdict.

use super::MonitorWithRegions;
use crate::correlation::{
    Evaluation, MonitorRegion, RegionFailureRate, RegionState, RegionView, Thresholds, Verdict,
    evaluate_votes, last_observation, view,
};
use crate::time::Timestamp;
use hyperverge_protocol::monitor::{Kind, MonitorSpec, Quorum};
use hyperverge_protocol::outcome::Reason;

impl MonitorWithRegions {
    /// Evaluates the monitor's regions at `now`, taking `previous_verdict` into account.
    pub fn compute_verdict(&self, now: Timestamp, previous_verdict: Verdict) -> Evaluation {
        compute_verdict(&self.regions, &self.spec, previous_verdict, now)
    }

    /// Returns the verdict to use for notifications, which is `unknown` if the result depends on
    /// regions that are still recovering.
    pub fn current_verdict(&self, now: Timestamp) -> Verdict {
        let verdict = self.compute_verdict(now, Verdict::Down).verdict;
        if verdict == self.compute_verdict(now, Verdict::Up).verdict {
            verdict
        } else {
            Verdict::Unknown
        }
    }

    /// Returns when checks last confirmed the outage. At or after this time, enough regions to
    /// reach the quorum each started a check that failed.
    ///
    /// Returns `None` if the monitor is failing intermittently, because its latest checks may have
    /// passed.
    pub fn quorum_failed_at(&self, now: Timestamp) -> Option<Timestamp> {
        let evaluation = self.compute_verdict(now, Verdict::Down);
        let rows = self.regions.iter().filter_map(|region| region.row.as_ref());
        let mut times: Vec<Timestamp> =
            rows.filter(|row| row.failures > 0).filter_map(|row| row.observed_at).collect();
        times.sort_unstable_by_key(|at| std::cmp::Reverse(*at));
        let at = times.get(evaluation.quorum.saturating_sub(1) as usize).copied();
        (!evaluation.is_failure_rate()).then(|| at.unwrap_or(Timestamp::UNIX_EPOCH))
    }

    /// Returns when any region last observed the target to be healthy.
    pub fn last_healthy_at(&self, now: Timestamp) -> Option<Timestamp> {
        let stale_after = Thresholds::from_spec(&self.spec).stale_after;
        let regions = self.regions.iter();
        let observations = regions.filter_map(|region| last_observation(region, stale_after, now));
        observations
            .filter(|observation| observation.failing_since.is_none())
            .map(|observation| observation.at)
            .max()
    }

    /// Returns when results started to go missing, given that the verdict became unknown at
    /// `since`. This is never before the first check was due.
    pub(super) fn results_missing_since(&self, since: Timestamp) -> Timestamp {
        let assignments = self.regions.iter().filter_map(|region| region.assignment.as_ref());
        assignments
            .map(|assignment| assignment.slots.due_at(assignment.first_slot))
            .fold(since, Timestamp::max)
    }
}

/// Computes the monitor's overall state from `regions`.
///
/// A recovering region counts as down until it passes `recover_after` checks. Such a region can
/// keep the monitor in `previous_verdict`, but can't make its state worse.
pub fn compute_verdict(
    regions: &[MonitorRegion],
    spec: &MonitorSpec,
    previous_verdict: Verdict,
    now: Timestamp,
) -> Evaluation {
    let evaluation = tally_votes(regions, spec, previous_verdict, now);
    let is_down = |region: &&MonitorRegion| {
        evaluation.regions_in(RegionState::Down).any(|view| view.region == region.region)
    };
    let rows = regions.iter().filter(is_down).filter_map(|region| region.row.as_ref());
    let failures = rows.filter(|row| row.failures > 0).filter_map(|row| row.observed_at);
    let last_failed_at = (evaluation.verdict != Verdict::Down).then(|| failures.max()).flatten();

    let is_recovery_uncertain =
        regions.iter().any(|region| region.failure_rate == Some(RegionFailureRate::Suspected));
    let failure_percent = regions.iter().find_map(|region| match region.failure_rate {
        Some(RegionFailureRate::Failing { percent, .. }) => Some(percent),
        _ => None,
    });

    Evaluation {
        failure_percent,
        last_failed_at,
        last_slow_at: last_slow_at(regions, spec, &evaluation),
        is_recovery_uncertain,
        ..evaluation
    }
}

fn last_slow_at(
    regions: &[MonitorRegion],
    spec: &MonitorSpec,
    evaluation: &Evaluation,
) -> Option<Timestamp> {
    let is_slow = |view: &&RegionView| view.reason == Some(Reason::Latency.as_str());
    let slow_regions = evaluation.regions_in(RegionState::Degraded).filter(is_slow);
    let rows = slow_regions.filter_map(|view| {
        regions.iter().find(|region| region.region == view.region)?.row.as_ref()
    });
    let slow_rows = rows.filter(|row| (row.successes, row.failures) == (0, 0));
    // After a gap in the data, one slow check is enough to mark a region as slow. Ignore those
    // regions, because first checks are often slow.
    let confirmed_slow_rows =
        slow_rows.filter(|row| row.observed_at > row.since || spec.policy.fail_after <= 1);
    confirmed_slow_rows
        .filter_map(|row| row.observed_at)
        .max()
        .filter(|_| evaluation.verdict == Verdict::Up)
}

fn tally_votes(
    regions: &[MonitorRegion],
    spec: &MonitorSpec,
    previous_verdict: Verdict,
    now: Timestamp,
) -> Evaluation {
    let stale_after = Thresholds::from_spec(spec).stale_after;
    // A heartbeat monitor has a single region, which represents its job.
    let quorum = if spec.kind == Kind::Heartbeat { Quorum::Any } else { spec.policy.quorum };
    let voter_flags = || regions.iter().map(|region| region.vote_exclusion.is_none());
    let views = regions.iter().map(|region| view(region, stale_after, now));
    let worst_case = evaluate_votes(views.zip(voter_flags()), quorum);
    if !regions.iter().any(is_region_recovering) {
        return worst_case;
    }

    let optimistic_views = regions.iter().map(|region| {
        let view = view(region, stale_after, now);
        if !is_region_recovering(region)
            || !matches!(view.state, RegionState::Down | RegionState::Degraded)
        {
            return view;
        }
        let since = region.row.as_ref().and_then(|row| row.streak_started_at);
        RegionView {
            state: RegionState::Up,
            since,
            reason: None,
            message: None,
            failure: None,
            ..view
        }
    });
    let best_case = evaluate_votes(optimistic_views.zip(voter_flags()), quorum);

    let would_escalate = worst_case.verdict.severity_rank()
        > previous_verdict.severity_rank().max(best_case.verdict.severity_rank());
    let is_equally_severe =
        best_case.verdict.severity_rank() > 0 && best_case.verdict == worst_case.verdict;
    if would_escalate || is_equally_severe {
        best_case
    } else {
        Evaluation {
            is_recovering: worst_case.verdict.severity_rank() > best_case.verdict.severity_rank(),
            ..worst_case
        }
    }
}

/// Returns `true` if the region's latest checks passed, but not yet enough of them to be up.
pub(super) fn is_region_recovering(region: &MonitorRegion) -> bool {
    !matches!(region.failure_rate, Some(RegionFailureRate::Failing { .. }))
        && region.row.as_ref().is_some_and(|row| row.successes > 0 && row.state != RegionState::Up)
}
