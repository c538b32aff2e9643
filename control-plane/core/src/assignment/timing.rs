//! Decides how a new assignment's schedule follows on from the previous assignment's.

use super::slots::LEAD_TIME;
use super::{Agent, CurrentAssignment, EndedAssignment, Slots};
use crate::overload::DELAYED_RESULT_THRESHOLD;
use crate::time::{TimeDelta, Timestamp};

/// Assignments are left unchanged if the clock moves backwards by less than this.
const CLOCK_ROLLBACK_TOLERANCE: TimeDelta = TimeDelta::from_secs(3);

/// When a new assignment's checks run. The fields match those of [`super::NewAssignment`].
#[derive(Debug, Clone, Copy)]
pub(super) struct Timing {
    pub(super) first_slot: i64,
    pub(super) takeover_slot: Option<i64>,
    pub(super) slots: Slots,
    pub(super) is_spread: bool,
    pub(super) predecessor_complete_through: Option<Timestamp>,
    pub(super) first_check: FirstCheck,
}

/// Whether an assignment's first check should run before its regular time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum FirstCheck {
    Regular,
    /// The region has never run this check. `latest_at` is when its previous check would have run.
    New {
        latest_at: Option<Timestamp>,
    },
    /// The region has no current result, and its slot numbers must continue.
    Resumed,
}

impl Timing {
    /// Starts a check that the region hasn't run before, replacing the `previous` schedule.
    pub(super) fn start(slots: Slots, previous: Option<Slots>, now: Timestamp) -> Self {
        let latest_at = previous.map(|previous| previous.due_at(previous.handover_slot(now)));
        let first_check = FirstCheck::New { latest_at };
        Self { first_check, ..Self::at_slot(slots.handover_slot(now), slots, true) }
    }

    /// Continues the schedule of an assignment that has ended, without assigning any slot twice.
    pub(super) fn resume(ended: &EndedAssignment, revision: i64, now: Timestamp) -> Self {
        let mut slots = ended.slots.without_expedited_check();
        // A first check needs an unused slot number. Agents number each revision separately, so an
        // edit can make room for it.
        if ended.revision != revision && slots.handover_slot(now) - 1 <= ended.last_slot {
            slots.anchor_ms -= slots.interval_ms;
        }

        let first_slot = handover_slot_after(slots, ended.last_slot, now);
        let has_unused_slot = first_slot - 1 > ended.last_slot;
        let first_check = if has_unused_slot { FirstCheck::Resumed } else { FirstCheck::Regular };
        Self { first_check, ..Self::at_slot(first_slot, slots, ended.is_spread) }
    }

    /// Moves the schedule from `assignee` to another agent.
    pub(super) fn hand_over(
        current: &CurrentAssignment,
        assignee: Option<&Agent>,
        now: Timestamp,
    ) -> Self {
        let keeps_first_check =
            current.is_first_check_pending(now) && !current.is_too_far_ahead(now);
        let slots =
            if keeps_first_check { current.slots } else { current.slots.without_expedited_check() };
        let first_slot = handover_slot_after(slots, current.first_slot - 1, now);
        Self {
            predecessor_complete_through: current.complete_through(assignee),
            ..Self::at_slot(first_slot, slots, current.is_spread)
        }
    }

    /// Continues the same check on the same agent under a new revision. The assignment keeps its
    /// first slot, so that the agent's reporting progress still applies.
    ///
    /// Returns `None` if the agent may never have received `current`. It would then skip the first
    /// check, and its progress would be mistaken for a success.
    pub(super) fn inherit(
        current: &CurrentAssignment,
        agent: &Agent,
        now: Timestamp,
    ) -> Option<Self> {
        let held_since = current.assigned_at.min(current.slots.due_at(current.first_slot));
        let is_received = agent.complete_through >= Some(held_since);
        (is_received || current.is_first_check_pending(now)).then(|| Self {
            takeover_slot: Some(current.slots.handover_slot(now).max(current.first_slot)),
            predecessor_complete_through: current.predecessor_complete_through,
            ..Self::at_slot(current.first_slot, current.slots, current.is_spread)
        })
    }

    /// Moves the schedule to the phase of `target`, or returns `None` if that isn't safe yet.
    ///
    /// Each slot keeps its number and only moves earlier. So no gap between checks grows, and the
    /// results of an agent that still follows the old schedule stay valid.
    pub(super) fn rephase(
        current: &CurrentAssignment,
        agent: &Agent,
        target: Slots,
        now: Timestamp,
    ) -> Option<Self> {
        let Slots { anchor_ms: anchor, interval_ms: interval, .. } = current.slots;
        // The region's state rests on this progress until the next check, so it must be recent.
        let max_lag = DELAYED_RESULT_THRESHOLD.min(interval / 2);
        let complete_through =
            current.complete_through(Some(agent)).filter(|at| (now - *at).abs() <= max_lag)?;

        let first_slot = current.slots.first_after(now);
        let mut slots =
            Slots::new(anchor - (anchor - target.anchor_ms).rem_euclid(interval), interval);
        if slots.handover_slot(now) > first_slot {
            slots.first_due_ms = Some(current.slots.due_at(first_slot));
        }

        (first_slot > current.first_slot).then(|| Self {
            predecessor_complete_through: Some(complete_through),
            ..Self::at_slot(first_slot, slots, true)
        })
    }

    fn at_slot(first_slot: i64, slots: Slots, is_spread: bool) -> Self {
        Self {
            first_slot,
            takeover_slot: None,
            slots,
            is_spread,
            predecessor_complete_through: None,
            first_check: FirstCheck::Regular,
        }
    }
}

impl CurrentAssignment {
    /// Returns `true` if the clock must have moved backwards since the assignment was made.
    pub(super) fn is_too_far_ahead(&self, now: Timestamp) -> bool {
        let next_slot = self.takeover_slot.unwrap_or(self.first_slot);
        is_too_far_ahead(self.slots.without_expedited_check(), next_slot, now)
    }

    /// Returns this assignment as it will be if it is ended at `now`.
    pub(super) fn to_ended(&self, now: Timestamp) -> EndedAssignment {
        let Self { monitor_id, region_id, revision, slots, is_spread, .. } = *self;
        let last_slot = slots.handover_slot(now) - 1;
        EndedAssignment { monitor_id, region_id, revision, last_slot, slots, is_spread }
    }

    fn is_first_check_pending(&self, now: Timestamp) -> bool {
        self.slots.handover_slot(now) <= self.first_slot
    }

    /// Returns the time up to which all results have arrived, or `None` if the agent is considered
    /// unreliable.
    fn complete_through(&self, assignee: Option<&Agent>) -> Option<Timestamp> {
        if assignee.is_some_and(|agent| agent.distrusted) {
            return None;
        }
        match assignee.and_then(|agent| agent.complete_through) {
            Some(time) if time >= self.slots.due_at(self.first_slot) => Some(time),
            _ => self.predecessor_complete_through,
        }
    }
}

/// Returns the number of the first check after `last_assigned` that a new agent can take over. If
/// the clock moved backwards, this may instead be a check that was already assigned.
fn handover_slot_after(slots: Slots, last_assigned: i64, now: Timestamp) -> i64 {
    let earliest_slot = slots.handover_slot(now);
    if is_too_far_ahead(slots, last_assigned + 1, now) {
        earliest_slot
    } else {
        earliest_slot.max(last_assigned + 1)
    }
}

fn is_too_far_ahead(slots: Slots, slot: i64, now: Timestamp) -> bool {
    let max_due_at =
        now + LEAD_TIME.min(slots.interval_ms) + slots.interval_ms + CLOCK_ROLLBACK_TOLERANCE;
    slots.due_at(slot) > max_due_at
}
