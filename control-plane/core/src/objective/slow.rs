//! Finds the times in which a monitor was slow, by the thresholds and the quorum of its policy.
//!
//! In the timelines of this file, `Down` is a streak of slow checks, and `Degraded` is the time of
//! scattered ones.

use crate::correlation::Thresholds;
use crate::latency::Timing;
use crate::time::{Micros, TimeDelta, Timestamp};
use crate::uptime::{State, Timeline, overlap};
use hyperverge_protocol::monitor::{MonitorSpec, Quorum};
use std::cmp::Reverse;
use std::ops::Range;

/// A streak is followed at most this far beyond the ends of a day, ms.
const LONGEST_MARGIN_MS: TimeDelta = TimeDelta::from_days(7);
/// The regions' shares of scattered slow checks are compared within blocks of this length, ms.
const BLOCK_MS: TimeDelta = TimeDelta::from_hours(6);
/// A streak of this many checks is not scattered. It counts only while a quorum has one.
const LASTING_CHECKS: i64 = 8;

/// The policy of a monitor, from a time on.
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

    /// A single slow check is no streak, even for a monitor that a single failure takes down.
    fn streak(&self) -> usize {
        self.thresholds.fail_after.max(2) as usize
    }
}

/// When checks count as slow.
#[derive(Debug)]
pub struct SlowRule {
    limit_us: Micros,
    policies: Vec<SlowPolicy>,
}

impl SlowRule {
    /// `policies` are in order. Returns `None` without any.
    pub fn new(limit_ms: TimeDelta, policies: Vec<SlowPolicy>) -> Option<Self> {
        (!policies.is_empty()).then_some(Self { limit_us: limit_ms.to_micros(), policies })
    }

    /// How far the checks that decide about a moment can be from it, ms.
    pub fn margin_ms(&self) -> TimeDelta {
        let margin =
            |it: &SlowPolicy| it.thresholds.stale_after_ms.saturating_mul(it.streak() as i64);
        self.policies.iter().map(margin).max().unwrap_or(TimeDelta::ZERO).min(LONGEST_MARGIN_MS)
    }

    /// A region is slow from a slow check to the next fast one. A failed check
    /// neither adds to a streak nor ends it, because the record judges failures.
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
                    // The first check has to look up the name and connect, so it is often slow.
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

    /// The slow times of a monitor within `range`, from those of its regions.
    pub fn monitor(&self, regions: Vec<Timeline>, range: &Range<Timestamp>) -> Timeline {
        let starts = range.start.div_euclid(BLOCK_MS)
            ..=(range.end - TimeDelta::MILLISECOND).div_euclid(BLOCK_MS);
        let blocks = starts
            .map(|index| Timestamp::UNIX_EPOCH + index * BLOCK_MS)
            .map(|start| overlap(&(start..start + BLOCK_MS), range));
        let scattered = Vec::from_iter(blocks.flat_map(|block| self.scattered(&regions, block)));
        let scattered = Timeline::during(&scattered, State::Degraded);
        self.streaks(regions).zip(&scattered, |own, scattered| match own {
            State::Up => own.max(scattered),
            _ => own,
        })
    }

    /// Scattered slow checks seldom overlap in a quorum of regions. So those of the region count
    /// that completes the quorum, the slowest first.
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

    /// A monitor has a streak while a quorum of the regions that have data has one.
    fn streaks(&self, mut regions: Vec<Timeline>) -> Timeline {
        // A new policy must be applied even if no region changes at that moment.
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
