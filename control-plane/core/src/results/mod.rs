//! Validates the rows in a result batch and converts them for storage (step 4 of the pipeline).
//!
//! An agent may only report checks that were requested from it: the slots of its assignments, and
//! confirmation checks. [`RowValidator`] enforces this for each row. Rejected rows are counted, and
//! the remaining rows are stored.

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
pub use boot::HostBoot;
pub use columns::parse_result;

/// Maximum tolerated error in an agent's clock.
pub const MAX_CLOCK_SKEW: TimeDelta = TimeDelta::from_secs(5);

/// The range of a monitor's scheduled checks that an agent was assigned to run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AssignedSlots {
    pub monitor_id: MonitorId,
    pub revision: i64,
    pub slots: Slots,
    pub first_slot: i64,
    /// The number of the last scheduled check in the assignment, or `None` while the assignment is
    /// active.
    pub last_slot: Option<i64>,
}

/// A request for an agent to run confirmation checks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ConfirmationOrder {
    pub monitor_id: MonitorId,
    pub revision: i64,
    /// Number of failed checks after which the agent stops.
    pub max_failures: u32,
    pub requested_at: Timestamp,
}

/// A validation error for a result row.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("{field} {rule}")]
pub struct RejectedRow {
    pub field: &'static str,
    pub rule: &'static str,
}

/// A validated result row, with its report for correlation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AcceptedRow {
    pub row: NewResult,
    pub outcome: Outcome,
    /// The report to evaluate, or `None` if the row's absolute time is unknown.
    pub report: Option<SlotReport>,
}

/// A range of missed checks to store.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AcceptedRange {
    pub range: NewMissedRange,
    /// When the first missed check was due, or `None` if its wall-clock time is unknown.
    pub due_at: Option<Timestamp>,
    /// The report to evaluate, or `None` if the checks ran but their results were lost.
    pub report: Option<SlotReport>,
}

/// A check result, ready to be inserted into the database.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct NewResult {
    pub monitor_id: MonitorId,
    pub revision: i64,
    pub slot: i64,
    /// ID of the request for confirmation checks, or nil for a scheduled check.
    pub confirmation_id: ConfirmationId,
    pub confirmation_index: i64,
    pub due: TimestampMicros,
    pub started: TimestampMicros,
    pub ended: TimestampMicros,
    /// Numeric value of the protobuf `Outcome` enum.
    pub outcome: i64,
    pub reason: Option<String>,
    pub message: Option<String>,
    pub resolve: Option<Micros>,
    pub connect: Option<Micros>,
    pub tls: Option<Micros>,
    pub processing: Option<Micros>,
    pub transfer: Option<Micros>,
    pub address: Option<String>,
    pub status: Option<i64>,
    pub certificate_expires_s: Option<i64>,
    pub sample: Option<Vec<u8>>,
    pub redirects: i64,
    pub body_bytes: i64,
    /// The encoded protobuf `Details` message.
    pub details: Option<Vec<u8>>,
}

impl NewResult {
    /// Returns the phase durations in microseconds, in the field order of `Phases`.
    pub fn phase_durations(&self) -> [Option<Micros>; 5] {
        [self.resolve, self.connect, self.tls, self.processing, self.transfer]
    }
}

/// A range of scheduled checks that didn't run, ready to be inserted into the database.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NewMissedRange {
    pub monitor_id: MonitorId,
    pub revision: i64,
    pub first_slot: i64,
    pub last_slot: i64,
    /// Numeric value of the protobuf `MissedReason` enum.
    pub reason: i64,
}

/// Returns the reason code shown for a region that missed scheduled checks, or `None` if the checks
/// ran but their results were lost.
pub fn missed_reason_code(reason: MissedReason) -> Option<&'static str> {
    match reason {
        MissedReason::Overload => Some("missed_overload"),
        MissedReason::Suspend => Some("missed_suspend"),
        MissedReason::Stopped => Some("missed_stopped"),
        MissedReason::SpoolFull | MissedReason::Unspecified => None,
    }
}
