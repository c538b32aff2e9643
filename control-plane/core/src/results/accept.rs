//! Validates a batch's rows against the checks that were requested from the agent.

use super::columns::{self, LONGEST_CHECK_US, unless};
use super::{
    AcceptedRange, AcceptedRow, AssignedSlots, ConfirmationOrder, NewMissed, NewResult,
    RejectedRow, SKEW_MS, missed_word,
};
use crate::correlation::{CheckReport, ConfirmationMark, SlotReport};
use crate::ids::{BootId, ConfirmationId, MonitorId};
use crate::time::{Micros, Timestamp, TimestampMicros};
use hyperverge_protocol::failure::FailureDetails;
use hyperverge_protocol::wire::{MissedReason, MissedSlots, ResultRow};
use std::collections::BTreeMap;

/// Validates result rows against one agent's assignments and confirmation requests in one region.
#[derive(Debug)]
pub struct RowValidator {
    /// The agent's assignments, keyed by monitor ID and revision.
    assigned: BTreeMap<(MonitorId, i64), Vec<AssignedSlots>>,
    confirmations: BTreeMap<ConfirmationId, ConfirmationOrder>,
    /// The host's boot ID, if the rows' times are relative to that boot rather than absolute.
    undated_boot: Option<BootId>,
    now: Timestamp,
}

impl RowValidator {
    /// Creates a validator from the current and past assignments and confirmation requests for the
    /// monitors in a batch.
    pub fn new(
        assigned: impl IntoIterator<Item = AssignedSlots>,
        confirmations: BTreeMap<ConfirmationId, ConfirmationOrder>,
        undated_boot: Option<BootId>,
        now: Timestamp,
    ) -> Self {
        let mut by_revision: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for slots in assigned {
            by_revision.entry((slots.monitor_id, slots.revision)).or_default().push(slots);
        }
        Self { assigned: by_revision, confirmations, undated_boot, now }
    }

    /// Validates a check result and converts it for storage.
    pub fn row(&self, row: &ResultRow) -> Result<AcceptedRow, RejectedRow> {
        let monitor_id = monitor_id(&row.monitor_id)?;
        let confirmation = self.confirmation(monitor_id, row)?;
        // Derive the due time from the slot, so that each slot has a single key regardless of the
        // time that the agent reports.
        let (revision, due_us) = match confirmation {
            Some(_) => (
                self.assigned(monitor_id, row.revision)?.0,
                TimestampMicros::from_micros(row.due_us),
            ),
            None => self.owned(monitor_id, row.revision, row.slot, row.slot)?,
        };
        self.check_times(monitor_id, revision, row)?;

        let (outcome, seen) = columns::seen(row)?;
        let (reason, message) = (seen.reason.clone(), seen.message.clone());
        let stored = NewResult {
            monitor_id,
            revision,
            slot: row.slot,
            // Undated slots are numbered from boot, so store the boot ID to keep different boots
            // from colliding.
            burst_id: confirmation
                .map(|mark| mark.id)
                .or(self.undated_boot.map(|boot| ConfirmationId::from_uuid(boot.as_uuid())))
                .unwrap_or(ConfirmationId::nil()),
            burst_index: confirmation.map_or(0, |mark| i64::from(mark.index)),
            due_us: if self.undated_boot.is_some() {
                TimestampMicros::from_micros(row.due_us)
            } else {
                due_us
            },
            ..seen
        };

        let report = self.undated_boot.is_none().then(|| {
            SlotReport::Check(CheckReport {
                slot: row.slot,
                confirmation,
                started_at: TimestampMicros::from_micros(row.started_us).floor_millis(),
                outcome,
                reason,
                message,
                failure: row.details.as_ref().and_then(FailureDetails::from_wire).map(Box::new),
            })
        });
        Ok(AcceptedRow { row: stored, outcome, report })
    }

    /// Returns the slot of the row's monitor that was in progress at time `at`, and that slot's due
    /// time.
    pub(super) fn slot_at(&self, row: &ResultRow, at: Timestamp) -> Option<(i64, Timestamp)> {
        let (_, assigned) = self.assigned(monitor_id(&row.monitor_id).ok()?, row.revision).ok()?;
        let slots = assigned.iter().map(|one| (one, one.slots.first_after(at) - 1));
        let begun = slots.filter(|(one, slot)| *slot >= one.first_slot);
        begun.max_by_key(|(one, _)| one.first_slot).map(|(one, slot)| (slot, one.slots.due(slot)))
    }

    /// Validates a range of missed slots and converts it for storage.
    pub fn missed(&self, missed: &MissedSlots) -> Result<AcceptedRange, RejectedRow> {
        let monitor_id = monitor_id(&missed.monitor_id)?;
        let (first_slot, last_slot) = (missed.first_slot, missed.last_slot);
        unless(first_slot <= last_slot, "last_slot", "must not be before first_slot")?;
        let (revision, _) = self.owned(monitor_id, missed.revision, first_slot, last_slot)?;
        let has_reason = missed.reason() != MissedReason::Unspecified;
        unless(has_reason, "reason", "must say why slots were missed")?;

        let word = missed_word(missed.reason()).filter(|_| self.undated_boot.is_none());
        let report = word.map(|word| SlotReport::Missed { last_slot, reason: word.to_owned() });
        let reason = i64::from(missed.reason);
        let range = NewMissed { monitor_id, revision, first_slot, last_slot, reason };
        let (_, due_us) = self.owned(monitor_id, missed.revision, first_slot, first_slot)?;
        let due_at = self.undated_boot.is_none().then_some(due_us.to_millis());
        Ok(AcceptedRange { range, due_at, report })
    }

    /// Validates a confirmation check and returns its round and index, or `None` for a scheduled
    /// check.
    ///
    /// The confirmation must have been requested from this agent, and the check must have started
    /// after the request.
    fn confirmation(
        &self,
        monitor_id: MonitorId,
        row: &ResultRow,
    ) -> Result<Option<ConfirmationMark>, RejectedRow> {
        if row.burst_id.is_empty() {
            unless(row.burst_index == 0, "burst_index", "must be 0 without a burst_id")?;
            return Ok(None);
        }

        let id = ConfirmationId::from_slice(&row.burst_id).ok();
        let order = id.and_then(|id| self.confirmations.get(&id)).filter(|order| {
            let asked = (order.monitor_id, order.revision.unsigned_abs());
            self.undated_boot.is_none() && asked == (monitor_id, row.revision)
        });
        let Some((order, id)) = order.zip(id) else {
            let rule = "must be of a burst that this agent was ordered for this monitor";
            return Err(RejectedRow { field: "burst_id", rule });
        };

        let indices = 1..=order.failures;
        unless(
            indices.contains(&row.burst_index),
            "burst_index",
            "must be 1 to the failures ordered",
        )?;

        let asked_us = order.asked_at.to_micros();
        unless(
            TimestampMicros::from_micros(row.started_us) >= asked_us,
            "started_us",
            "must not be before the confirmation checks were ordered",
        )?;
        Ok(Some(ConfirmationMark { id, index: row.burst_index }))
    }

    /// Looks up the agent's assignments for one revision of a monitor.
    fn assigned(
        &self,
        monitor_id: MonitorId,
        revision: u64,
    ) -> Result<(i64, &[AssignedSlots]), RejectedRow> {
        let revision = i64::try_from(revision).unwrap_or(-1);
        match self.assigned.get(&(monitor_id, revision)) {
            Some(assigned) => Ok((revision, assigned)),
            None => {
                let rule = "must be of an assignment this agent was given";
                Err(RejectedRow { field: "monitor_id", rule })
            }
        }
    }

    /// Verifies that a single assignment covers the whole slot range and that no slot is in the
    /// future.
    ///
    /// Returns the revision and the last slot's due time in microseconds.
    fn owned(
        &self,
        monitor_id: MonitorId,
        revision: u64,
        first_slot: i64,
        last_slot: i64,
    ) -> Result<(i64, TimestampMicros), RejectedRow> {
        let (revision, assigned) = self.assigned(monitor_id, revision)?;
        if self.undated_boot.is_some() {
            return Ok((revision, TimestampMicros::UNIX_EPOCH));
        }

        let has = |one: &&AssignedSlots| {
            first_slot >= one.first_slot
                && (one.last_slot.is_none_or(|last| last_slot <= last)
                    || self.is_continued(one, one.slots.due(last_slot)))
        };
        let Some(one) = assigned.iter().find(has) else {
            return Err(RejectedRow { field: "slot", rule: "must be one this agent owned" });
        };

        let due = one.slots.due(last_slot);
        unless(due <= self.now.saturating_add(SKEW_MS), "slot", "must not be in the future")?;
        Ok((revision, due.to_micros()))
    }

    /// Returns `true` if the agent was still assigned the monitor at `due`, under a later revision
    /// than `ended`.
    ///
    /// An unreachable agent doesn't learn of an edit, so it keeps checking the old revision.
    fn is_continued(&self, ended: &AssignedSlots, due: Timestamp) -> bool {
        let later = (ended.monitor_id, ended.revision + 1)..=(ended.monitor_id, i64::MAX);
        let mut later = self.assigned.range(later).flat_map(|(_, assigned)| assigned);
        later.any(|one| one.last_slot.is_none_or(|last| due < one.slots.due(last + 1)))
    }

    fn check_times(
        &self,
        monitor_id: MonitorId,
        revision: i64,
        row: &ResultRow,
    ) -> Result<(), RejectedRow> {
        let lasted = Micros::from_micros(row.ended_us.saturating_sub(row.started_us));
        unless(
            (Micros::ZERO..=LONGEST_CHECK_US).contains(&lasted),
            "ended_us",
            "must follow started_us within a day",
        )?;
        if self.undated_boot.is_some() {
            return Ok(());
        }

        let assigned = self.assigned.get(&(monitor_id, revision)).map_or(&[][..], Vec::as_slice);
        let tolerance = SKEW_MS.to_micros();
        if row.burst_id.is_empty() {
            let as_due = |one: &AssignedSlots| {
                one.slots
                    .due(row.slot)
                    .to_micros()
                    .abs_diff(TimestampMicros::from_micros(row.due_us))
                    <= Micros::from_secs(1)
            };
            unless(assigned.iter().any(as_due), "due_us", "must be when the slot is due")?;
        } else {
            let newest = |one: &AssignedSlots| {
                let from = one.slots.due(row.slot).saturating_sub(SKEW_MS);
                let to = one.slots.due(row.slot.saturating_add(1)).saturating_add(SKEW_MS);
                (from..=to).contains(&TimestampMicros::from_micros(row.started_us).floor_millis())
            };
            unless(assigned.iter().any(newest), "slot", "must be the newest that was due")?;
            unless(row.due_us == row.started_us, "due_us", "must be started_us in a burst")?;
        }

        unless(
            TimestampMicros::from_micros(row.started_us)
                >= TimestampMicros::from_micros(row.due_us).saturating_sub(tolerance),
            "started_us",
            "must not be before due_us",
        )?;
        let latest = self.now.to_micros().saturating_add(tolerance);
        unless(
            TimestampMicros::from_micros(row.ended_us) <= latest,
            "ended_us",
            "must not be in the future",
        )
    }
}

fn monitor_id(bytes: &[u8]) -> Result<MonitorId, RejectedRow> {
    let refused = |_| RejectedRow { field: "monitor_id", rule: "must be 16 bytes" };
    MonitorId::from_slice(bytes).map_err(refused)
}
