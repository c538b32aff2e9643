//! Finds the periods in which a monitor was slow, using its policy's thresholds and quorum.
//!
//! In this module's timelines, `Down` marks a streak of slow checks and `Degraded` marks isolated
//! slow checks.

use crate::correlation::Thresholds;
use crate::latency::Timing;
use crate::time::{Micros, TimeDelta, Timestamp};
use crate::uptime::{State, Timeline, overlap};
use hyperverge_protocol::monitor::{MonitorSpec, Quorum};
use std::cmp::Reverse;
use std::ops::Range;

/// Maximum distance beyond either end of a day over which a streak is followed.
const LONGEST_MARGIN_MS: TimeDelta = TimeDelta::from_days(7);
/// Length of the blocks within which regions are ranked by their isolated slow checks.
const BLOCK_MS: TimeDelta = TimeDelta::from_hours(6);
/// A streak of at least this many slow checks isn't treated as isolated, and only counts while a
/// quorum of regions is slow.
const LASTING_CHECKS: i64 = 8;

/// The policy settings that a monitor had from a given time onwards.
#[derive(Debug, Clone, Copy)]
pub struct SlowPolicy {
    since: Timestamp,
    interval_ms: TimeDelta,
    thresholds: Thresholds,
    quorum: Quorum,
}

impl SlowPolicy {
    pub fn of(spec: &MonitorSpec, since: Timestamp) -> Self {
        let interval_ms = TimeDelta::from_std(spec.interval.0);
        Self { since, interval_ms, thresholds: Thresholds::of(spec), quorum: spec.policy.quorum }
    }

    /// Returns how many slow checks make a streak. This is at least two, even if a single failure
    /// takes the monitor down.
    fn streak(&self) -> usize {
        self.thresholds.fail_after.max(2) as usize
    }
}

/// Classifies a monitor's checks against an SLO's latency threshold.
#[derive(Debug)]
pub struct SlowRule {
    limit_us: Micros,
    policies: Vec<SlowPolicy>,
}

impl SlowRule {
    /// Creates a rule from `policies` in chronological order. Returns `None` if the list is empty.
    pub fn new(limit_ms: TimeDelta, policies: Vec<SlowPolicy>) -> Option<Self> {
        (!policies.is_empty()).then_some(Self { limit_us: limit_ms.to_micros(), policies })
    }

    /// Returns how far before or after a point in time a check can affect the state at that time.
    pub fn margin_ms(&self) -> TimeDelta {
        let margin =
            |it: &SlowPolicy| it.thresholds.stale_after_ms.saturating_mul(it.streak() as i64);
        self.policies.iter().map(margin).max().unwrap_or(TimeDelta::ZERO).min(LONGEST_MARGIN_MS)
    }

    /// Builds one region's timeline, in which a slow period lasts from a slow check until the next
    /// fast check.
    ///
    /// Failed checks neither extend nor end a streak, because the verdict history already accounts
    /// for them.
    pub fn region(&self, checks: &[Timing], now: Timestamp) -> Timeline {
        let is_fresh = |check: &Timing, at: Timestamp| {
            at - check.due_at <= self.policy(check.due_at).thresholds.stale_after_ms
        };
        let is_slow = |check: &&Timing| check.duration_us.is_some_and(|us| us > self.limit_us);
        let is_fast = |check: &Timing| check.duration_us.is_some_and(|us| us <= self.limit_us);

        let mut changes = Vec::new();
        for run in checks.chunk_by(|check, next| is_fresh(check, next.due_at)) {
            for streak in run.chunk_by(|_, next| !is_fast(next)) {
                changes.push((streak[0].due_at, State::Up));
                let slow = || streak.iter().filter(is_slow);
                let state = |first: &Timing| match slow().count() {
                    count if count >= self.policy(first.due_at).streak() => State::Down,
                    // Ignore a slow first check, because it includes the DNS lookup and connection
                    // setup.
                    _ if first.due_at == run[0].due_at => State::Up,
                    _ => State::Degraded,
                };
                changes.extend(slow().next().map(|first| (first.due_at, state(first))));
            }

            if let Some(last) = run.last().filter(|last| !is_fresh(last, now)) {
                let policy = self.policy(last.due_at);
                let lasts_ms = policy.interval_ms.min(policy.thresholds.stale_after_ms);
                changes.push((last.due_at + lasts_ms, State::Unchecked));
            }
        }
        changes.into_iter().collect()
    }

    /// Combines the regions' timelines into the monitor's timeline for `range`.
    pub fn monitor(&self, regions: Vec<Timeline>, range: &Range<Timestamp>) -> Timeline {
        let starts = range.start.div_euclid(BLOCK_MS)
            ..=(range.end - TimeDelta::MILLISECOND).div_euclid(BLOCK_MS);
        let blocks = starts
            .map(|index| Timestamp::UNIX_EPOCH + index * BLOCK_MS)
            .map(|start| overlap(&(start..start + BLOCK_MS), range));
        let scattered = Vec::from_iter(blocks.flat_map(|block| self.scattered(&regions, block)));
        let scattered = Timeline::during(&scattered, State::Degraded);
        self.streaks(regions).zip(&scattered, |state, isolated_state| match state {
            State::Up => state.max(isolated_state),
            _ => state,
        })
    }

    /// Returns the periods of isolated slow checks that count in `block`.
    ///
    /// These rarely overlap across a quorum of regions. Instead, the regions are ranked slowest
    /// first, and the region that completes the quorum is used.
    fn scattered(&self, regions: &[Timeline], block: Range<Timestamp>) -> Vec<Range<Timestamp>> {
        let times = regions.iter().map(|region| (region, region.spent(block.clone())));
        let mut voters = Vec::from_iter(times.filter(|(_, time)| time.known() > TimeDelta::ZERO));
        voters.sort_by_key(|(_, time)| Reverse(time.down + time.degraded));

        let policy = self.policy(block.end - TimeDelta::MILLISECOND);
        let needed = policy.quorum.votes(u32::try_from(voters.len()).unwrap_or(u32::MAX));
        let Some((region, _)) = voters.get(needed.saturating_sub(1) as usize) else {
            return Vec::new();
        };

        let is_scattered = |(span, state): &(Range<Timestamp>, State)| match state {
            State::Down => {
                span.end - span.start < policy.interval_ms.saturating_mul(LASTING_CHECKS)
            }
            _ => *state == State::Degraded,
        };
        region.spans(block.clone()).filter(is_scattered).map(|it| overlap(&it.0, &block)).collect()
    }

    /// Returns the periods in which a quorum of the regions with data had a streak of slow checks.
    fn streaks(&self, mut regions: Vec<Timeline>) -> Timeline {
        // Add a dummy timeline that changes whenever the policy does, so that a new policy applies
        // even if no region changes state.
        let marks = [State::Unknown, State::Unchecked].into_iter().cycle();
        regions.push(self.policies.iter().map(|it| it.since).zip(marks).collect());

        Timeline::merge(&regions, |at, counts| {
            let slow = counts.of(State::Down);
            let voters = slow + counts.of(State::Degraded) + counts.of(State::Up);
            match self.policy(at).quorum.votes(voters) {
                needed if slow >= needed => State::Down,
                needed if voters >= needed => State::Up,
                _ => State::Unchecked,
            }
        })
    }

    fn policy(&self, at: Timestamp) -> &SlowPolicy {
        &self.policies[self.policies.partition_point(|it| it.since <= at).saturating_sub(1)]
    }
}
