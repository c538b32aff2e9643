//! The scheduling state of one assignment: its next slot, waiting slot and queue membership.

use super::{Assigned, Ticket};
use crate::missed::{Missed, MissedReason};
use hyperverge_protocol::limits::ASSIGNMENT_LEAD_TIME;
use uuid::Uuid;

const LEAD_MS: i64 = ASSIGNMENT_LEAD_TIME.as_millis() as i64;

/// A slot that is due and has not started.
#[derive(Debug, Clone, Copy)]
pub(super) struct Waiting {
    pub(super) slot: i64,
    pub(super) due_ms: i64,
    pub(super) ticket: Ticket,
    /// Whether the slot belongs in the rate-limited queue for late slots.
    pub(super) late: bool,
    /// Why the slot is late. Reported as the reason if the slot ends up being missed.
    pub(super) found_late: Option<MissedReason>,
    /// The slot is missed if it hasn't started by this time.
    pub(super) until_ms: i64,
}

/// The queue that a waiting slot is in.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Queue {
    Ready,
    Late,
}

#[derive(Debug)]
pub(super) struct Entry<C> {
    pub(super) assigned: Assigned<C>,
    /// The first slot that is not yet due.
    pub(super) next_slot: i64,
    /// The last slot that this agent runs, set once the assignment has been removed.
    pub(super) last_slot: Option<i64>,
    pub(super) waiting: Option<Waiting>,
    /// Number of running checks.
    pub(super) in_flight: usize,
    /// Start time of the most recently started check.
    pub(super) started_boot_ms: i64,
    /// Whether the last check was slow.
    pub(super) slow: bool,
    /// Whether the last check failed.
    pub(super) failing: bool,
    /// Start time of the check that determined `is_failing`.
    seen_boot_ms: i64,
    /// Index of the target host in the schedule's target list.
    pub(super) target: usize,
    /// Whether slots elapsed while the agent was stopped or had no valid assignment set.
    pub(super) was_away: bool,
    /// The entry's position in the ready queue, which it keeps until one of its slots starts.
    pub(super) place: Option<u64>,
    in_ready: bool,
    in_late: bool,
}

impl<C> Assigned<C> {
    /// Returns the monitor ID and revision, which identify a sequence of slot numbers.
    pub(super) fn series(&self) -> (Uuid, u64) {
        (self.monitor, self.revision)
    }

    /// Returns `true` if `other` uses the same slot numbering.
    pub(super) fn is_same_series(&self, other: &Self) -> bool {
        (self.series(), self.anchor_ms, self.interval_ms)
            == (other.series(), other.anchor_ms, other.interval_ms)
    }

    /// Returns this agent's last slot, given that a set issued at `issued_ms` moves the assignment
    /// to another agent.
    pub(super) fn last_before(&self, issued_ms: i64) -> i64 {
        self.slot_at(issued_ms.saturating_add(LEAD_MS.min(self.interval_ms)))
    }
}

impl<C> Entry<C> {
    /// Creates an entry for a new assignment, skipping slots up to `resumed_ms`, which a previous
    /// process already reported.
    pub(super) fn fresh(assigned: Assigned<C>, target: usize, resumed_ms: Option<i64>) -> Self {
        let resumed = resumed_ms.map(|through| assigned.slot_at(through) + 1);
        let next_slot = resumed.map_or(assigned.first_slot, |slot| slot.max(assigned.first_slot));
        Self {
            assigned,
            next_slot,
            last_slot: None,
            waiting: None,
            in_flight: 0,
            started_boot_ms: i64::MIN,
            slow: false,
            failing: false,
            seen_boot_ms: i64::MIN,
            target,
            was_away: true,
            place: None,
            in_ready: false,
            in_late: false,
        }
    }

    /// Carries the entry over to a new set that still contains its assignment.
    pub(super) fn renewed(self, assigned: Assigned<C>, target: usize) -> Self {
        // If no slot has been due yet, allow an earlier first slot, in case the clock was stepped
        // back.
        let has_begun = self.next_slot > self.assigned.first_slot;
        let known = if has_begun { self.next_slot } else { i64::MIN };
        let next_slot = known.max(assigned.first_slot);
        Self { assigned, next_slot, last_slot: None, target, ..self.unqueued() }
    }

    /// Sets the final slot of an assignment that is absent from the new set.
    pub(super) fn ending(self, issued_ms: i64) -> Self {
        // If an earlier set already removed the assignment, keep the final slot from that set.
        let last = self.last_slot.unwrap_or_else(|| self.assigned.last_before(issued_ms));
        Self { last_slot: Some(last), ..self.unqueued() }
    }

    /// Clears the in-flight count and queue flags, which the schedule then rebuilds.
    fn unqueued(self) -> Self {
        Self { in_flight: 0, in_ready: false, in_late: false, ..self }
    }

    /// Returns `true` if the entry has no more slots to run.
    pub(super) fn is_over(&self) -> bool {
        self.waiting.is_none() && self.last_slot.is_some_and(|last| self.next_slot > last)
    }

    /// Copies the slow and failing flags from the previous revision's entry.
    pub(super) fn succeeds(mut self, old: &Self) -> Self {
        self.slow = old.slow;
        self.failing = old.failing;
        self
    }

    /// Continues from `old` when only a revision's timing changed, so that no slot runs twice.
    pub(super) fn never_before(mut self, old: &Self) -> Self {
        self.place = old.place;
        self.next_slot = self.next_slot.max(old.next_slot);
        self.succeeds(old)
    }

    /// Returns when the next slot is due.
    ///
    /// A retired entry is due once more after its last slot, so that a slot that is still waiting
    /// can be reported as missed. After that, this returns `None`.
    pub(super) fn next_due_ms(&self) -> Option<i64> {
        let goes_on = self.last_slot.is_none_or(|last| self.next_slot <= last.saturating_add(1));
        goes_on.then(|| self.assigned.due_ms(self.next_slot))
    }

    pub(super) fn missed(&self, first: i64, last: i64, reason: MissedReason) -> Missed {
        let Assigned { monitor, revision, .. } = self.assigned;
        Missed { monitor, revision, first, last, reason }
    }

    pub(super) fn has_started(&mut self, boot_ms: i64) {
        self.in_flight += 1;
        self.started_boot_ms = self.started_boot_ms.max(boot_ms);
    }

    /// Records a finished check. If two checks overlapped, the one that started later determines
    /// `is_failing`.
    pub(super) fn has_ended(&mut self, started_boot_ms: i64, slow: bool, succeeded: Option<bool>) {
        self.in_flight = self.in_flight.saturating_sub(1);
        self.slow = slow;
        if let Some(succeeded) = succeeded
            && started_boot_ms >= self.seen_boot_ms
        {
            self.seen_boot_ms = started_boot_ms;
            self.failing = !succeeded;
        }
    }

    /// Marks the entry as being in `queue`. Returns `false` if it was already queued.
    pub(super) fn join_queue(&mut self, queue: Queue) -> bool {
        let standing = match queue {
            Queue::Ready => &mut self.in_ready,
            Queue::Late => &mut self.in_late,
        };
        !std::mem::replace(standing, true)
    }

    /// Marks the entry as removed from `queue`, and returns its waiting slot if that slot can
    /// start. If not, the entry keeps its queue position.
    pub(super) fn leave(&mut self, queue: Queue) -> Option<Waiting> {
        match queue {
            Queue::Ready => self.in_ready = false,
            Queue::Late => self.in_late = false,
        }
        let belongs = |waiting: &Waiting| waiting.late == (queue == Queue::Late);
        let next = self.waiting.filter(|waiting| self.in_flight == 0 && belongs(waiting));
        if next.is_some() && queue == Queue::Ready {
            self.place = None;
        }
        next
    }

    pub(super) fn leave_queues(&mut self) {
        self.place = None;
        self.in_ready = false;
        self.in_late = false;
    }
}
