//! Independently recomputes each region's state, and whether enough regions are failing for each
//! monitor to be down. Uses the results that reached the control plane.

use super::related::count_unrelated;
use super::trust::TrustChecker;
use super::{CheckContext, min_voters_and_quorum};
use crate::control::note::StoredResult;
use crate::world::topology::{AgentIndex, MonitorIndex, RegionIndex, Topology};
use hyperverge_control_core::time::TimeDelta;
use hyperverge_protocol::outcome::Outcome;

/// Maximum age at which an arriving result still affects the live state, in milliseconds. Older
/// results only affect history.
const MAX_LIVE_AGE_MS: i64 = 600_000;
/// Tolerance added to the maximum age of a region's result, in milliseconds. It allows for the time
/// that has passed since the control plane evaluated the result.
const SLACK_MS: i64 = 10_000;
/// Maximum error in an agent's estimate of control plane time, in milliseconds.
const MAX_CLOCK_ERROR_MS: i64 = 500;
/// A timestamp more than this many milliseconds in the future must predate a backward clock step.
const MAX_FUTURE_SKEW_MS: i64 = 10_000;
/// Maximum delay between a failure and the confirmation check that it triggers, in milliseconds.
const MAX_CONFIRMATION_DELAY_MS: i64 = 2_000;
/// Maximum age of a result that still reflects the target's current state, in milliseconds.
const RECENT_WINDOW_MS: i64 = 15_000;
/// Checks that start within this many milliseconds of each other count as simultaneous.
const SIMULTANEOUS_MS: i64 = 5_000;
/// Maximum time that a verdict waits for proof that regions fail together, in milliseconds.
const MAX_OVERLAP_WAIT_MS: i64 = 60_000;

/// The state of one monitor in one region, derived from the results that arrived in time.
#[derive(Debug, Clone, Copy, Default)]
struct RegionState {
    /// Number of consecutive failures.
    failures: u32,
    /// Number of consecutive successes.
    successes: u32,
    /// Number of consecutive results that say nothing about the target.
    inconclusive: u32,
    is_down: bool,
    /// Control plane time of the latest conclusive result, which was reported by `agent`.
    last_conclusive_at: Option<i64>,
    agent: AgentIndex,
    /// Schedule index of the latest scheduled check that was processed. Results with an earlier
    /// index are ignored.
    slot: Option<i64>,
    /// When the current run of consecutive failures or successes started.
    streak_started_at: Option<i64>,
    /// Time of the latest result of any kind.
    last_result_at: Option<i64>,
    /// Time of the latest result that was not a target failure.
    last_non_failure_at: Option<i64>,
    /// Whether the target was really failing during at least one of the current consecutive
    /// failures.
    has_real_failure: bool,
}

impl RegionState {
    fn is_fresh(&self, stale_after: i64, now: i64) -> bool {
        self.last_conclusive_at.is_some_and(|latest| now - latest <= stale_after)
    }

    /// Returns `true` if this region's results can confirm or contradict the failures seen by
    /// `suspect`.
    ///
    /// A failing region always qualifies. Any other region must meet both conditions:
    ///
    /// - It has run a check since the suspect's first failure.
    /// - It was healthy by the time of the suspect's last failure.
    fn is_comparable_with(&self, suspect: &Self) -> bool {
        let checked_since = self.last_conclusive_at >= suspect.streak_started_at;
        let was_healthy = self.streak_started_at.zip(suspect.last_conclusive_at).is_some_and(
            |(healthy_since, failed_at)| healthy_since <= failed_at + MAX_CONFIRMATION_DELAY_MS,
        );
        self.failures > 0 || (checked_since && was_healthy)
    }

    /// Records a check that arrived out of order. It overlaps a later check that was already
    /// processed, which started at `latest_started_at`.
    ///
    /// A failure extends the run of consecutive failures, unless a later check didn't fail. Any
    /// other result interrupts the run.
    fn record_out_of_order(
        &mut self,
        ctx: &CheckContext<'_>,
        result: &StoredResult,
        is_failure: bool,
        latest_started_at: i64,
    ) {
        if self
            .last_non_failure_at
            .is_some_and(|non_failure_at| result.started_at <= non_failure_at)
        {
            return;
        }
        if is_failure {
            self.record_failure(ctx, result);
            return;
        }
        self.last_non_failure_at = Some(result.started_at);
        if self.failures > 0
            && self.streak_started_at.is_some_and(|since| since < result.started_at)
        {
            (self.failures, self.streak_started_at) = (1, Some(latest_started_at));
        }
    }

    /// Counts another consecutive failure, and marks the region as down once the threshold is
    /// reached.
    fn record_failure(&mut self, ctx: &CheckContext<'_>, result: &StoredResult) {
        (self.successes, self.inconclusive) = (0, 0);
        if self.failures == 0 {
            self.streak_started_at = Some(result.started_at);
        }
        self.failures += 1;
        self.is_down |=
            self.failures >= ctx.topology.monitors[result.monitor].thresholds.fail_after;

        let to_virtual_time = |time: i64| time - ctx.control.clock(0);
        let from = to_virtual_time(result.started_at);
        let until = to_virtual_time(result.ended_at);
        let monitor = result.monitor;
        let region = result.region;
        self.has_real_failure |= ctx.truth.fails_within(
            monitor,
            region,
            from - MAX_CLOCK_ERROR_MS,
            until + MAX_CLOCK_ERROR_MS,
        );
    }
}

/// How old a region's latest result may be and still count when deciding whether the monitor is
/// down.
#[derive(Debug, Clone, Copy)]
pub(super) enum MaxVoteAge {
    Any,
    /// The policy's staleness limit plus this many milliseconds, which may be negative.
    PolicyWithMargin(i64),
}

/// Tracks each region's view of each monitor.
#[derive(Debug)]
pub(super) struct Observations {
    /// Indexed by monitor and then by region.
    states: Vec<Vec<RegionState>>,
    /// The last simulated time at which each monitor was failing in enough regions to be down.
    last_quorum_times: Vec<Option<i64>>,
}

impl Observations {
    pub(super) fn new(topology: &Topology) -> Self {
        Self {
            states: vec![
                vec![RegionState::default(); topology.regions.len()];
                topology.monitors.len()
            ],
            last_quorum_times: vec![None; topology.monitors.len()],
        }
    }

    /// Resets a monitor's state after its check has changed.
    pub(super) fn reset_monitor(&mut self, monitor: MonitorIndex) {
        self.states[monitor].fill(RegionState::default());
    }

    /// Records a result that has reached the control plane.
    pub(super) fn record_result(&mut self, ctx: &CheckContext<'_>, result: &StoredResult) {
        if result.revision < ctx.topology.monitors[result.monitor].check_revision {
            return;
        }
        self.update_region_state(ctx, result);
        if self.states[result.monitor][result.region].is_down {
            self.update_quorum_time(ctx, result.monitor);
        }
    }

    fn update_quorum_time(&mut self, ctx: &CheckContext<'_>, monitor: MonitorIndex) {
        let votes = self.down_votes(ctx, monitor, MaxVoteAge::PolicyWithMargin(0)).len();
        if votes >= min_voters_and_quorum(ctx, monitor).1 {
            self.last_quorum_times[monitor] = Some(ctx.now);
        }
    }

    fn update_region_state(&mut self, ctx: &CheckContext<'_>, result: &StoredResult) {
        let state = &mut self.states[result.monitor][result.region];
        let clock = ctx.control.clock(ctx.now);
        if !result.has_timestamp || clock - result.started_at > MAX_LIVE_AGE_MS {
            return;
        }

        let is_failure = result.outcome == Outcome::Fail && result.reason != "agent_fault";
        // Discard state from before a backward clock step, because it can't be ordered against new
        // results.
        if state.last_result_at.is_some_and(|latest| latest - clock > MAX_FUTURE_SKEW_MS) {
            *state = RegionState::default();
        }
        if result.confirmation.is_none() {
            if state.slot.is_some_and(|slot| result.slot <= slot) {
                return;
            }
            state.slot = Some(result.slot);
        }

        let policy = &ctx.topology.monitors[result.monitor].thresholds;
        if let Some(latest) = state.last_result_at.filter(|latest| result.started_at <= *latest) {
            if latest - result.started_at <= policy.stale_after.as_millis() {
                state.record_out_of_order(ctx, result, is_failure, latest);
            }
            return;
        }

        let previous_at = state.last_result_at.replace(result.started_at);
        let gap = state.last_conclusive_at.map_or(0, |latest| result.started_at - latest);
        if gap > policy.stale_after.as_millis() {
            let last_result_at = state.last_result_at;
            let slot = state.slot;
            *state = RegionState {
                slot,
                last_result_at,
                last_non_failure_at: previous_at,
                ..RegionState::default()
            };
        }
        if !is_failure {
            state.last_non_failure_at = Some(result.started_at);
        }

        match result.outcome {
            Outcome::Ok | Outcome::Degraded => {
                (state.failures, state.inconclusive) = (0, 0);
                // Restart the healthy period when the agent changes, because the new agent's
                // success says nothing about the previous agent's results.
                if state.successes == 0 || state.agent != result.agent {
                    state.streak_started_at = Some(result.started_at);
                }
                state.successes += 1;
                state.is_down &= state.successes < policy.recover_after;
                state.has_real_failure &= state.is_down;
            }
            Outcome::Fail if is_failure => state.record_failure(ctx, result),
            Outcome::Fail | Outcome::Policy | Outcome::Unsupported => {
                (state.failures, state.successes) = (0, 0);
                state.inconclusive += 1;
                state.is_down &= state.inconclusive < policy.fail_after;
                return;
            }
        }
        (state.last_conclusive_at, state.agent) = (Some(result.started_at), result.agent);
    }

    /// Discards an agent's earlier failures once it is no longer considered faulty, including those
    /// of checks that are still running.
    pub(super) fn on_trust_regained(&mut self, ctx: &CheckContext<'_>, agent: AgentIndex) {
        let region = ctx.topology.agents[agent].region;
        // Trust starts with the transaction that decides it, rather than when that commits.
        let periods = ctx.control.db.distrust_periods.iter();
        let trusted_at = periods
            .filter_map(|((other, _), until)| until.filter(|_| *other == agent))
            .max()
            .map(|at| at.as_millis());
        for monitor in 0..self.states.len() {
            let state = &mut self.states[monitor][region];
            let assignment = ctx.control.db.assignments.get(&(monitor, region));
            if assignment.is_some_and(|row| row.agent == agent)
                && (state.is_down || state.failures > 0)
            {
                let slot = state.slot;
                let last_result_at = state.last_result_at.max(trusted_at);
                *state = RegionState {
                    slot,
                    last_result_at,
                    last_non_failure_at: last_result_at,
                    ..RegionState::default()
                };
            }
        }
    }

    /// Returns the regions that still see the monitor as down. A region is excluded if its latest
    /// check succeeded or its agent is faulty.
    pub(super) fn current_down_votes(
        &self,
        ctx: &CheckContext<'_>,
        monitor: MonitorIndex,
        age: MaxVoteAge,
    ) -> Vec<RegionIndex> {
        let is_failing = |region: &RegionIndex| self.states[monitor][*region].successes == 0;
        self.down_votes(ctx, monitor, age).into_iter().filter(is_failing).collect()
    }

    /// Returns the regions that see the monitor as down, excluding those whose agent is marked as
    /// faulty.
    pub(super) fn down_votes(
        &self,
        ctx: &CheckContext<'_>,
        monitor: MonitorIndex,
        age: MaxVoteAge,
    ) -> Vec<RegionIndex> {
        let config = &ctx.topology.monitors[monitor];
        let clock = ctx.control.clock(ctx.now);
        let votes_down = |region: &&RegionIndex| {
            let state = &self.states[monitor][**region];
            let fresh = match age {
                MaxVoteAge::Any => state.last_conclusive_at.is_some(),
                MaxVoteAge::PolicyWithMargin(slack) => {
                    state.is_fresh(config.thresholds.stale_after.as_millis() + slack, clock)
                }
            };
            state.is_down && fresh && !is_distrusted(ctx, monitor, **region)
        };
        config.regions.iter().filter(votes_down).copied().collect()
    }

    /// Returns `true` if the failing `regions` require a `down` verdict.
    ///
    /// They may have failed in turn, so a quorum of them must have been seen failing at the same
    /// time, unless the wait for their next checks is over.
    pub(super) fn proves_outage(
        &self,
        ctx: &CheckContext<'_>,
        monitor: MonitorIndex,
        regions: &[RegionIndex],
    ) -> bool {
        let config = &ctx.topology.monitors[monitor];
        let states = || regions.iter().map(|region| &self.states[monitor][*region]);
        let mut starts: Vec<i64> = states().filter_map(|state| state.streak_started_at).collect();
        starts.sort_unstable();
        let Some(&quorum_at) = starts.get(config.quorum.saturating_sub(1)) else { return false };

        let overlapping =
            states().filter(|state| state.last_conclusive_at >= Some(quorum_at - SIMULTANEOUS_MS));
        config.thresholds.fail_after <= 1
            || overlapping.count() >= config.quorum
            || ctx.control.clock(ctx.now) - quorum_at >= config.interval.min(MAX_OVERLAP_WAIT_MS)
    }

    /// Returns `true` if the region's state comes from the currently assigned agent, and that agent
    /// has no backlog.
    pub(super) fn is_vote_current(
        &self,
        ctx: &CheckContext<'_>,
        monitor: MonitorIndex,
        region: usize,
    ) -> bool {
        let state = &self.states[monitor][region];
        let db = &ctx.control.db;
        let stale_after = ctx.topology.monitors[monitor].thresholds.stale_after;
        let clock = ctx.control.clock(ctx.now);
        db.assignments.get(&(monitor, region)).is_some_and(|assignment| {
            let watermark = db.complete_through.get(&assignment.agent).copied();
            let first_due_at = assignment.slots.due_at(assignment.first_slot);
            assignment.agent == state.agent
                && watermark.is_some_and(|reported_until| {
                    reported_until >= first_due_at
                        && clock - reported_until.as_millis()
                            <= stale_after.as_millis() - SLACK_MS / 2
                })
        })
    }

    /// Returns the last simulated time at which the monitor was failing in enough regions to be
    /// down.
    pub(super) fn last_quorum_at(&self, monitor: MonitorIndex) -> Option<i64> {
        self.last_quorum_times[monitor]
    }

    /// Explains why too few regions count as failing for the monitor to be down. Returns `None` if
    /// there are enough.
    pub(super) fn explain_missing_quorum(
        &self,
        ctx: &CheckContext<'_>,
        monitor: MonitorIndex,
        ignore_age: bool,
        trust: &TrustChecker,
    ) -> Option<String> {
        let age = if ignore_age { MaxVoteAge::Any } else { MaxVoteAge::PolicyWithMargin(SLACK_MS) };
        let (_, quorum) = min_voters_and_quorum(ctx, monitor);
        let down_regions = self.down_votes(ctx, monitor, age);
        let vote_count = down_regions.len();
        if vote_count < quorum {
            return Some(format!("with {vote_count} fresh votes of the {quorum} it needs"));
        }

        let states = || down_regions.iter().map(|region| &self.states[monitor][*region]);
        let real_failures = states().filter(|state| state.has_real_failure).count();
        let undetected_faulty_agents = states()
            .filter(|state| {
                !state.has_real_failure && !trust.should_be_distrusted(ctx, state.agent)
            })
            .count();
        if real_failures == 0 && quorum > 1 {
            return Some(format!(
                "though it hurt nowhere: {vote_count} regions fail by themselves"
            ));
        }
        (real_failures + undetected_faulty_agents < quorum).then(|| {
            format!("though it hurt in {real_failures} of {vote_count} regions, and the rest was known to fail by itself")
        })
    }

    /// Counts the unrelated targets that fail for `agent` but are healthy in other regions.
    ///
    /// The count is only returned if it covers most of the agent's targets and other regions see
    /// few failures. Otherwise, returns 0.
    ///
    /// Monitors that fail in enough regions to be down are excluded, whatever the cause. For
    /// example, if two regions are enough, a region with a faulty agent can't be told apart from a
    /// region with a real failure.
    pub(super) fn count_isolated_failures(
        &self,
        ctx: &CheckContext<'_>,
        agent: AgentIndex,
    ) -> usize {
        let clock = ctx.control.clock(ctx.now);
        let region = ctx.topology.agents[agent].region;
        let mut compared_count = 0;
        let mut isolated_failures = Vec::new();
        let mut peer_checks = 0;
        let mut peer_failures = 0;
        for (monitor, states) in self.states.iter().enumerate() {
            let config = &ctx.topology.monitors[monitor];
            let max_age = config.thresholds.stale_after - TimeDelta::from_millis(SLACK_MS / 2);
            let peers: Vec<&RegionState> = config
                .regions
                .iter()
                .filter(|other| **other != region && !is_distrusted(ctx, monitor, **other))
                .map(|other| &states[*other])
                .filter(|state| state.is_fresh(max_age.as_millis(), clock))
                .collect();
            let recent_peers = peers.iter().filter(|state| state.is_fresh(RECENT_WINDOW_MS, clock));
            peer_checks += recent_peers.clone().count();
            peer_failures += recent_peers.filter(|state| state.failures > 0).count();

            let agent_state = &states[region];
            let is_failing = |state: &RegionState| {
                state.failures > 0 && state.is_fresh(max_age.as_millis(), clock)
            };
            let failing_regions =
                config.regions.iter().filter(|index| is_failing(&states[**index])).count();
            let assignment = ctx.control.db.assignments.get(&(monitor, region));
            let is_assigned =
                assignment.is_some_and(|row| row.agent == agent) && agent_state.agent == agent;
            if !is_assigned || !config.regions.contains(&region) || peers.is_empty() {
                continue;
            }

            compared_count += 1;
            let comparable_peers: Vec<_> =
                peers.iter().filter(|other| other.is_comparable_with(agent_state)).collect();
            let failing_peer_count =
                comparable_peers.iter().filter(|state| state.failures > 0).count();
            // A peer that only became healthy after the agent's last check may have seen a recovery.
            let undecided_peer_count = peers
                .iter()
                .filter(|other| other.last_conclusive_at >= agent_state.streak_started_at)
                .filter(|other| !other.is_comparable_with(agent_state))
                .count();
            let is_quorum = config.quorum > 1 && failing_regions >= config.quorum;
            if is_failing(agent_state)
                && comparable_peers.len() > 2 * failing_peer_count + undecided_peer_count
                && !is_quorum
            {
                isolated_failures.push(monitor);
            }
        }

        let is_outlier =
            isolated_failures.len() * 3 >= compared_count * 2 && peer_failures * 3 <= peer_checks;
        if is_outlier && peer_checks > 0 {
            count_unrelated(ctx.topology, &isolated_failures)
        } else {
            0
        }
    }
}

/// Returns `true` if the agent assigned to the monitor in `region` is marked as faulty.
pub(super) fn is_distrusted(
    ctx: &CheckContext<'_>,
    monitor: MonitorIndex,
    region: RegionIndex,
) -> bool {
    let db = &ctx.control.db;
    let assigned_agent = db.assignments.get(&(monitor, region)).map(|current| current.agent);
    assigned_agent.is_some_and(|agent| db.distrusted.get(&agent).is_some())
}
