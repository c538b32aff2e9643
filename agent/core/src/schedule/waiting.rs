//! Queues slots as they become due, and expires those that wait too long.

use super::{Entry, MissedReason, Queue, Schedule, Waiting};
use crate::limits::{HOLD_MS, LATE_MS, LATE_PER_SECOND, LATE_WITHIN_MS, PATIENT_MS};
use crate::missed::Missed;
use crate::schedule::Effect;
use std::cmp::Reverse;

/// Default delay between starting late slots. Idle time earns at most this much credit.
const PACE_MS: i64 = 1_000 / LATE_PER_SECOND;

impl<C: Clone> Schedule<C> {
    /// Queues every slot that is due. Skipped slots are reported as missed with `reason`.
    pub(super) fn open_due(&mut self, now_ms: i64, reason: MissedReason) {
        let late = self.late.len();
        while let Some(&Reverse((due_ms, position))) = self.heap.peek() {
            if due_ms > now_ms {
                break;
            }
            self.heap.pop();
            self.open_slots(position, now_ms, reason);
        }

        if self.late.len() > late {
            let patient = self.late.iter().take_while(|(due, _)| is_patient(*due, now_ms)).count();
            let most = i64::try_from(patient).unwrap_or(i64::MAX).max(1);
            self.late_pace_ms = (LATE_WITHIN_MS / most).clamp(1, PACE_MS);
        }
    }

    /// Advances one entry to `now_ms`, queueing its latest due slot and reporting older slots as
    /// missed.
    fn open_slots(&mut self, position: usize, now_ms: i64, reason: MissedReason) {
        self.close(position, reason);
        let entry = &mut self.entries[position];
        let reason =
            if std::mem::take(&mut entry.was_away) { MissedReason::Stopped } else { reason };
        let latest = entry.assigned.slot_at(now_ms);
        let first = std::mem::replace(&mut entry.next_slot, latest.saturating_add(1));
        let last = entry.last_slot.unwrap_or(i64::MAX);
        self.miss_range(position, first, last.min(latest - 1), reason);
        self.expect(position);

        let entry = &self.entries[position];
        let key = (entry.assigned.monitor, entry.assigned.revision, latest);
        if latest > last || self.resume.sealed.remove(&key) {
            return;
        }

        let due_ms = entry.assigned.due_ms(latest);
        let ticket = self.ticket();
        let late = now_ms.saturating_sub(due_ms) > LATE_MS;
        let found_late = late.then_some(reason);
        let until_ms = now_ms.saturating_add(HOLD_MS);
        let waiting = Waiting { slot: latest, due_ms, ticket, late, found_late, until_ms };
        self.entries[position].waiting = Some(waiting);
        self.open.insert((due_ms, ticket));
        self.holds.push_back((until_ms, position, ticket));
        self.enqueue(position);
    }

    /// Schedules a wakeup for the entry's next slot.
    pub(super) fn expect(&mut self, position: usize) {
        if let Some(due_ms) = self.entries[position].next_due_ms() {
            self.heap.push(Reverse((due_ms, position)));
        }
    }

    /// Reports `first..=last` as missed, except for slots that a previous process already reported.
    fn miss_range(&mut self, position: usize, mut first: i64, last: i64, reason: MissedReason) {
        if first > last {
            return;
        }

        let assigned = &self.entries[position].assigned;
        let key = |slot| (assigned.monitor, assigned.revision, slot);
        let sealed: Vec<_> = self.resume.sealed.range(key(first)..=key(last)).copied().collect();
        for done in sealed {
            if first < done.2 {
                let missed = self.entries[position].missed(first, done.2 - 1, reason);
                self.effects.push_back(Effect::Missed(missed));
            }
            first = done.2 + 1;
            self.resume.sealed.remove(&done);
        }
        if first <= last {
            let missed = self.entries[position].missed(first, last, reason);
            self.effects.push_back(Effect::Missed(missed));
        }
    }

    /// Removes the entry's waiting slot, if any, and reports it as missed.
    pub(super) fn close(&mut self, position: usize, reason: MissedReason) {
        if let Some(waiting) = self.entries[position].waiting.take() {
            let missed = self.missed(&self.entries[position], waiting, reason);
            self.effects.push_back(Effect::Missed(missed));
            self.open.remove(&(waiting.due_ms, waiting.ticket));
        }
    }

    /// Builds the missed range for a waiting slot. If the slot was late, the original cause
    /// overrides `reason`.
    pub(super) fn missed(
        &self,
        entry: &Entry<C>,
        waiting: Waiting,
        reason: MissedReason,
    ) -> Missed {
        entry.missed(waiting.slot, waiting.slot, waiting.found_late.unwrap_or(reason))
    }

    /// Reports slots that are past their deadline as missed. Their entries keep their queue
    /// positions for the next slot.
    pub(super) fn give_up(&mut self, now_ms: i64) {
        while let Some(&(until_ms, position, ticket)) = self.holds.front() {
            let waits = self.entries[position].waiting.is_some_and(|it| it.ticket == ticket);
            if waits && until_ms > now_ms {
                break;
            }
            self.holds.pop_front();
            if waits {
                self.close(position, MissedReason::Overload);
            }
        }
    }

    /// Clamps every waiting slot's deadline to the given range, and rebuilds the deadline queue.
    pub(super) fn hold_again(&mut self, (least_ms, most_ms): (i64, i64)) {
        let mut holds = Vec::new();
        for (position, entry) in self.entries.iter_mut().enumerate() {
            if let Some(waiting) = &mut entry.waiting {
                waiting.until_ms = waiting.until_ms.max(least_ms).min(most_ms);
                holds.push((waiting.until_ms, position, waiting.ticket));
            }
        }
        holds.sort_unstable();
        self.holds = holds.into();
    }

    /// Adds an entry to the ready or late queue, if it has a waiting slot and no running check.
    pub(super) fn enqueue(&mut self, position: usize) {
        let entry = &mut self.entries[position];
        let Some(waiting) = entry.waiting else { return };
        if entry.in_flight > 0 {
            return;
        }

        if waiting.late {
            if entry.join_queue(Queue::Late) {
                // Prioritise the entry whose next slot is furthest away.
                let next_ms = entry.assigned.due_ms(entry.next_slot);
                self.late.insert((Reverse(next_ms), position));
            }
        } else if entry.join_queue(Queue::Ready) {
            entry.place = Some(self.admission.join(position, entry.place, entry.slow));
        }
    }

    /// Moves late slots to the ready queue, subject to the rate limit.
    pub(super) fn admit_late(&mut self, now_ms: i64) {
        // Clamp the next start time, so that a suspend or clock step causes neither a burst of
        // starts nor a long wait.
        self.late_next_ms = self.late_next_ms.clamp(now_ms - PACE_MS, now_ms + PACE_MS);
        while self.admission.has_room() && self.late_next_ms <= now_ms {
            let Some((next_ms, position)) = self.late.pop_first() else { break };
            let entry = &mut self.entries[position];
            if let Some(waiting) = entry.leave(Queue::Late) {
                entry.waiting = Some(Waiting { late: false, ..waiting });
                self.enqueue(position);
                let patient = is_patient(next_ms, now_ms);
                self.late_next_ms += if patient { self.late_pace_ms } else { PACE_MS };
            }
        }
    }
}

/// Returns `true` if the monitor's next slot is so far away that its late slot shouldn't be
/// skipped.
fn is_patient(Reverse(next_ms): Reverse<i64>, now_ms: i64) -> bool {
    next_ms.saturating_sub(now_ms) > PATIENT_MS
}
