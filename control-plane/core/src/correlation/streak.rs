//! Counts successes and failures in a row of one monitor in one region, and derives its state.
//!
//! A region that is steadily up has no row, so steady success costs nothing. A row appears with the
//! first result that is not a plain success. It is deleted with the plain success after the region
//! is up again. In between, it keeps the streak across agents, processes and restarts.
//!
//! Two counters hold three kinds of streaks. At most one counter is above 0:
//!
//! - `failures` counts failures or inconclusive observations; `reason` says which. Failures make
//!   the region down, inconclusive observations make it unknown.
//! - `successes` counts towards leaving down (any success) or degraded (plain successes). In an up
//!   region it counts degraded successes in a row.
//!
//! The order of observations is that of their start. Checks of one monitor may run at the same
//! time, such as a confirmation check beside one that hangs, and may end in another order. A late
//! report joins the streak that it belongs to, see [`StreakCounter::step`].

use super::{ConfirmationMark, ConfirmationMarks, DISTRUSTED, RegionState, Thresholds};
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::failure::{FailureDetails};
use hyperverge_protocol::outcome::Outcome;
use serde::{Deserialize, Serialize};

/// Observations older than this never change a state, ms.
pub const HISTORY_AFTER_MS: TimeDelta = TimeDelta::from_mins(10);
/// An observation further in the future comes from before the clock was set back, ms. The clock
/// error of an agent is smaller.
const AHEAD_MS: TimeDelta = TimeDelta::from_secs(10);

/// The stored state of a region that is not steadily up.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StateRow {
    pub revision: i64,
    pub state: RegionState,
    /// Start of the first observation of the streak that led to `state`. `None`: before the stored
    /// data begins.
    pub since: Option<Timestamp>,
    pub failures: u32,
    pub successes: u32,
    pub streak_began: Option<Timestamp>,
    pub newest_slot: i64,
    /// Start of the newest counted observation, conclusive or not.
    pub newest_at: Option<Timestamp>,
    /// Start of the newest observation that broke a streak, such as a success after failures.
    /// Observations that started before it belong to no streak.
    pub broken_at: Option<Timestamp>,
    /// The counted checks of the newest confirmation.
    #[serde(rename = "burst")]
    pub confirmation: Option<ConfirmationMarks>,
    /// Start of the newest conclusive observation.
    pub observed_at: Option<Timestamp>,
    pub reason: Option<String>,
    pub message: Option<String>,
    /// The details behind `message`, if the agent sent any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<Box<FailureDetails>>,
}

impl StateRow {
    /// Resets the state when a distrusted agent is trusted again. Only the place in the order
    /// stays, and the next check decides the state.
    #[must_use]
    pub fn without_votes(self) -> Self {
        Self { reason: Some(DISTRUSTED.to_owned()), broken_at: self.newest_at, ..self.unknown() }
    }

    /// Resets the state to unknown, and keeps the place in the order.
    fn unknown(self) -> Self {
        Self {
            state: RegionState::Unknown,
            since: None,
            failures: 0,
            successes: 0,
            streak_began: None,
            observed_at: None,
            reason: None,
            message: None,
            failure: None,
            ..self
        }
    }

    /// Ends the present streak.
    fn break_streak(&mut self) {
        (self.failures, self.successes, self.streak_began) = (0, 0, None);
        self.broken_at = self.newest_at;
    }

    /// The state that the counted failures lead to. `None` without failures.
    fn counts(&self) -> Option<RegionState> {
        let no_vote = self.reason.as_deref().is_some_and(is_inconclusive);
        let leads_to = if no_vote { RegionState::Unknown } else { RegionState::Down };
        (self.failures > 0).then_some(leads_to)
    }
}

/// The result of one check.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CheckReport {
    /// For a confirmation check, the newest slot that was due when it started.
    pub slot: i64,
    /// `None` for a scheduled check.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[serde(rename = "burst")]
    pub confirmation: Option<ConfirmationMark>,
    pub started_at: Timestamp,
    pub outcome: Outcome,
    pub reason: Option<String>,
    pub message: Option<String>,
    /// The details behind `message`, if the agent sent any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<Box<FailureDetails>>,
}

/// A report about one monitor in one region.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum SlotReport {
    /// Recorded histories use this name.
    #[serde(rename = "Sight")]
    Check(CheckReport),
    /// Slots that were due but not checked, with the reason.
    Missed { last_slot: i64, reason: String },
}

impl SlotReport {
    /// The slot it is about, or the last of them.
    pub fn slot(&self) -> i64 {
        match self {
            Self::Check(check) => check.slot,
            Self::Missed { last_slot, .. } => *last_slot,
        }
    }

    /// Reports are counted in this order. A scheduled check starts some time after its slot was
    /// due, and a confirmation check may start in between.
    pub fn order(&self) -> (i64, Timestamp) {
        match self {
            Self::Check(check) => (check.slot, check.started_at),
            Self::Missed { last_slot, .. } => (*last_slot, Timestamp::MIN),
        }
    }

    /// Whether it is the success of a scheduled check. That changes nothing in a steady monitor.
    pub fn is_plain(&self) -> bool {
        self.check().is_some_and(|it| it.outcome == Outcome::Ok && it.confirmation.is_none())
    }

    /// Whether it is a scheduled check that is too old to change a state.
    pub fn is_history(&self, now: Timestamp) -> bool {
        self.check()
            .is_some_and(|it| it.confirmation.is_none() && now - it.started_at > HISTORY_AFTER_MS)
    }

    /// The check, unless slots were missed.
    pub fn check(&self) -> Option<&CheckReport> {
        match self {
            Self::Check(check) => Some(check),
            Self::Missed { .. } => None,
        }
    }
}

/// The newest stored observation of a region without a row.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Newest {
    /// The newest slot whose scheduled check is stored.
    pub slot: i64,
    /// When the newest check started, scheduled or not.
    pub started_at: Timestamp,
}

impl CheckReport {
    /// The state that enough such results in a row lead to. `None` for a success.
    fn leads_to(&self) -> Option<RegionState> {
        match self.outcome {
            Outcome::Ok | Outcome::Degraded => None,
            Outcome::Fail if !self.reason.as_deref().is_some_and(is_inconclusive) => {
                Some(RegionState::Down)
            }
            Outcome::Fail | Outcome::Policy | Outcome::Unsupported => Some(RegionState::Unknown),
        }
    }
}

/// Whether a report was counted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Taken {
    Counted,
    /// Out of order or too late. It appears in the timeline, but does not change the state.
    History,
}

/// The reason of a check that got no token.
pub const TOKEN_SERVER: &str = "token_server";

/// Whether a reason is about something else than the target.
pub fn is_inconclusive(reason: &str) -> bool {
    reason.starts_with("policy")
        || reason.starts_with("unsupported")
        || matches!(reason, "agent_fault" | TOKEN_SERVER)
}

/// Counts the reports of one monitor, region and revision, in the order of [`SlotReport::order`].
#[derive(Debug, Clone)]
pub struct StreakCounter {
    revision: i64,
    thresholds: Thresholds,
    row: Option<StateRow>,
    newest: Option<Newest>,
}

impl StreakCounter {
    /// Starts with the stored state. `newest` matters only without a row.
    pub fn new(
        revision: i64,
        thresholds: Thresholds,
        row: Option<StateRow>,
        newest: Option<Newest>,
    ) -> Self {
        // Another revision checks something else, so the streak ends here.
        let row = row.filter(|row| row.revision == revision);
        Self { revision, thresholds, row, newest }
    }

    /// The row after the reports counted so far.
    pub fn row(&self) -> Option<&StateRow> {
        self.row.as_ref()
    }

    /// The row to store. `None`: steadily up, or no data yet.
    pub fn into_row(self) -> Option<StateRow> {
        self.row
    }

    /// Counts one report at `now`.
    ///
    /// Each check counts once. A scheduled check counts only if no check of its slot or of a later
    /// one was counted. A confirmation check is recognised by its index.
    ///
    /// A failure that started before the newest counted check can still join the present failures,
    /// unless a success started after it. A success never changes what started after it.
    pub fn step(&mut self, step: &SlotReport, now: Timestamp) -> Taken {
        self.forget_the_future(now);
        match step {
            SlotReport::Missed { last_slot, reason } => {
                if self.newest_slot().is_some_and(|slot| *last_slot <= slot) {
                    return Taken::History;
                }
                self.missed(*last_slot, reason);
            }
            SlotReport::Check(check) => {
                if now - check.started_at > HISTORY_AFTER_MS || self.is_known(check) {
                    return Taken::History;
                }
                let newest_at = match &self.row {
                    Some(row) => row.newest_at,
                    None => self.newest.map(|newest| newest.started_at),
                };
                match newest_at.filter(|at| check.started_at <= *at) {
                    Some(newest_at) => return self.count_late_report(check, newest_at),
                    None => self.count_check(check),
                }
            }
        }
        Taken::Counted
    }

    /// Forgets times in the future, which come from before the clock was set back. Otherwise new
    /// results would not count until the clock reaches those times.
    fn forget_the_future(&mut self, now: Timestamp) {
        let ahead = |at: Timestamp| at.saturating_since(now) > AHEAD_MS;
        self.newest = self.newest.filter(|newest| !ahead(newest.started_at));
        if let Some(row) = self.row.take_if(|row| row.newest_at.is_some_and(ahead)) {
            let row = StateRow { newest_at: None, broken_at: None, confirmation: None, ..row };
            self.row = Some(StateRow { newest_slot: i64::MIN, ..row.unknown() });
        }
    }

    /// The newest slot that was counted.
    pub fn newest_slot(&self) -> Option<i64> {
        match &self.row {
            Some(row) => Some(row.newest_slot),
            None => self.newest.map(|newest| newest.slot),
        }
    }

    fn is_known(&self, check: &CheckReport) -> bool {
        match check.confirmation {
            None => self.newest_slot().is_some_and(|slot| check.slot <= slot),
            Some(mark) => {
                let marks = self.row.as_ref().and_then(|row| row.confirmation);
                marks.is_some_and(|marks| marks.holds(mark))
            }
        }
    }

    /// Counts a check that started before the newest counted one.
    fn count_late_report(&mut self, check: &CheckReport, newest_at: Timestamp) -> Taken {
        let slot = self.newest_slot_with(check);
        let Some(row) = &mut self.row else { return Taken::History };
        let apart = newest_at - check.started_at > self.thresholds.stale_after_ms;
        if apart || row.broken_at.is_some_and(|at| check.started_at <= at) {
            return Taken::History;
        }
        let began = row.streak_began;
        match check.leads_to() {
            Some(leads_to) if row.counts() == Some(leads_to) => {
                row.failures = row.failures.saturating_add(1);
                row.streak_began = began.map(|at| at.min(check.started_at));
                if row.state == leads_to && row.since == began {
                    row.since = row.streak_began;
                }
                move_down(row, leads_to, self.thresholds.fail_after);
            }
            // It splits the streak. The number of failures after it is not stored, but the newest
            // is one.
            _ => {
                row.broken_at = Some(check.started_at);
                if row.failures > 0 && began.is_some_and(|at| at < check.started_at) {
                    (row.failures, row.streak_began) = (1, Some(newest_at));
                }
            }
        }
        row.newest_slot = row.newest_slot.max(slot);
        row.confirmation = ConfirmationMarks::overtaken(row.confirmation, check.confirmation);
        Taken::Counted
    }

    fn missed(&mut self, last_slot: i64, reason: &str) {
        if let Some(row) = &mut self.row {
            row.newest_slot = last_slot;
            return;
        }
        let mut row = self.fresh(last_slot, None);
        row.reason = Some(reason.to_owned());
        self.row = Some(row);
    }

    fn count_check(&mut self, check: &CheckReport) {
        let leads_to = check.leads_to();
        self.end_stale_streak(check.started_at);
        let slot = self.newest_slot_with(check);
        self.row = match (leads_to, self.row.take()) {
            (None, None) if check.outcome == Outcome::Ok => None,
            (None, Some(row)) if check.outcome == Outcome::Ok => self.succeeded(row, check),
            (leads_to, row) => {
                let row = row.unwrap_or_else(|| self.fresh(slot, Some(check.started_at)));
                Some(match leads_to {
                    Some(leads_to) => self.failed(row, check, leads_to),
                    None => self.degraded(row, check),
                })
            }
        };
        if let Some(row) = &mut self.row {
            row.newest_slot = slot;
            row.newest_at = Some(check.started_at);
            row.confirmation = ConfirmationMarks::newest(row.confirmation, check.confirmation);
            if leads_to != Some(RegionState::Unknown) {
                row.observed_at = Some(check.started_at);
            }
            if leads_to.is_none() {
                row.broken_at = Some(check.started_at);
            }
        }
        self.newest = Some(Newest { slot, started_at: check.started_at });
    }

    /// The newest slot after `check` is counted. A confirmation check does not stand for its slot,
    /// whose scheduled check may still come.
    fn newest_slot_with(&self, check: &CheckReport) -> i64 {
        match check.confirmation {
            None => check.slot,
            Some(_) => self.newest_slot().unwrap_or(check.slot - 1),
        }
    }

    /// A new row. The region was steadily up if there is a recent observation, and unknown
    /// otherwise.
    fn fresh(&self, slot: i64, started_at: Option<Timestamp>) -> StateRow {
        let recent = |newest: &Newest| {
            started_at.is_none_or(|at| at - newest.started_at <= self.thresholds.stale_after_ms)
        };
        let broken_at = self.newest.map(|newest| newest.started_at);
        let newest = self.newest.filter(recent);
        StateRow {
            revision: self.revision,
            state: if newest.is_some() { RegionState::Up } else { RegionState::Unknown },
            since: None,
            failures: 0,
            successes: 0,
            streak_began: None,
            newest_slot: slot,
            newest_at: newest.map(|newest| newest.started_at),
            broken_at,
            confirmation: None,
            observed_at: newest.map(|newest| newest.started_at),
            reason: None,
            message: None,
            failure: None,
        }
    }

    /// Ends a streak whose newest observation is stale.
    fn end_stale_streak(&mut self, started_at: Timestamp) {
        let stale_after = self.thresholds.stale_after_ms;
        let Some(row) = &mut self.row else { return };
        let Some(observed_at) = row.observed_at else { return };
        if started_at - observed_at > stale_after {
            if row.state != RegionState::Unknown {
                row.state = RegionState::Unknown;
                row.since = Some(observed_at.saturating_add(stale_after));
            }
            row.break_streak();
        }
    }

    fn failed(&self, mut row: StateRow, check: &CheckReport, leads_to: RegionState) -> StateRow {
        if row.counts().is_some_and(|counted| counted != leads_to) {
            row.break_streak();
        }
        row.successes = 0;
        row.failures = row.failures.saturating_add(1);
        if row.failures == 1 {
            row.streak_began = Some(check.started_at);
        }
        row.reason.clone_from(&check.reason);
        row.message.clone_from(&check.message);
        row.failure.clone_from(&check.failure);
        move_down(&mut row, leads_to, self.thresholds.fail_after);
        row
    }

    fn degraded(&self, mut row: StateRow, check: &CheckReport) -> StateRow {
        let needed = match row.state {
            RegionState::Down => Some(self.thresholds.recover_after),
            RegionState::Up => Some(self.thresholds.fail_after),
            // One result is enough after a time without data.
            RegionState::Unknown => Some(1),
            RegionState::Degraded => None,
        };
        if let Some(needed) = needed {
            count_success(&mut row, check.started_at);
            row = move_after(row, needed, RegionState::Degraded);
        } else {
            (row.failures, row.successes, row.streak_began) = (0, 0, None);
        }
        // A region that is still down keeps the reason of its failure.
        if row.state != RegionState::Down {
            row.reason.clone_from(&check.reason);
            row.message.clone_from(&check.message);
            row.failure.clone_from(&check.failure);
        }
        row
    }

    fn succeeded(&self, mut row: StateRow, check: &CheckReport) -> Option<StateRow> {
        let needed = match row.state {
            // Too few failures to change the state keep the row for one more success. So a missing
            // row means that the newest two checks succeeded.
            RegionState::Up => {
                let failed = row.failures > 0;
                (row.failures, row.successes, row.streak_began) = (0, 0, None);
                (row.reason, row.message) = (None, None);
                row.failure = None;
                return failed.then_some(row);
            }
            RegionState::Unknown => 1,
            RegionState::Down | RegionState::Degraded => self.thresholds.recover_after,
        };
        count_success(&mut row, check.started_at);
        let mut row = move_after(row, needed, RegionState::Up);
        if row.state == RegionState::Up {
            (row.reason, row.message) = (None, None);
            row.failure = None;
        }
        Some(row)
    }
}

/// Changes the state after enough failures.
fn move_down(row: &mut StateRow, state: RegionState, needed: u32) {
    if row.failures >= needed && row.state != state {
        row.state = state;
        row.since = row.streak_began;
    }
}

fn count_success(row: &mut StateRow, started_at: Timestamp) {
    row.failures = 0;
    row.successes = row.successes.saturating_add(1);
    if row.successes == 1 {
        row.streak_began = Some(started_at);
    }
}

/// Changes the state after enough successes. The row of a region that is up again stays for one
/// more observation, because the verdict needs its `since`.
fn move_after(mut row: StateRow, needed: u32, state: RegionState) -> StateRow {
    if row.successes >= needed {
        row.state = state;
        row.since = row.streak_began;
        (row.successes, row.streak_began) = (0, None);
    }
    row
}
