//! Finds the periods in which a monitor was slow, using its policy's thresholds and quorum.
//!
//! In this module's timelines, `Down` marks consecutive slow checks and `Degraded` marks isolated
//! slow checks.

use crate::correlation::Thresholds;
use crate::latency::Timing;
use crate::time::{Micros, TimeDelta, Timestamp};
use crate::uptime::{State, Timeline, intersection};
use hyperverge_protocol::monitor::{MonitorSpec, Quorum};
use std::cmp::Reverse;
use std::ops::Range;

/// How far before and after a day to look for consecutive slow checks that cross midnight.
const MAX_MARGIN: TimeDelta = TimeDelta::from_days(7);
/// Regions are ranked by their time spent in isolated slow checks, separately for each period of
/// this length.
const RANKING_PERIOD: TimeDelta = TimeDelta::from_hours(6);
/// Number of consecutive slow checks that make a slowdown sustained. A sustained slowdown only
/// counts against the SLO while enough regions are slow to reach the monitor's quorum.
const MIN_SUSTAINED_CHECKS: i64 = 8;

/// The policy settings that a monitor had from a given time onwards.
#[derive(Debug, Clone, Copy)]
pub struct SlowPolicy {
    since: Timestamp,
    interval: TimeDelta,
    thresholds: Thresholds,
    quorum: Quorum,
}

impl SlowPolicy {
    pub fn from_spec(spec: &MonitorSpec, since: Timestamp) -> Self {
        let interval = TimeDelta::from_std(spec.interval.0);
        Self {
            since,
            interval,
            thresholds: Thresholds::from_spec(spec),
            quorum: spec.policy.quorum,
        }
    }

    /// Returns how many consecutive slow checks mark a region as slow. This is at least two, even
    /// if a single failure takes the monitor down.
    fn min_streak_len(&self) -> usize {
        self.thresholds.fail_after.max(2) as usize
    }
}

/// Classifies a monitor's checks against an SLO's latency threshold.
#[derive(Debug)]
pub struct SlowRule {
    limit: Micros,
    policies: Vec<SlowPolicy>,
}

impl SlowRule {
    /// Creates a rule from `policies` in chronological order. Returns `None` if the list is empty.
    pub fn new(limit: TimeDelta, policies: Vec<SlowPolicy>) -> Option<Self> {
        (!policies.is_empty()).then_some(Self { limit: limit.to_micros(), policies })
    }

    /// Returns how far before or after a point in time a check can affect the state at that time.
    pub fn margin(&self) -> TimeDelta {
        let margin = |policy: &SlowPolicy| {
            policy.thresholds.stale_after.saturating_mul(policy.min_streak_len() as i64)
        };
        self.policies.iter().map(margin).max().unwrap_or(TimeDelta::ZERO).min(MAX_MARGIN)
    }

    /// Builds one region's timeline, in which a slow period lasts from a slow check until the next
    /// fast check.
    ///
    /// Failed checks count as neither slow nor fast, because the verdict history already accounts
    /// for them.
    pub fn region_timeline(&self, checks: &[Timing], now: Timestamp) -> Timeline {
        let is_fresh = |check: &Timing, at: Timestamp| {
            at - check.due_at <= self.policy_at(check.due_at).thresholds.stale_after
        };
        let is_slow =
            |check: &&Timing| check.duration.is_some_and(|duration| duration > self.limit);
        let is_fast =
            |check: &Timing| check.duration.is_some_and(|duration| duration <= self.limit);

        let mut changes = Vec::new();
        for run in checks.chunk_by(|check, next| is_fresh(check, next.due_at)) {
            for streak in run.chunk_by(|_, next| !is_fast(next)) {
                changes.push((streak[0].due_at, State::Up));
                let slow_checks = || streak.iter().filter(is_slow);
                let state = |first_slow_check: &Timing| match slow_checks().count() {
                    count if count >= self.policy_at(first_slow_check.due_at).min_streak_len() => {
                        State::Down
                    }
                    // Ignore a slow first check, because it includes the DNS lookup and connection
                    // setup.
                    _ if first_slow_check.due_at == run[0].due_at => State::Up,
                    _ => State::Degraded,
                };
                changes.extend(slow_checks().next().map(|first| (first.due_at, state(first))));
            }

            if let Some(last_check) = run.last().filter(|last_check| !is_fresh(last_check, now)) {
                let policy = self.policy_at(last_check.due_at);
                let validity_period = policy.interval.min(policy.thresholds.stale_after);
                changes.push((last_check.due_at + validity_period, State::Unchecked));
            }
        }
        changes.into_iter().collect()
    }

    /// Combines the regions' timelines into the monitor's timeline for `range`.
    pub fn monitor_timeline(&self, regions: Vec<Timeline>, range: &Range<Timestamp>) -> Timeline {
        let block_indices = range.start.div_euclid(RANKING_PERIOD)
            ..=(range.end - TimeDelta::MILLISECOND).div_euclid(RANKING_PERIOD);
        let blocks = block_indices
            .map(|index| Timestamp::UNIX_EPOCH + index * RANKING_PERIOD)
            .map(|start| intersection(&(start..start + RANKING_PERIOD), range));
        let isolated_periods =
            Vec::from_iter(blocks.flat_map(|block| self.isolated_slow_periods(&regions, block)));
        let isolated_timeline = Timeline::from_ranges(&isolated_periods, State::Degraded);
        self.sustained_slow_periods(regions).zip_with(
            &isolated_timeline,
            |state, isolated_state| match state {
                State::Up => state.max(isolated_state),
                _ => state,
            },
        )
    }

    /// Returns the periods within `block` in which isolated slow checks count against the SLO.
    ///
    /// Such checks rarely happen in several regions at once. If the monitor requires `n` regions to
    /// agree, this therefore uses the checks of the `n`th slowest region.
    fn isolated_slow_periods(
        &self,
        regions: &[Timeline],
        block: Range<Timestamp>,
    ) -> Vec<Range<Timestamp>> {
        let times = regions.iter().map(|region| (region, region.time_spent(block.clone())));
        let mut voters =
            Vec::from_iter(times.filter(|(_, time)| time.known_time() > TimeDelta::ZERO));
        voters.sort_by_key(|(_, time)| Reverse(time.down + time.degraded));

        let policy = self.policy_at(block.end - TimeDelta::MILLISECOND);
        let quorum = policy.quorum.votes(u32::try_from(voters.len()).unwrap_or(u32::MAX));
        let Some((region, _)) = voters.get(quorum.saturating_sub(1) as usize) else {
            return Vec::new();
        };

        let is_isolated = |(span, state): &(Range<Timestamp>, State)| match state {
            State::Down => {
                span.end - span.start < policy.interval.saturating_mul(MIN_SUSTAINED_CHECKS)
            }
            _ => *state == State::Degraded,
        };
        region
            .spans(block.clone())
            .filter(is_isolated)
            .map(|entry| intersection(&entry.0, &block))
            .collect()
    }

    /// Returns the periods in which a quorum of the regions with data had consecutive slow checks.
    fn sustained_slow_periods(&self, mut regions: Vec<Timeline>) -> Timeline {
        // Add a dummy timeline that changes whenever the policy does, so that a new policy applies
        // even if no region changes state.
        let dummy_states = [State::Unknown, State::Unchecked].into_iter().cycle();
        regions.push(self.policies.iter().map(|policy| policy.since).zip(dummy_states).collect());

        Timeline::merge(&regions, |at, counts| {
            let slow_count = counts.get(State::Down);
            let region_count = slow_count + counts.get(State::Degraded) + counts.get(State::Up);
            match self.policy_at(at).quorum.votes(region_count) {
                quorum if slow_count >= quorum => State::Down,
                quorum if region_count >= quorum => State::Up,
                _ => State::Unchecked,
            }
        })
    }

    fn policy_at(&self, at: Timestamp) -> &SlowPolicy {
        &self.policies[self.policies.partition_point(|policy| policy.since <= at).saturating_sub(1)]
    }
}
