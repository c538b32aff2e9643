//! Decides when an outdated record is computed, which part of it, and what remains.

use super::Rewrite;
use crate::correlation::Thresholds;
use crate::history::Revision;
use crate::time::{TimeDelta, Timestamp};
use crate::words::words;
use hyperverge_protocol::monitor::MonitorSpec;
use std::ops::Range;

/// A result that arrives this long after its check has ended is late, ms. Agents send a batch at
/// least every ten seconds.
pub const LATE_AFTER_MS: TimeDelta = TimeDelta::from_secs(30);
/// How long the notification of an end waits at most for late results, ms.
pub const HOLD_MS: TimeDelta = TimeDelta::from_secs(75);
/// How long a mark waits for agents that are online but still send their backlog, ms.
const BACKLOG_WAIT_MS: TimeDelta = TimeDelta::from_mins(10);
/// How long a mark waits for a pause if the monitor keeps changing, ms.
const CHANGES_WAIT_MS: TimeDelta = TimeDelta::from_secs(15);
/// How far an agent without a backlog may be behind, ms: the longest timeout, and one batch.
const BEHIND_MS: TimeDelta = TimeDelta::from_secs(75);
/// The shortest and the longest pause before a mark is tried again, ms.
const RETRY_MS: (TimeDelta, TimeDelta) = (TimeDelta::from_secs(1), TimeDelta::from_mins(5));
/// About how many checks of a region one step computes.
const STEP_CHECKS: i64 = 8_000;
/// Over how many intervals a check can influence the verdict at most.
const INFLUENCE_CHECKS: i64 = 2_000;
/// Over how many intervals a check can influence a failure rate: those that a region remembers, and
/// those in which the rate is found.
const RATE_CHECKS: i64 = 2 * crate::failure_rate::CHECKS as i64;

/// Why a record is outdated.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Cause {
    /// An older version wrote it. Its outages notify nobody.
    Upgrade,
    /// The live verdict or the state of a region changed.
    Change,
    /// Results arrived late or out of order, or no control plane was running.
    Late,
}

words!(Cause, "cause of a mark", Upgrade = "upgrade", Change = "change", Late = "late");

/// A time in which a monitor's record must be computed again.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Mark {
    pub cause: Cause,
    pub from: Timestamp,
    pub until: Timestamp,
    /// Since when it waits.
    pub marked_at: Timestamp,
}

/// The part of a record that one step computes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Window {
    pub range: Range<Timestamp>,
    /// The checks that influence `range` were due within this time.
    pub read: Range<Timestamp>,
    /// No earlier results are expected any more. A gap after it may still be filled.
    pub complete_through: Timestamp,
}

impl Mark {
    /// Whether the results are complete enough. Online agents have reported everything up to
    /// `complete_through`.
    pub fn is_ready(&self, complete_through: Timestamp, now: Timestamp) -> bool {
        let waited = now - self.marked_at;
        complete_through >= self.until
            || (waited >= CHANGES_WAIT_MS && now - complete_through <= BEHIND_MS)
            || !(TimeDelta::ZERO..BACKLOG_WAIT_MS).contains(&waited)
    }

    /// When to try again. The pause grows while the mark waits.
    pub fn retry_at(&self, now: Timestamp) -> Timestamp {
        now + ((now - self.marked_at) / 8).clamp(RETRY_MS.0, RETRY_MS.1)
    }

    /// The next part to compute. All inputs from `kept_from` on are stored. `None` if there is
    /// nothing to compute.
    pub fn window(
        &self,
        revisions: &[Revision],
        kept_from: Timestamp,
        complete_through: Timestamp,
        now: Timestamp,
    ) -> Option<Window> {
        let first = revisions.first()?;
        let begun = revisions.partition_point(|revision| revision.created_at <= self.from);
        // The revision before the one in force may have made the last checks.
        let specs = || revisions[begun.saturating_sub(2)..].iter().map(|one| &one.spec);
        let influence = specs().map(influence_ms).max()?;
        let start = self.from.saturating_sub(influence).max(earliest(first, kept_from, influence));
        let step = specs().map(interval_ms).min()?.saturating_mul(STEP_CHECKS);
        // An agent that stays behind must not stop the record for ever.
        let complete_through = complete_through.clamp(now - BACKLOG_WAIT_MS, now);
        let last = if self.cause == Cause::Upgrade { self.until } else { Timestamp::MAX };
        let end = start.max(self.from).saturating_add(step).min(complete_through).min(last);
        let read = start.saturating_sub(influence)
            ..end.saturating_add(influence).min(now + TimeDelta::MILLISECOND);
        (start < end).then_some(Window { range: start..end, read, complete_through })
    }

    /// Whether `window` shows what the mark is about, so that a notification may rely on it.
    pub fn is_covered_by(&self, window: &Window) -> bool {
        window.is_last() && (self.cause == Cause::Late || window.range.end >= self.until)
    }

    /// What remains after a step. While the record differs from the live verdict, the mark stays,
    /// because one of them will change.
    pub fn remainder(&self, window: &Window, rewrite: &Rewrite) -> Option<Self> {
        let end = window.range.end;
        let from = match (self.cause, rewrite.differs_since) {
            (Cause::Upgrade, _) => (end < self.until).then_some(end)?,
            _ if !window.is_last() => end,
            (_, Some(since)) => since.max(self.from),
            // Results that are still to come late make a new mark.
            (_, None) => {
                let rest = Self { cause: Cause::Change, from: end, marked_at: end, ..*self };
                return (end < self.until).then_some(rest);
            }
        };
        Some(Self { from, ..*self })
    }
}

impl Window {
    /// The same with the reach of a failure rate, which counts from long before the check that shows
    /// it. All inputs from `kept_from` on are stored.
    #[must_use]
    pub fn widened(&self, revisions: &[Revision], kept_from: Timestamp, now: Timestamp) -> Self {
        let Some((first, last)) = revisions.first().zip(revisions.last()) else {
            return self.clone();
        };
        let reach = interval_ms(&last.spec).saturating_mul(RATE_CHECKS);
        let earliest = earliest(first, kept_from, reach).min(self.range.start);
        let start = self.range.start.saturating_sub(reach).max(earliest);
        let read_from = start.saturating_sub(reach).max(kept_from).min(self.read.start);
        let read_until = self
            .range
            .end
            .saturating_add(reach)
            .min(now + TimeDelta::MILLISECOND)
            .max(self.read.end);
        Self { range: start..self.range.end, read: read_from..read_until, ..*self }
    }

    /// Whether no later results are complete.
    pub fn is_last(&self) -> bool {
        self.range.end >= self.complete_through
    }
}

/// From when on everything is stored that influences the verdict. `first` is the oldest revision.
fn earliest(first: &Revision, kept_from: Timestamp, influence: TimeDelta) -> Timestamp {
    match first.number == 1 && kept_from <= first.created_at {
        true => first.created_at,
        false => kept_from.max(first.created_at).saturating_add(influence),
    }
}

/// How far before and after its start a check can influence the verdict, ms.
fn influence_ms(spec: &MonitorSpec) -> TimeDelta {
    let Thresholds { fail_after, recover_after, stale_after_ms } = Thresholds::of(spec);
    let checks = i64::from(fail_after) + i64::from(recover_after) + 1;
    let timeout = TimeDelta::from_std(spec.timeout().0);
    let streaks = interval_ms(spec).max(timeout).saturating_mul(checks);
    stale_after_ms.saturating_add(streaks).min(interval_ms(spec).saturating_mul(INFLUENCE_CHECKS))
}

pub(super) fn interval_ms(spec: &MonitorSpec) -> TimeDelta {
    TimeDelta::from_std(spec.interval.0).max(TimeDelta::MILLISECOND)
}
