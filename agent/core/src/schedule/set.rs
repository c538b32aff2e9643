//! Updates the schedule for a new assignment set or a backward clock step.

use super::{AssignedMonitor, Effect, Entry, MissedReason, Now, ResumeState, Schedule, SeriesKey};
use crate::limits::{CLOCK_JUMP_THRESHOLD_MS, MAX_SLOT_WAIT_MS};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Maps each target host in an assignment set to its index.
type TargetIndices = BTreeMap<Arc<str>, usize>;

impl<C: Clone> Schedule<C> {
    /// Applies monitor assignments that were issued at `issued_ms` (control plane time) and are
    /// valid until `expires_boot_ms`.
    ///
    /// Monitors whose revision and timing are unchanged keep their queue position. Unassigned
    /// monitors and superseded revisions keep running until the new agent or revision takes over,
    /// at a time derived from `issued_ms`.
    pub fn set_assignments(
        &mut self,
        assignments: Vec<AssignedMonitor<C>>,
        issued_ms: i64,
        expires_boot_ms: i64,
        now: Now,
    ) {
        if self.stopped {
            return;
        }
        let was_idle = std::mem::replace(&mut self.idle, false);
        self.expires_boot_ms = expires_boot_ms;
        self.resume_state.clamp_to(now.control_ms);

        let mut old_entries: BTreeMap<SeriesKey, Entry<C>> = BTreeMap::new();
        for mut entry in self.entries.drain(..) {
            entry.was_inactive |= was_idle;
            old_entries.insert(entry.assignment.series_key(), entry);
        }
        self.entries.reserve_exact(assignments.len());
        self.upcoming_checks.clear();
        self.overdue_queue.clear();

        let mut targets = TargetIndices::new();
        let mut seen_monitors = BTreeSet::new();
        for assignment in assignments {
            if seen_monitors.insert(assignment.monitor) {
                let entry =
                    self.build_entry(assignment, &mut old_entries, &mut targets, now.control_ms);
                self.entries.push(entry);
            }
        }

        for entry in old_entries.into_values() {
            let mut entry = entry.retire(issued_ms);
            entry.target_index = intern_target(&mut targets, &entry.assignment.target);
            let last_slot = entry.last_slot.unwrap_or(i64::MAX);
            // Checks after `last_slot` are run by another agent, or under a newer revision of the
            // monitor.
            if let Some(waiting) = entry.waiting_slot.take_if(|waiting| waiting.slot > last_slot) {
                self.outstanding_checks.remove(&(waiting.due_ms, waiting.ticket));
            }
            if !entry.is_finished() {
                self.entries.push(entry);
            }
        }

        self.reindex(&targets);
        self.clamp_deadlines(i64::MIN, i64::MAX);
        self.handle_timeout(now);
    }

    /// Builds the schedule entry for an assigned monitor, reusing state from `old_entries` where
    /// possible.
    fn build_entry(
        &mut self,
        assignment: AssignedMonitor<C>,
        old_entries: &mut BTreeMap<SeriesKey, Entry<C>>,
        targets: &mut TargetIndices,
        now_ms: i64,
    ) -> Entry<C> {
        let series = assignment.series_key();
        let target = intern_target(targets, &assignment.target);
        match old_entries.remove(&series) {
            Some(entry) if entry.assignment.is_same_series(&assignment) => {
                // The monitor may have been unassigned and then reassigned before its last check
                // ran. Report any skipped checks as missed.
                let last_skipped_slot = entry
                    .last_slot
                    .map(|last_skipped_slot| last_skipped_slot.min(assignment.first_slot - 1));
                if let Some(last) = last_skipped_slot.filter(|last| entry.next_slot <= *last) {
                    let missed = entry.missed_range(entry.next_slot, last, MissedReason::Stopped);
                    self.effects.push_back(Effect::Missed(missed));
                }
                entry.carry_over(assignment, target)
            }
            Some(mut entry) => {
                if let Some(waiting) = entry.waiting_slot.take() {
                    let missed = self.to_missed_range(&entry, waiting, MissedReason::Stopped);
                    self.effects.push_back(Effect::Missed(missed));
                    self.outstanding_checks.remove(&(waiting.due_ms, waiting.ticket));
                }
                self.new_entry(assignment, target, now_ms).continue_from(&entry)
            }
            None => {
                let entry = self.new_entry(assignment, target, now_ms);
                let previous_revision =
                    old_entries.range((series.0, u64::MIN)..=(series.0, u64::MAX)).next_back();
                match previous_revision {
                    Some((_, previous)) => entry.inherit_status(previous),
                    None => entry,
                }
            }
        }
    }

    fn new_entry(
        &mut self,
        assignment: AssignedMonitor<C>,
        target: usize,
        now_ms: i64,
    ) -> Entry<C> {
        let latest_due_slot = assignment.slot_at(now_ms.saturating_add(CLOCK_JUMP_THRESHOLD_MS));
        self.resume_state.forget_after(assignment.series_key(), latest_due_slot);
        Entry::new(assignment, target, self.resume_state.complete_through_ms)
    }

    /// Rebuilds all state that refers to entries or targets by index.
    fn reindex(&mut self, targets: &TargetIndices) {
        let mut indices = BTreeMap::new();
        for entry_index in 0..self.entries.len() {
            indices.insert(self.entries[entry_index].assignment.series_key(), entry_index);
            self.schedule_next_slot(entry_index);
        }

        self.admission.clear(targets.len());
        for running in self.running_checks.values_mut() {
            running.entry_index = indices.get(&(running.monitor, running.revision)).copied();
            if let Some(entry_index) = running.entry_index {
                self.entries[entry_index].on_check_started(running.started_boot_ms);
            }
            running.target_index = targets.get(&running.host).copied();
            if let Some(target) = running.target_index {
                self.admission.restore_target_in_flight(target);
            }
        }

        let entries = &self.entries;
        self.confirmations.reindex(|monitor, revision| {
            let entry_index = *indices.get(&(monitor, revision))?;
            entries[entry_index].last_slot.is_none().then_some(entry_index)
        });
        (0..self.entries.len()).for_each(|entry_index| self.enqueue(entry_index));
    }

    /// Handles control plane time stepping back to `now_ms`.
    ///
    /// Checks scheduled after `now_ms` run again even if they were already reported, so that
    /// monitoring does not pause. The control plane keeps the first result for each scheduled
    /// check.
    pub(super) fn rewind(&mut self, now_ms: i64) {
        for entry_index in 0..self.entries.len() {
            let entry = &mut self.entries[entry_index];
            let latest_due_slot = entry.assignment.slot_at(now_ms);
            let next_slot = entry.next_slot.min(latest_due_slot.saturating_add(1));
            entry.next_slot = next_slot.max(entry.assignment.first_slot);
            // The clock moved back, so the agent or revision that takes over this monitor can start
            // earlier. Move this entry's last check earlier too.
            entry.last_slot = entry.last_slot.map(|last| last.min(latest_due_slot));
            if let Some(waiting) =
                entry.waiting_slot.take_if(|waiting| waiting.slot > latest_due_slot)
            {
                self.outstanding_checks.remove(&(waiting.due_ms, waiting.ticket));
            }
            let series = entry.assignment.series_key();
            self.resume_state.forget_after(series, latest_due_slot);
        }

        self.resume_state.clamp_to(now_ms);
        self.processed_through_ms = Some(now_ms);
        self.upcoming_checks.clear();
        (0..self.entries.len()).for_each(|entry_index| self.schedule_next_slot(entry_index));
        self.clamp_deadlines(i64::MIN, now_ms.saturating_add(MAX_SLOT_WAIT_MS));
    }
}

fn intern_target(targets: &mut TargetIndices, host: &Arc<str>) -> usize {
    let count = targets.len();
    *targets.entry(host.clone()).or_insert(count)
}

impl ResumeState {
    /// Discards progress beyond `now_ms`, which must have been recorded before a backward clock
    /// step.
    fn clamp_to(&mut self, now_ms: i64) {
        self.complete_through_ms = self.complete_through_ms.map(|through| through.min(now_ms));
    }

    /// Forgets that a monitor revision's checks after number `slot` were already reported.
    fn forget_after(&mut self, (monitor, revision): SeriesKey, slot: i64) {
        let later_range =
            (monitor, revision, slot.saturating_add(1))..=(monitor, revision, i64::MAX);
        let future_slots: Vec<_> = self.reported_slots.range(later_range).copied().collect();
        for key in future_slots {
            self.reported_slots.remove(&key);
        }
    }
}
