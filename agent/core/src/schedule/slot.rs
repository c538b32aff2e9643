//! Inputs and outputs of the schedule.

use super::burst::BurstCheck;
use crate::missed::Missed;
use std::collections::BTreeSet;
use std::sync::Arc;
use uuid::Uuid;

/// A monitor that this agent checks. `check` is what the caller needs to run it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Assigned<C> {
    pub monitor: Uuid,
    pub revision: u64,
    pub anchor_ms: i64,
    /// Milliseconds, at least 1.
    pub interval_ms: i64,
    /// The first slot this agent owns.
    pub first_slot: i64,
    /// When the first slot is due, if that is later than its beginning.
    pub first_due_ms: Option<i64>,
    /// The host to check. Monitors of the same host share a limit.
    pub target: Arc<str>,
    pub check: C,
}

impl<C> Assigned<C> {
    /// When `slot` is due, control-plane time.
    pub fn due_ms(&self, slot: i64) -> i64 {
        let begins = self.anchor_ms.saturating_add(slot.saturating_mul(self.interval_ms.max(1)));
        let ends = begins.saturating_add(self.interval_ms);
        let first = self.first_due_ms.filter(|first| (begins..ends).contains(first));
        first.unwrap_or(begins)
    }

    /// The newest slot that is due at `control_ms`.
    pub fn slot_at(&self, control_ms: i64) -> i64 {
        let slot = control_ms.saturating_sub(self.anchor_ms).div_euclid(self.interval_ms.max(1));
        if self.due_ms(slot) > control_ms { slot.saturating_sub(1) } else { slot }
    }
}

/// Both clocks at one moment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Now {
    pub control_ms: i64,
    pub boot_ms: i64,
}

/// What an earlier process has reported. Anything later than the current time is ignored, because
/// then the clock was set back.
#[derive(Debug, Clone, Default)]
pub struct Resume {
    /// Slots up to this time are sealed or reported as missed.
    pub complete_through_ms: Option<i64>,
    /// Later slots that are sealed too.
    pub sealed: BTreeSet<(Uuid, u64, i64)>,
}

/// Identifies a started check until it is finished or abandoned.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Ticket(pub(super) u64);

/// A check to start, of a slot or of a burst.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Due<C> {
    pub ticket: Ticket,
    pub monitor: Uuid,
    pub revision: u64,
    /// For a confirmation check, the newest slot that is due.
    pub slot: i64,
    /// For a confirmation check, the current time.
    pub due_ms: i64,
    pub burst: Option<BurstCheck>,
    pub check: C,
}

/// What the caller must do.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Effect<C> {
    Start(Due<C>),
    Missed(Missed),
}
