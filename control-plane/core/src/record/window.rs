//! Schedules the recomputation of outdated verdict history, and splits the work into windows.

use super::Rewrite;
use crate::correlation::Thresholds;
use crate::history::Revision;
use crate::time::{TimeDelta, Timestamp};
use crate::words::words;
use hyperverge_protocol::monitor::MonitorSpec;
use std::ops::Range;

/// A result is late if it arrives this long after its check ended. Agents send a batch at least
/// every ten seconds.
pub const LATE_AFTER_MS: TimeDelta = TimeDelta::from_secs(30);
/// Maximum time that a recovery notification waits for late results.
pub const HOLD_MS: TimeDelta = TimeDelta::from_secs(75);
/// Maximum time that recomputation waits for online agents to finish sending their backlog.
const BACKLOG_WAIT_MS: TimeDelta = TimeDelta::from_mins(10);
/// Maximum time that recomputation is postponed while the monitor's state keeps changing.
const CHANGES_WAIT_MS: TimeDelta = TimeDelta::from_secs(15);
/// Maximum lag of an agent that has no backlog: the longest check timeout plus one batch interval.
const BEHIND_MS: TimeDelta = TimeDelta::from_secs(75);
/// Minimum and maximum delay before retrying a recomputation.
const RETRY_MS: (TimeDelta, TimeDelta) = (TimeDelta::from_secs(1), TimeDelta::from_mins(5));
/// Approximate number of checks per region to process in one step.
const STEP_CHECKS: i64 = 8_000;
/// Maximum number of check intervals over which one check can influence the verdict.
const INFLUENCE_CHECKS: i64 = 2_000;
/// Number of check intervals over which one check can influence a failure rate: a region's window
/// of recent checks, plus the time needed to detect the rate.
const RATE_CHECKS: i64 = 2 * crate::failure_rate::CHECKS as i64;

/// The reason that a monitor's verdict history is outdated.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Cause {
    /// The history was written by an older version. Outages found in it trigger no notifications.
    Upgrade,
    /// The live verdict or the state of a region changed.
    Change,
    /// Results arrived late or out of order, or no control plane was running.
    Late,
}

words!(Cause, "cause of a mark", Upgrade = "upgrade", Change = "change", Late = "late");

/// A request to recompute a time range of a monitor's verdict history.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Mark {
    pub cause: Cause,
    pub from: Timestamp,
    pub until: Timestamp,
    /// When the range was marked as outdated.
    pub marked_at: Timestamp,
}

/// The time range of verdict history that is computed in one step.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Window {
    pub range: Range<Timestamp>,
    /// The due times of the checks to load, covering every check that can influence `range`.
    pub read: Range<Timestamp>,
    /// The time up to which all results have arrived. Later gaps may still be filled.
    pub complete_through: Timestamp,
}

impl Mark {
    /// Returns `true` if enough results have arrived to recompute. Online agents have reported all
    /// results up to `complete_through`.
    pub fn is_ready(&self, complete_through: Timestamp, now: Timestamp) -> bool {
        let waited = now - self.marked_at;
        complete_through >= self.until
            || (waited >= CHANGES_WAIT_MS && now - complete_through <= BEHIND_MS)
            || !(TimeDelta::ZERO..BACKLOG_WAIT_MS).contains(&waited)
    }

    /// Returns the time of the next attempt. The delay grows with the age of the request.
    pub fn retry_at(&self, now: Timestamp) -> Timestamp {
        now + ((now - self.marked_at) / 8).clamp(RETRY_MS.0, RETRY_MS.1)
    }

    /// Returns the next window to compute, or `None` if there is nothing to do. Inputs are only
    /// available from `retained_from` onwards.
    pub fn window(
        &self,
        revisions: &[Revision],
        kept_from: Timestamp,
        complete_through: Timestamp,
        now: Timestamp,
    ) -> Option<Window> {
        let first = revisions.first()?;
        let begun = revisions.partition_point(|revision| revision.created_at <= self.from);
        // Include the revision before the active one, because it may have produced the most recent
        // checks.
        let specs = || revisions[begun.saturating_sub(2)..].iter().map(|one| &one.spec);
        let influence = specs().map(influence_ms).max()?;
        let start = self.from.saturating_sub(influence).max(earliest(first, kept_from, influence));
        let step = specs().map(interval_ms).min()?.saturating_mul(STEP_CHECKS);

        // Limit the lag, so that an agent that never catches up can't block recomputation forever.
        let complete_through = complete_through.clamp(now - BACKLOG_WAIT_MS, now);
        let last = if self.cause == Cause::Upgrade { self.until } else { Timestamp::MAX };
        let end = start.max(self.from).saturating_add(step).min(complete_through).min(last);
        let read = start.saturating_sub(influence)
            ..end.saturating_add(influence).min(now + TimeDelta::MILLISECOND);
        (start < end).then_some(Window { range: start..end, read, complete_through })
    }

    /// Returns `true` if `window` covers the outdated range, so that notifications can rely on the
    /// recomputed history.
    pub fn is_covered_by(&self, window: &Window) -> bool {
        window.is_last() && (self.cause == Cause::Late || window.range.end >= self.until)
    }

    /// Returns the work remaining after a step, if any.
    ///
    /// The request stays pending while the history disagrees with the live verdict, because one of
    /// the two is going to change.
    pub fn remainder(&self, window: &Window, rewrite: &Rewrite) -> Option<Self> {
        let end = window.range.end;
        let from = match (self.cause, rewrite.differs_since) {
            (Cause::Upgrade, _) => (end < self.until).then_some(end)?,
            _ if !window.is_last() => end,
            (_, Some(since)) => since.max(self.from),
            // Downgrade the cause, because any further late results will create a new request.
            (_, None) => {
                let rest = Self { cause: Cause::Change, from: end, marked_at: end, ..*self };
                return (end < self.until).then_some(rest);
            }
        };
        Some(Self { from, ..*self })
    }
}

impl Window {
    /// Extends the window to account for a failure rate, which starts long before the check that
    /// reveals it. Inputs are only available from `retained_from` onwards.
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

    /// Returns `true` if the window reaches the end of the complete results.
    pub fn is_last(&self) -> bool {
        self.range.end >= self.complete_through
    }
}

/// Returns the earliest time for which all inputs to the verdict are still stored. `oldest` is the
/// oldest stored revision.
fn earliest(first: &Revision, kept_from: Timestamp, influence: TimeDelta) -> Timestamp {
    match first.number == 1 && kept_from <= first.created_at {
        true => first.created_at,
        false => kept_from.max(first.created_at).saturating_add(influence),
    }
}

/// Returns how far before and after its start a check can influence the verdict.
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
