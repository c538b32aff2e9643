//! Step 4: decides which rows of a batch are accepted, and what is stored of them.
//!
//! An agent may only report what it was asked to check: the slots of its assignments, and
//! confirmation checks. [`RowValidator`] compares each row with both. A rejected row is counted,
//! and the others are stored.

mod accept;
mod boot;
mod columns;

use crate::assignment::Slots;
use crate::correlation::SlotReport;
use crate::ids::{ConfirmationId, MonitorId};
use crate::time::{Micros, TimeDelta, Timestamp, TimestampMicros};
use hyperverge_protocol::outcome::Outcome;
use hyperverge_protocol::wire::MissedReason;

pub use accept::RowValidator;
pub use boot::Boot;
pub use columns::seen;

/// How far the clock of an agent may be off, ms.
pub const SKEW_MS: TimeDelta = TimeDelta::from_secs(5);

/// Slots of one monitor that an agent was asked to check.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AssignedSlots {
    pub monitor_id: MonitorId,
    pub revision: i64,
    pub slots: Slots,
    pub first_slot: i64,
    /// `None` while the assignment lasts.
    pub last_slot: Option<i64>,
}

/// A confirmation that an agent was asked for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ConfirmationOrder {
    pub monitor_id: MonitorId,
    pub revision: i64,
    /// The agent stops after this many checks without a success.
    pub failures: u32,
    pub asked_at: Timestamp,
}

/// The rule that a row broke.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("{field} {rule}")]
pub struct RejectedRow {
    pub field: &'static str,
    pub rule: &'static str,
}

/// A row to store, and what it reports to the correlation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AcceptedRow {
    pub row: NewResult,
    pub outcome: Outcome,
    /// `None` for rows that cannot be dated.
    pub report: Option<SlotReport>,
}

/// A range of missed slots to store.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AcceptedRange {
    pub range: NewMissed,
    /// When the first slot was due. `None` for slots that cannot be dated.
    pub due_at: Option<Timestamp>,
    /// `None` if the slots were checked and only their rows are lost.
    pub report: Option<SlotReport>,
}

/// The columns of a result.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct NewResult {
    pub monitor_id: MonitorId,
    pub revision: i64,
    pub slot: i64,
    /// Nil for a scheduled check.
    pub burst_id: ConfirmationId,
    pub burst_index: i64,
    pub due_us: TimestampMicros,
    pub started_us: TimestampMicros,
    pub ended_us: TimestampMicros,
    /// Wire `Outcome`.
    pub outcome: i64,
    pub reason: Option<String>,
    pub message: Option<String>,
    pub resolve_us: Option<Micros>,
    pub connect_us: Option<Micros>,
    pub tls_us: Option<Micros>,
    pub processing_us: Option<Micros>,
    pub transfer_us: Option<Micros>,
    pub address: Option<String>,
    pub status: Option<i64>,
    pub certificate_expires_s: Option<i64>,
    pub sample: Option<Vec<u8>>,
    pub redirects: i64,
    pub body_bytes: i64,
    /// Wire `Details`, encoded.
    pub details: Option<Vec<u8>>,
}

impl NewResult {
    /// In the order of `Phases`.
    pub fn phases_us(&self) -> [Option<Micros>; 5] {
        [self.resolve_us, self.connect_us, self.tls_us, self.processing_us, self.transfer_us]
    }
}

/// The columns of a range of slots that were due but not checked.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NewMissed {
    pub monitor_id: MonitorId,
    pub revision: i64,
    pub first_slot: i64,
    pub last_slot: i64,
    /// Wire `MissedReason`.
    pub reason: i64,
}

/// The reason that a region shows for missed slots. `None` if they were checked and only their rows
/// are lost.
pub fn missed_word(reason: MissedReason) -> Option<&'static str> {
    match reason {
        MissedReason::Overload => Some("missed_overload"),
        MissedReason::Suspend => Some("missed_suspend"),
        MissedReason::Stopped => Some("missed_stopped"),
        MissedReason::SpoolFull | MissedReason::Unspecified => None,
    }
}
