//! Queues scheduled checks as they become due, and expires those that wait too long.

use super::{Entry, MissedReason, Queue, Schedule, WaitingSlot};
use crate::limits::{LATE_THRESHOLD_MS, LONG_INTERVAL_MS, MAX_SLOT_WAIT_MS};
use crate::missed::MissedRange;
use crate::schedule::Effect;
use std::cmp::Reverse;

impl<C: Clone> Schedule<C> {
    /// Queues every check that is due. Skipped checks are reported as missed with `reason`.
    pub(super) fn queue_due_slots(&mut self, now_ms: i64, reason: MissedReason) {
        while let Some(&Reverse((due_ms, entry_index))) = self.upcoming_checks.peek() {
            if due_ms > now_ms {
                break;
            }
            self.upcoming_checks.pop();
            self.advance_entry(entry_index, now_ms, reason);
        }
    }

    /// Advances one monitor to `now_ms`, queueing its latest due check and reporting older checks
    /// as missed.
    fn advance_entry(&mut self, entry_index: usize, now_ms: i64, reason: MissedReason) {
        self.drop_waiting_slot(entry_index, reason);
        let entry = &mut self.entries[entry_index];
        let reason =
            if std::mem::take(&mut entry.was_inactive) { MissedReason::Stopped } else { reason };
        let latest_due_slot = entry.assignment.slot_at(now_ms);
        let first_due_slot =
            std::mem::replace(&mut entry.next_slot, latest_due_slot.saturating_add(1));
        let final_slot = entry.last_slot.unwrap_or(i64::MAX);
        self.report_missed_range(
            entry_index,
            first_due_slot,
            final_slot.min(latest_due_slot - 1),
            reason,
        );
        self.schedule_next_slot(entry_index);

        let entry = &self.entries[entry_index];
        let key = (entry.assignment.monitor, entry.assignment.revision, latest_due_slot);
        if latest_due_slot > final_slot || self.resume_state.reported_slots.remove(&key) {
            return;
        }

        let due_ms = entry.assignment.due_ms(latest_due_slot);
        let next_due_ms = entry.assignment.due_ms(entry.next_slot);
        let ticket = self.allocate_ticket();
        let is_overdue = now_ms.saturating_sub(due_ms) > LATE_THRESHOLD_MS;
        let overdue_reason = is_overdue.then_some(reason);
        let deadline_ms = now_ms.saturating_add(MAX_SLOT_WAIT_MS);
        let waiting_slot = WaitingSlot {
            slot: latest_due_slot,
            due_ms,
            ticket,
            is_overdue,
            overdue_reason,
            must_catch_up: is_overdue && next_due_ms.saturating_sub(now_ms) > LONG_INTERVAL_MS,
            deadline_ms,
        };
        self.entries[entry_index].waiting_slot = Some(waiting_slot);
        self.outstanding_checks.insert((due_ms, ticket));
        self.wait_deadlines.push_back((deadline_ms, entry_index, ticket));
        self.enqueue(entry_index);
    }

    /// Schedules a wakeup for the monitor's next check.
    pub(super) fn schedule_next_slot(&mut self, entry_index: usize) {
        if let Some(due_ms) = self.entries[entry_index].next_due_ms() {
            self.upcoming_checks.push(Reverse((due_ms, entry_index)));
        }
    }

    /// Reports the checks numbered `first..=last` as missed, except for those that a previous
    /// process already reported.
    fn report_missed_range(
        &mut self,
        entry_index: usize,
        mut first: i64,
        last: i64,
        reason: MissedReason,
    ) {
        if first > last {
            return;
        }

        let assignment = &self.entries[entry_index].assignment;
        let key = |slot| (assignment.monitor, assignment.revision, slot);
        let already_reported: Vec<_> =
            self.resume_state.reported_slots.range(key(first)..=key(last)).copied().collect();
        for reported_key in already_reported {
            if first < reported_key.2 {
                let missed =
                    self.entries[entry_index].missed_range(first, reported_key.2 - 1, reason);
                self.effects.push_back(Effect::Missed(missed));
            }
            first = reported_key.2 + 1;
            self.resume_state.reported_slots.remove(&reported_key);
        }
        if first <= last {
            let missed = self.entries[entry_index].missed_range(first, last, reason);
            self.effects.push_back(Effect::Missed(missed));
        }
    }

    /// Removes the monitor's waiting check, if any, and reports it as missed.
    pub(super) fn drop_waiting_slot(&mut self, entry_index: usize, reason: MissedReason) {
        if let Some(waiting) = self.entries[entry_index].waiting_slot.take() {
            let missed = self.to_missed_range(&self.entries[entry_index], waiting, reason);
            self.effects.push_back(Effect::Missed(missed));
            self.outstanding_checks.remove(&(waiting.due_ms, waiting.ticket));
        }
    }

    /// Builds the record that reports a check as missed because it never started. An overdue check
    /// is reported with the cause of its delay instead of `reason`.
    pub(super) fn to_missed_range(
        &self,
        entry: &Entry<C>,
        waiting_slot: WaitingSlot,
        reason: MissedReason,
    ) -> MissedRange {
        entry.missed_range(
            waiting_slot.slot,
            waiting_slot.slot,
            waiting_slot.overdue_reason.unwrap_or(reason),
        )
    }

    /// Reports waiting checks that are past their deadline as missed. Each monitor keeps its queue
    /// position for its next check.
    pub(super) fn expire_waiting_slots(&mut self, now_ms: i64) {
        while let Some(&(deadline_ms, entry_index, ticket)) = self.wait_deadlines.front() {
            let entry = &self.entries[entry_index];
            let waiting = entry.waiting_slot.filter(|slot| slot.ticket == ticket);
            if waiting.is_some() && deadline_ms > now_ms {
                break;
            }
            self.wait_deadlines.pop_front();
            let Some(waiting) = waiting else { continue };
            if waiting.must_catch_up && entry.last_slot.is_none() {
                // The check keeps waiting, but no longer holds back the other monitors' results.
                self.outstanding_checks.remove(&(waiting.due_ms, ticket));
            } else {
                self.drop_waiting_slot(entry_index, MissedReason::Overload);
            }
        }
    }

    /// Clamps every waiting check's deadline to the given range, and rebuilds the deadline queue.
    pub(super) fn clamp_deadlines(&mut self, min_ms: i64, max_ms: i64) {
        let mut deadlines = Vec::new();
        for (entry_index, entry) in self.entries.iter_mut().enumerate() {
            if let Some(waiting) = &mut entry.waiting_slot {
                waiting.deadline_ms = waiting.deadline_ms.max(min_ms).min(max_ms);
                deadlines.push((waiting.deadline_ms, entry_index, waiting.ticket));
            }
        }
        deadlines.sort_unstable();
        self.wait_deadlines = deadlines.into();
    }

    /// Adds a monitor to the ready or overdue queue, if it has a waiting check and no running
    /// check.
    pub(super) fn enqueue(&mut self, entry_index: usize) {
        let entry = &mut self.entries[entry_index];
        let Some(waiting) = entry.waiting_slot else { return };
        if entry.in_flight > 0 {
            return;
        }

        if waiting.is_overdue {
            if entry.join_queue(Queue::Overdue) {
                let next_ms = entry.assignment.due_ms(entry.next_slot);
                self.overdue_queue.push(entry_index, next_ms, waiting.must_catch_up);
            }
        } else if entry.join_queue(Queue::Ready) {
            entry.queue_position =
                Some(self.admission.enqueue(entry_index, entry.queue_position, entry.is_slow));
        }
    }

    /// Moves overdue checks to the ready queue, as their turns come.
    pub(super) fn promote_overdue_checks(&mut self, now_ms: i64) {
        self.overdue_queue.clamp_next_start(now_ms);
        while self.admission.has_capacity()
            && let Some(entry_index) = self.overdue_queue.pop(&self.entries, now_ms)
        {
            let entry = &mut self.entries[entry_index];
            if let Some(waiting) = entry.leave_queue(Queue::Overdue) {
                entry.waiting_slot = Some(WaitingSlot { is_overdue: false, ..waiting });
                self.enqueue(entry_index);
            }
        }
    }
}
