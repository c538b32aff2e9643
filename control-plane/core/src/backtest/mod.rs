//! Replays stored results to show how a different alerting policy would have behaved.
//!
//! [`run`] evaluates a [`History`] under a policy, using the same [`Replay`], incident planner and
//! notification planner as production, and returns the outages and their notifications.
//! [`compare()`] matches these against a baseline: either a replay of the current policy, or the
//! outages that actually occurred.
//!
//! Silences, maintenance windows, dependencies and groups are ignored, because they aren't part of
//! a monitor's history. [`list_caveats`] describes these limitations to the user.

mod compare;
mod line;
mod report;
mod unknown;

use crate::correlation::{Scope, Verdict};
use crate::history::{History, Replay, ReplayPolicy};
use crate::notification::NoticeKind;
use crate::time::{TimeDelta, Timestamp};
use line::Line;
use serde::{Deserialize, Serialize};

pub use compare::{Compared, Difference, compare};
pub use report::{Question, Report, count, report};
pub use unknown::{Read, unknowable};

/// An incident, either simulated by a backtest or loaded from storage.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outage {
    /// When the incident opened, which may be before a quorum of regions was failing.
    pub opened_at: Timestamp,
    /// When the incident resolved, or `None` if it was still open at the end of the requested
    /// range.
    pub resolved_at: Option<Timestamp>,
    /// The start of the first failed check in the failing regions.
    pub first_failed_at: Timestamp,
    /// The worst verdict during the outage.
    pub verdict: Verdict,
    /// The widest scope reached while the verdict was at its worst.
    pub scope: Scope,
    pub cause: Option<String>,
    /// Names of the regions that failed at any point.
    pub regions: Vec<String>,
    /// The incident's latest summary.
    pub summary: String,
    /// The notifications that were sent, or would have been sent.
    pub pages: Vec<Page>,
    /// Whether a user acknowledged the incident. Always `false` for simulated incidents.
    pub acknowledged: bool,
}

impl Outage {
    /// Returns when users were first notified that the outage had started.
    pub fn paged_at(&self) -> Option<Timestamp> {
        self.pages.iter().find(|page| page.tells_the_beginning()).map(|page| page.at)
    }
}

/// A notification about an outage.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Page {
    pub at: Timestamp,
    pub kind: NoticeKind,
    /// Whether this notification reports both the start and the resolution, because the outage
    /// ended before users were notified.
    pub opening_included: bool,
    pub scope: Scope,
    /// The regions that were failing when the notification was sent.
    pub regions: Vec<String>,
}

impl Page {
    fn tells_the_beginning(&self) -> bool {
        self.kind != NoticeKind::Resolved || self.opening_included
    }
}

/// Replays `history` up to `until`, and returns the outages in chronological order.
pub fn run(
    history: &History,
    asked: ReplayPolicy<'_>,
    group_wait_ms: TimeDelta,
    until: Timestamp,
) -> Vec<Outage> {
    let mut replay = Replay::new(history, asked);
    let mut line = Line::new(group_wait_ms);

    loop {
        let due = line.next_due();
        let next = [replay.next_moment(), due].into_iter().flatten().min();
        let Some(now) = next.filter(|at| *at <= until) else { return line.into_outages() };
        replay.go(now);
        if let Some(ending) = replay.ending() {
            line.end(ending, now);
        }

        let vote = match due {
            // A due notification needs the current verdict, even if it hasn't changed.
            Some(at) if at <= now => replay.evaluation(),
            _ => replay.changed_evaluation(),
        };
        if let Some((evaluation, spec)) = vote.zip(replay.spec()) {
            line.decide(spec, evaluation, now);
        }
        line.settle(now);
    }
}

/// Removes the outages that resolved before `from`, and the notifications sent before `from`.
pub fn within(outages: Vec<Outage>, from: Timestamp) -> Vec<Outage> {
    let there = |outage: &Outage| outage.resolved_at.is_none_or(|at| at >= from);
    let mut outages: Vec<Outage> = outages.into_iter().filter(there).collect();
    for outage in &mut outages {
        outage.pages.retain(|page| page.at >= from);
    }
    outages
}
