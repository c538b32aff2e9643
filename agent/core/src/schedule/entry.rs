//! The scheduling state of one assigned monitor: its next check, any check that is waiting to
//! start, and the queues it is in.

use super::{AssignedMonitor, Ticket};
use crate::missed::{MissedRange, MissedReason};
use hyperverge_protocol::limits::ASSIGNMENT_LEAD_TIME;
use uuid::Uuid;

const HANDOVER_LEAD_MS: i64 = ASSIGNMENT_LEAD_TIME.as_millis() as i64;

/// A scheduled check that is due but has not started.
#[derive(Debug, Clone, Copy)]
pub(super) struct WaitingSlot {
    pub(super) slot: i64,
    pub(super) due_ms: i64,
    pub(super) ticket: Ticket,
    /// Whether the check belongs in the rate-limited queue for overdue checks.
    pub(super) is_overdue: bool,
    /// Why the check is overdue. Reported as the reason if the check ends up being missed.
    pub(super) overdue_reason: Option<MissedReason>,
    /// Whether the check is overdue, and the monitor's next check is too far away to skip this one.
    pub(super) must_catch_up: bool,
    /// The check is reported as missed if it hasn't started by this time, unless it must catch up.
    pub(super) deadline_ms: i64,
}

/// The queue in which a due check waits to start.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Queue {
    Ready,
    Overdue,
}

#[derive(Debug)]
pub(super) struct Entry<C> {
    pub(super) assignment: AssignedMonitor<C>,
    /// Sequence number of the first scheduled check that is not yet due.
    pub(super) next_slot: i64,
    /// Sequence number of the last check that this agent runs. Set once the monitor has been
    /// unassigned.
    pub(super) last_slot: Option<i64>,
    pub(super) waiting_slot: Option<WaitingSlot>,
    /// Number of running checks.
    pub(super) in_flight: usize,
    /// Start time of the most recently started check.
    pub(super) started_boot_ms: i64,
    /// Whether the last check was slow.
    pub(super) is_slow: bool,
    /// Whether the last check failed.
    pub(super) is_failing: bool,
    /// Number of checks that must still pass before a success is routine.
    pub(super) checks_until_routine: u8,
    /// Start time of the check that determined `is_failing`.
    last_result_start_ms: i64,
    /// Index of the target host in the schedule's target list.
    pub(super) target_index: usize,
    /// Whether checks became due while the agent was stopped or had no valid assignments.
    pub(super) was_inactive: bool,
    /// The entry's position in the ready queue, which it keeps until one of its scheduled checks
    /// starts.
    pub(super) queue_position: Option<u64>,
    in_ready_queue: bool,
    in_overdue_queue: bool,
}

impl<C> AssignedMonitor<C> {
    /// Returns the monitor ID and revision. Scheduled checks are numbered separately for each such
    /// pair.
    pub(super) fn series_key(&self) -> (Uuid, u64) {
        (self.monitor, self.revision)
    }

    /// Returns `true` if `other` has the same monitor, revision and timing, so that its checks are
    /// numbered identically.
    pub(super) fn is_same_series(&self, other: &Self) -> bool {
        (self.series_key(), self.anchor_ms, self.interval_ms)
            == (other.series_key(), other.anchor_ms, other.interval_ms)
    }

    /// Returns the number of the last check that this agent runs if the monitor is reassigned to
    /// another agent at `issued_ms`.
    pub(super) fn last_slot_before_handover(&self, issued_ms: i64) -> i64 {
        self.slot_at(issued_ms.saturating_add(HANDOVER_LEAD_MS.min(self.interval_ms)))
    }
}

impl<C> Entry<C> {
    /// Creates an entry for a newly assigned monitor. Checks due up to `reported_through_ms` are
    /// skipped, because the agent reported them before it restarted.
    pub(super) fn new(
        assignment: AssignedMonitor<C>,
        target_index: usize,
        reported_through_ms: Option<i64>,
    ) -> Self {
        let first_unreported_slot =
            reported_through_ms.map(|through_ms| assignment.slot_at(through_ms) + 1);
        let next_slot = first_unreported_slot
            .map_or(assignment.first_slot, |slot| slot.max(assignment.first_slot));
        Self {
            assignment,
            next_slot,
            last_slot: None,
            waiting_slot: None,
            in_flight: 0,
            started_boot_ms: i64::MIN,
            is_slow: false,
            is_failing: false,
            checks_until_routine: 1,
            last_result_start_ms: i64::MIN,
            target_index,
            was_inactive: true,
            queue_position: None,
            in_ready_queue: false,
            in_overdue_queue: false,
        }
    }

    /// Updates the entry for a monitor that is still assigned after the assignments change.
    pub(super) fn carry_over(self, assignment: AssignedMonitor<C>, target_index: usize) -> Self {
        // If no check has been due yet, allow the first check to move earlier, in case the clock
        // was stepped back.
        let has_started = self.next_slot > self.assignment.first_slot;
        let min_slot = if has_started { self.next_slot } else { i64::MIN };
        let next_slot = min_slot.max(assignment.first_slot);
        Self { assignment, next_slot, last_slot: None, target_index, ..self.reset_queue_state() }
    }

    /// Sets the last check to run for a monitor that is no longer assigned to this agent.
    pub(super) fn retire(self, issued_ms: i64) -> Self {
        // If an earlier update already unassigned the monitor, keep the last check that was chosen
        // then.
        let final_slot =
            self.last_slot.unwrap_or_else(|| self.assignment.last_slot_before_handover(issued_ms));
        Self { last_slot: Some(final_slot), ..self.reset_queue_state() }
    }

    /// Clears the in-flight count and queue flags, which the schedule then rebuilds.
    fn reset_queue_state(self) -> Self {
        Self { in_flight: 0, in_ready_queue: false, in_overdue_queue: false, ..self }
    }

    /// Returns `true` if the entry has no more checks to run.
    pub(super) fn is_finished(&self) -> bool {
        self.waiting_slot.is_none() && self.last_slot.is_some_and(|last| self.next_slot > last)
    }

    /// Copies the slow and failing flags from the previous revision's entry.
    pub(super) fn inherit_status(mut self, old: &Self) -> Self {
        self.is_slow = old.is_slow;
        self.is_failing = old.is_failing;
        self.checks_until_routine = old.checks_until_routine.max(1);
        self
    }

    /// Resumes from `old` when a monitor's timing changed but its revision didn't, so that no check
    /// runs twice.
    pub(super) fn continue_from(mut self, old: &Self) -> Self {
        self.queue_position = old.queue_position;
        self.next_slot = self.next_slot.max(old.next_slot);
        self.inherit_status(old)
    }

    /// Returns when the next check is due.
    ///
    /// If the monitor was removed from this agent, returns one extra due time after its last check,
    /// and then `None`. The extra wake-up lets the scheduler report the last check as missed if it
    /// still hasn't started.
    pub(super) fn next_due_ms(&self) -> Option<i64> {
        let has_next = self.last_slot.is_none_or(|last| self.next_slot <= last.saturating_add(1));
        has_next.then(|| self.assignment.due_ms(self.next_slot))
    }

    pub(super) fn missed_range(
        &self,
        first_slot: i64,
        last_slot: i64,
        reason: MissedReason,
    ) -> MissedRange {
        let AssignedMonitor { monitor, revision, .. } = self.assignment;
        MissedRange { monitor, revision, first_slot, last_slot, reason }
    }

    pub(super) fn on_check_started(&mut self, boot_ms: i64) {
        self.in_flight += 1;
        self.started_boot_ms = self.started_boot_ms.max(boot_ms);
    }

    /// Records a finished check. If two checks overlapped, the one that started later determines
    /// `is_failing`.
    pub(super) fn on_check_finished(
        &mut self,
        started_boot_ms: i64,
        is_slow: bool,
        succeeded: Option<bool>,
    ) {
        self.in_flight = self.in_flight.saturating_sub(1);
        self.is_slow = is_slow;
        if let Some(succeeded) = succeeded
            && started_boot_ms >= self.last_result_start_ms
        {
            self.last_result_start_ms = started_boot_ms;
            self.is_failing = !succeeded;
        }
    }

    /// Marks the entry as being in `queue`. Returns `false` if it was already queued.
    pub(super) fn join_queue(&mut self, queue: Queue) -> bool {
        let is_queued = match queue {
            Queue::Ready => &mut self.in_ready_queue,
            Queue::Overdue => &mut self.in_overdue_queue,
        };
        !std::mem::replace(is_queued, true)
    }

    /// Marks the entry as removed from `queue`, and returns its waiting check if that check can
    /// start. If not, the entry keeps its queue position.
    pub(super) fn leave_queue(&mut self, queue: Queue) -> Option<WaitingSlot> {
        match queue {
            Queue::Ready => self.in_ready_queue = false,
            Queue::Overdue => self.in_overdue_queue = false,
        }
        let startable_slot = self.startable_slot(queue);
        if startable_slot.is_some() && queue == Queue::Ready {
            self.queue_position = None;
        }
        startable_slot
    }

    /// Returns the waiting check, if it belongs in `queue` and no other check is running.
    pub(super) fn startable_slot(&self, queue: Queue) -> Option<WaitingSlot> {
        let matches_queue = |waiting: &WaitingSlot| waiting.is_overdue == (queue == Queue::Overdue);
        self.waiting_slot.filter(|waiting| self.in_flight == 0 && matches_queue(waiting))
    }

    pub(super) fn leave_all_queues(&mut self) {
        self.queue_position = None;
        self.in_ready_queue = false;
        self.in_overdue_queue = false;
    }
}
