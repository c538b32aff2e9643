//! Shows what another policy would have decided from the stored results.
//!
//! [`run`] sends a [`History`] through a policy, with the same [`Replay`], incident planner and
//! notification planner as in real operation. It returns the outages with their notifications.
//! [`compare()`] compares them with other outages: those of the present policy for the same
//! results, or those that really happened.
//!
//! Silences, maintenance windows, dependencies and groups are not part of a monitor's history, so
//! they are ignored. [`unknowable`] says so in words.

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

/// An incident, from a backtest or as it was stored.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outage {
    /// When the incident opened, perhaps below the quorum.
    pub opened_at: Timestamp,
    /// `None`: still open at the end of the time asked for.
    pub resolved_at: Option<Timestamp>,
    /// The start of the first failed check in the failing regions.
    pub first_failed_at: Timestamp,
    /// The worst verdict.
    pub verdict: Verdict,
    /// The widest scope of the worst verdict.
    pub scope: Scope,
    pub cause: Option<String>,
    /// The regions that failed at any time, by name.
    pub regions: Vec<String>,
    /// The newest summary.
    pub summary: String,
    /// The notifications that people would get, or got.
    pub pages: Vec<Page>,
    /// Somebody acknowledged it. Only for incidents that really happened.
    pub acknowledged: bool,
}

impl Outage {
    /// When people were first notified of its beginning.
    pub fn paged_at(&self) -> Option<Timestamp> {
        self.pages.iter().find(|page| page.tells_the_beginning()).map(|page| page.at)
    }
}

/// A notification.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Page {
    pub at: Timestamp,
    pub kind: NoticeKind,
    /// It was over before people were notified, so one notification reports both.
    pub opening_included: bool,
    pub scope: Scope,
    /// The regions that failed at that time.
    pub regions: Vec<String>,
}

impl Page {
    fn tells_the_beginning(&self) -> bool {
        self.kind != NoticeKind::Resolved || self.opening_included
    }
}

/// Replays `history` until `until`, and returns the outages in order.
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
            // A due notification needs the present verdict, changed or not.
            Some(at) if at <= now => replay.evaluation(),
            _ => replay.changed_evaluation(),
        };
        if let Some((evaluation, spec)) = vote.zip(replay.spec()) {
            line.decide(spec, evaluation, now);
        }
        line.settle(now);
    }
}

/// The outages that were open at `from` or later, without earlier notifications.
pub fn within(outages: Vec<Outage>, from: Timestamp) -> Vec<Outage> {
    let there = |outage: &Outage| outage.resolved_at.is_none_or(|at| at >= from);
    let mut outages: Vec<Outage> = outages.into_iter().filter(there).collect();
    for outage in &mut outages {
        outage.pages.retain(|page| page.at >= from);
    }
    outages
}
