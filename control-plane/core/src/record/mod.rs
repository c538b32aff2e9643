//! The record: a monitor's verdicts over time, as its checks saw them.
//!
//! The live verdict decides about alerts, from what has arrived. The record is a function of the
//! checks in the order in which they started, and of the revisions, assignments, votes and distrust
//! of their time. It does not depend on when results arrived. Both count streaks with
//! [`StreakCounter`] and regions with [`evaluate_votes`].
//!
//! | file | decides |
//! |---|---|
//! | `window.rs` | when an outdated record is computed, which part of it, and what remains |
//! | `region.rs` | the states of one region |
//! | `rates.rs` | when a failure rate replaces them |
//! | `sweep.rs` | verdicts |
//! | `outages.rs` | where outages begin and end |
//! | `failures.rs` | where incidents below the quorum end |
//! | `rewrite.rs` | which stored verdicts change |
//! | `repair.rs` | which incidents are missing or have another span |
//!
//! [`StreakCounter`]: crate::correlation::StreakCounter
//! [`evaluate_votes`]: crate::correlation::evaluate_votes

mod failures;
mod outages;
mod rates;
mod region;
mod repair;
mod rewrite;
mod sweep;
mod window;

use crate::correlation::{Evaluation, Verdict};
use crate::history::{History, RegionAbility};
use crate::recovery::End;
use crate::time::{TimeDelta, Timestamp};
use crate::uptime::VerdictChange;
use std::ops::Range;

pub use failures::{RegionFailure, earlier_ends};
pub use rates::may_have_rate;
pub use repair::{KnownIncident, Repair, repairs};
pub use rewrite::{Correction, Rewrite, rewrite};
pub use window::{Cause, HOLD_MS, LATE_AFTER_MS, Mark, Window};

/// The record of a range.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Record {
    /// In order. The first one is at the start of the range.
    pub changes: Vec<VerdictChange>,
    /// The outages that touch the range, in order.
    pub outages: Vec<Outage>,
    /// The failures of regions that touch the range, in order.
    pub failures: Vec<RegionFailure>,
}

/// The time from the first failed check that completes the quorum to the first good check that ends
/// it. Pausing or deleting the monitor ends it too. Missing data does not.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Outage {
    pub started_at: Timestamp,
    /// `None`: it lasts beyond the range.
    pub ended_at: Option<Timestamp>,
    /// When every region was up after it, if that was before the next outage.
    pub all_up_at: Option<Timestamp>,
    /// The regions when the most of them were down.
    pub worst: Evaluation,
    /// No region failed for a while since the previous outage, so an incident would have resolved.
    pub follows_recovery: bool,
    /// It was shorter than an interval. Regions that fail one after the other overlap like this.
    pub is_brief: bool,
    /// How it ended. A deleted monitor counts as disabled.
    pub end: Option<End>,
}

/// Scattered failures overlap for less than this, ms.
const SHORTEST_NEWS_MS: TimeDelta = TimeDelta::from_millis(2_500);

impl Outage {
    /// Whether people hear of it afterwards, if the live verdict missed it with results in time.
    /// The end of a mere overlap would be a false all-clear.
    pub fn is_news(&self) -> bool {
        !self.is_brief && self.ended_at.is_none_or(|end| end - self.started_at >= SHORTEST_NEWS_MS)
    }
}

/// Computes the record within `window.range`.
///
/// `history` has the checks of `window.read`, in any order. `stored` has the verdicts that are
/// stored for that time. They give the state before the first check, and the verdicts that do not
/// come from checks: those of jobs and of `agree`.
pub fn record(mut history: History, stored: &[VerdictChange], window: &Window) -> Record {
    let checks = region::checks(&mut history, &window.read);
    let shown: Vec<RegionAbility> =
        checks.iter().flat_map(|(id, checks)| region::abilities(*id, checks)).collect();
    history.abilities.extend(shown);
    let before = verdict_at(stored, window.read.start);
    let rates = rates::Rates::find(&history, &checks);
    let states = checks.into_iter().map(|(region_id, checks)| {
        (region_id, region::states(&history, region_id, checks, before, window))
    });
    sweep::sweep(&history, (&states.collect(), &rates), stored, window)
}

/// The verdict of `changes` at a time.
pub fn verdict_at(changes: &[VerdictChange], at: Timestamp) -> Option<Verdict> {
    change_at(changes, at).and_then(|(_, verdict)| verdict)
}

fn change_at(changes: &[VerdictChange], at: Timestamp) -> Option<VerdictChange> {
    changes[..changes.partition_point(|(since, _)| *since <= at)].last().copied()
}

/// The changes within `range`, beginning with the verdict at its start, and without repetitions.
fn within(changes: &[VerdictChange], range: &Range<Timestamp>) -> Vec<VerdictChange> {
    let later = changes.iter().filter(|(at, _)| range.start < *at && *at < range.end);
    let mut found = vec![(range.start, verdict_at(changes, range.start))];
    found.extend(later);
    found.dedup_by_key(|(_, verdict)| *verdict);
    found
}
