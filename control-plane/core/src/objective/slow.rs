//! Finds the times in which a monitor was slow, by the thresholds and the quorum of its policy.
//!
//! In the timelines of this file, `Down` means slow.

use crate::correlation::Thresholds;
use crate::latency::Timing;
use crate::uptime::{Condition, Timeline};
use hyperverge_protocol::monitor::{MonitorSpec, Quorum};

/// A streak is followed at most this far beyond the ends of a day, ms.
const LONGEST_MARGIN_MS: i64 = 7 * 86_400_000;

/// The policy of a monitor, from a time on.
#[derive(Debug, Clone, Copy)]
pub struct SlowPolicy {
    since: i64,
    interval_ms: i64,
    thresholds: Thresholds,
    quorum: Quorum,
}

impl SlowPolicy {
    pub fn of(spec: &MonitorSpec, since: i64) -> Self {
        let interval_ms = i64::try_from(spec.interval.as_millis()).unwrap_or(i64::MAX);
        Self { since, interval_ms, thresholds: Thresholds::of(spec), quorum: spec.policy.quorum }
    }

    /// A single slow check is chance, even for a monitor that a single failure takes down.
    fn streak(&self) -> usize {
        self.thresholds.fail_after.max(2) as usize
    }
}

/// When checks count as slow.
#[derive(Debug)]
pub struct SlowRule {
    limit_us: i64,
    policies: Vec<SlowPolicy>,
}

impl SlowRule {
    /// `policies` are in order. Returns `None` without any.
    pub fn new(limit_ms: i64, policies: Vec<SlowPolicy>) -> Option<Self> {
        (!policies.is_empty()).then_some(Self { limit_us: limit_ms * 1_000, policies })
    }

    /// How far the checks that decide about a moment can be from it, ms.
    pub fn margin_ms(&self) -> i64 {
        let margin =
            |it: &SlowPolicy| it.thresholds.stale_after_ms.saturating_mul(it.streak() as i64);
        self.policies.iter().map(margin).max().unwrap_or(0).min(LONGEST_MARGIN_MS)
    }

    /// A region is slow from the first slow check of a streak to the next fast one. A failed check
    /// neither adds to a streak nor ends it, because the record judges failures.
    pub fn region(&self, checks: &[Timing], now: i64) -> Timeline {
        let is_fresh = |check: &Timing, at: i64| {
            at - check.due_at <= self.policy(check.due_at).thresholds.stale_after_ms
        };
        let is_slow = |check: &&Timing| check.duration_us.is_some_and(|us| us > self.limit_us);
        let is_fast = |check: &Timing| check.duration_us.is_some_and(|us| us <= self.limit_us);
        let mut changes = Vec::new();
        for run in checks.chunk_by(|check, next| is_fresh(check, next.due_at)) {
            for streak in run.chunk_by(|_, next| !is_fast(next)) {
                changes.push((streak[0].due_at, Condition::Up));
                let slow = || streak.iter().filter(is_slow);
                let first =
                    slow().next().filter(|it| slow().count() >= self.policy(it.due_at).streak());
                changes.extend(first.map(|first| (first.due_at, Condition::Down)));
            }
            if let Some(last) = run.last().filter(|last| !is_fresh(last, now)) {
                let policy = self.policy(last.due_at);
                let lasts_ms = policy.interval_ms.min(policy.thresholds.stale_after_ms);
                changes.push((last.due_at + lasts_ms, Condition::Unchecked));
            }
        }
        changes.into_iter().collect()
    }

    /// A monitor is slow while a quorum of the regions that have data is.
    pub fn monitor(&self, mut regions: Vec<Timeline>) -> Timeline {
        // A new policy must be applied even if no region changes at that moment.
        let marks = [Condition::Unknown, Condition::Unchecked].into_iter().cycle();
        regions.push(self.policies.iter().map(|it| it.since).zip(marks).collect());
        Timeline::merge(&regions, |at, counts| {
            let slow = counts.of(Condition::Down);
            let voters = slow + counts.of(Condition::Up);
            match self.policy(at).quorum.votes(voters) {
                needed if slow >= needed => Condition::Down,
                needed if voters >= needed => Condition::Up,
                _ => Condition::Unchecked,
            }
        })
    }

    fn policy(&self, at: i64) -> &SlowPolicy {
        &self.policies[self.policies.partition_point(|it| it.since <= at).saturating_sub(1)]
    }
}

/// The record of a monitor, in which slow time is down, and time without durations is unknown.
pub fn with_slow_times(record: &Timeline, slow: &Timeline) -> Timeline {
    record.zip(slow, |recorded, speed| match (recorded, speed) {
        (Condition::Up | Condition::Degraded, Condition::Unchecked) => Condition::Unknown,
        (Condition::Up | Condition::Degraded, _) => speed,
        _ => recorded,
    })
}
