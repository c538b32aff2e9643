//! Checks that each verdict agrees with the received results at all times, and never gets stuck.

use super::observed::{MaxVoteAge, Observations};
use super::silence::MissingDataChecker;
use super::timeliness::{MAX_TRANSACTIONS, TimelinessChecker, slow_detection_limit};
use super::{CheckContext, lacks_comparable_checks, min_voters_and_quorum, rates};
use crate::scenario::FaultKind;
use crate::world::topology::{MonitorIndex, Topology};
use crate::world::truth::FailureLevel;
use hyperverge_control_core::correlation::Verdict;

/// Maximum time that a monitor's status may lag behind its results, in milliseconds, excluding
/// transaction time. The lag arises because a region that has uploaded its backlog must wait for a
/// periodic evaluation.
const MAX_LAG_MS: i64 = 10_000;
/// Tolerance around the time at which a result becomes stale, in milliseconds. Within this margin,
/// the control plane may either count or ignore the result.
const STALENESS_MARGIN_MS: i64 = 5_000;

/// The time at which each kind of verdict mismatch started.
#[derive(Debug, Default, Clone, Copy)]
struct MismatchTimers {
    missed_quorum: Option<i64>,
    false_outage: Option<i64>,
    undetected_outage: Option<i64>,
}

/// Compares stored verdicts with the received results and the ground truth.
#[derive(Debug)]
pub(super) struct VerdictChecker {
    timers: Vec<MismatchTimers>,
    /// Number of verdicts compared so far.
    pub(super) comparison_count: u64,
}

impl VerdictChecker {
    pub(super) fn new(topology: &Topology) -> Self {
        Self {
            timers: vec![MismatchTimers::default(); topology.monitors.len()],
            comparison_count: 0,
        }
    }

    /// Checks every monitor's verdict. Stale verdicts are tolerated while the control plane is
    /// unavailable.
    pub(super) fn tick(
        &mut self,
        ctx: &CheckContext<'_>,
        (observations, missing_data, timeliness): (
            &Observations,
            &mut MissingDataChecker,
            &TimelinessChecker,
        ),
        control_plane_down: bool,
    ) -> Vec<String> {
        let mut violations = Vec::new();
        for monitor in 0..self.timers.len() {
            let Some(state) = ctx.control.db.monitor_states.get(&monitor) else { continue };
            let config = &ctx.topology.monitors[monitor];
            if !config.spec.enabled && state.verdict != Verdict::Unknown {
                violations.push(format!("{} is {} and paused", config.name(), state.verdict));
            }
            if !config.spec.enabled || lacks_comparable_checks(ctx, monitor) {
                self.timers[monitor] = MismatchTimers::default();
                missing_data.reset_timer(monitor);
                continue;
            }

            self.comparison_count += 1;
            violations.extend(rates::check_failure_rate(ctx, timeliness, monitor));
            if rates::has_failure_rate(ctx, monitor) {
                self.timers[monitor] = MismatchTimers::default();
            }
            violations.extend(self.check_against_votes(
                ctx,
                observations,
                monitor,
                state.verdict,
                control_plane_down,
            ));
            violations.extend(self.check_against_truth(ctx, timeliness, monitor, state.verdict));
            if state.verdict == Verdict::Up && !control_plane_down {
                violations.extend(missing_data.check_still_up(ctx, monitor));
            } else {
                missing_data.reset_timer(monitor);
            }
        }
        violations
    }

    fn check_against_votes(
        &mut self,
        ctx: &CheckContext<'_>,
        observations: &Observations,
        monitor: MonitorIndex,
        verdict: Verdict,
        control_plane_down: bool,
    ) -> Option<String> {
        let quorum = ctx.topology.monitors[monitor].quorum;
        let name = ctx.topology.monitors[monitor].name();
        let lag = MAX_LAG_MS + MAX_TRANSACTIONS * ctx.topology.max_transaction_ms;
        let timers = &mut self.timers[monitor];
        let is_current = |region: &usize| observations.is_vote_current(ctx, monitor, *region);
        let votes = || {
            let max_age = MaxVoteAge::PolicyWithMargin(-STALENESS_MARGIN_MS);
            let mut regions = observations.current_down_votes(ctx, monitor, max_age);
            regions.retain(is_current);
            regions
        };
        let missed_quorum =
            verdict != Verdict::Down && observations.proves_outage(ctx, monitor, &votes());
        let is_false_outage = verdict == Verdict::Down
            && !control_plane_down
            && observations.down_votes(ctx, monitor, MaxVoteAge::PolicyWithMargin(0)).len()
                < min_voters_and_quorum(ctx, monitor).1;

        poll_timer(&mut timers.missed_quorum, missed_quorum, ctx.now, lag)
            .map(|()| {
                let rows = ctx.control.db.region_states.range((monitor, 0)..(monitor + 1, 0));
                let rows: Vec<_> = rows.collect();
                format!("{name} is {verdict} though {quorum} regions say that it is down: {rows:?}")
            })
            .or_else(|| {
                poll_timer(&mut timers.false_outage, is_false_outage, ctx.now, lag)
                    .map(|()| format!("{name} stays down without the {quorum} votes it needs"))
            })
    }

    /// Returns a violation if a real outage is still not reported as down after the detection
    /// deadline. An outage means that the target fails in the required number of regions.
    fn check_against_truth(
        &mut self,
        ctx: &CheckContext<'_>,
        timeliness: &TimelinessChecker,
        monitor: MonitorIndex,
        verdict: Verdict,
    ) -> Option<String> {
        let config = &ctx.topology.monitors[monitor];
        let hard_faults = ctx.truth.active_monitor_faults(monitor, ctx.now).filter(|effect| {
            effect.failure == FailureLevel::Down
                && effect.failure_rate >= 1.0
                && effect.kind != FaultKind::Flap
        });
        let hard_faults: Vec<_> = hard_faults.collect();

        // Ignore agents that are marked as faulty, because their results are temporarily excluded.
        let can_vote = |region: &usize| {
            let assignment = ctx.control.db.assignments.get(&(monitor, *region));
            assignment.is_some_and(|row| ctx.control.db.distrusted.get(&row.agent).is_none())
        };
        let is_affected = |region: &&usize| {
            can_vote(region) && hard_faults.iter().any(|fault| fault.regions.contains(region))
        };
        let count = config.regions.iter().filter(is_affected).count();

        let is_ambiguous =
            hard_faults.iter().any(|effect| timeliness.is_ambiguous(ctx, effect, monitor));
        let is_undetected = count >= config.quorum && verdict != Verdict::Down && !is_ambiguous;
        let since = &mut self.timers[monitor].undetected_outage;
        let started_at = since.unwrap_or(ctx.now);
        let is_undetected =
            is_undetected && !timeliness.overlaps_infrastructure_fault(started_at, ctx.now);
        poll_timer(since, is_undetected, ctx.now, slow_detection_limit(config)).map(|()| {
            format!(
                "{} hurts in {count} regions since {started_at} ms and is {verdict}",
                config.name()
            )
        })
    }
}

/// Tracks in `since` how long `condition` has been true. Returns `Some` only in the second in which
/// that duration reaches `timeout_ms`.
pub(super) fn poll_timer(
    since: &mut Option<i64>,
    condition: bool,
    now: i64,
    timeout_ms: i64,
) -> Option<()> {
    if !condition {
        *since = None;
        return None;
    }
    let started_at = *since.get_or_insert(now);
    (timeout_ms..timeout_ms + 1_000).contains(&(now - started_at)).then_some(())
}
