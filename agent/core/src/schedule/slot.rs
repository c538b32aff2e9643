//! Inputs and outputs of the schedule.

use super::confirmation::ConfirmationCheck;
use crate::missed::MissedRange;
use std::collections::BTreeSet;
use std::sync::Arc;
use uuid::Uuid;

/// A monitor assigned to this agent. `check` is the caller's data for running the check.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AssignedMonitor<C> {
    pub monitor: Uuid,
    pub revision: u64,
    pub anchor_ms: i64,
    /// Time between scheduled checks. At least 1 ms.
    pub interval_ms: i64,
    /// Sequence number of the first scheduled check that this agent runs.
    pub first_slot: i64,
    /// Overrides the due time of the first check, to start it partway through its interval.
    pub first_due_ms: Option<i64>,
    /// The host to connect to. Monitors with the same host share a concurrency limit.
    pub target: Arc<str>,
    /// The host on which overdue checks are paced. It differs from `target` behind a proxy.
    pub paced_host: Arc<str>,
    /// The number of tokens that a check takes (`pacing::check_cost`).
    pub cost: i64,
    pub check: C,
}

impl<C> AssignedMonitor<C> {
    /// Returns the control plane time at which check number `slot` is due.
    pub fn due_ms(&self, slot: i64) -> i64 {
        let start = self.anchor_ms.saturating_add(slot.saturating_mul(self.interval_ms.max(1)));
        let end = start.saturating_add(self.interval_ms);
        let first = self.first_due_ms.filter(|first| (start..end).contains(first));
        first.unwrap_or(start)
    }

    /// Returns the number of the latest scheduled check that is due at `control_ms`.
    pub fn slot_at(&self, control_ms: i64) -> i64 {
        let slot = control_ms.saturating_sub(self.anchor_ms).div_euclid(self.interval_ms.max(1));
        if self.due_ms(slot) > control_ms { slot.saturating_sub(1) } else { slot }
    }
}

/// The current time on both the control plane's clock and the boot clock.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Now {
    pub control_ms: i64,
    pub boot_ms: i64,
}

/// The checks that the agent reported before it restarted. Checks with a future time are ignored,
/// because they mean that the clock has since been set back.
#[derive(Debug, Clone, Default)]
pub struct ResumeState {
    /// All checks due up to this time have a stored result or were reported as missed.
    pub complete_through_ms: Option<i64>,
    /// Checks due after `complete_through_ms` that are already stored in a batch, as
    /// `(monitor, revision, slot)`.
    pub reported_slots: BTreeSet<(Uuid, u64, i64)>,
}

/// Identifies a started check until it is finished or abandoned.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Ticket(pub(super) u64);

/// A scheduled check or confirmation check that should start now.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DueCheck<C> {
    pub ticket: Ticket,
    pub monitor: Uuid,
    pub revision: u64,
    /// The sequence number of the scheduled check. A confirmation check uses the number of the
    /// latest check that is due.
    pub slot: i64,
    /// When the check was due. A confirmation check uses its start time.
    pub due_ms: i64,
    pub confirmation: Option<ConfirmationCheck>,
    pub check: C,
}

/// An action for the caller to perform.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Effect<C> {
    Start(DueCheck<C>),
    Missed(MissedRange),
}
