//! Dates the results that an agent made after its host restarted, before it reached the control plane.

use super::RowValidator;
use hyperverge_protocol::wire::{Hello, ResultRow};
use uuid::Uuid;

/// The present boot of an agent's host.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Boot {
    pub id: Uuid,
    /// When its boot clock was 0, in control-plane time, ms.
    pub at: i64,
}

impl Boot {
    /// The boot of an agent whose `hello` has arrived at `now`.
    pub fn of(hello: &Hello, now: i64) -> Option<Self> {
        let id = Uuid::from_slice(&hello.boot_id).ok()?;
        Some(Self { id, at: now.checked_sub(hello.boot_time_ms)? })
    }

    /// The row in control-plane time. It gets the slot that was under way when it was due.
    pub fn date(self, row: &ResultRow, validator: &RowValidator) -> ResultRow {
        let dated = |us: i64| us.saturating_add(self.at.saturating_mul(1_000));
        let (started_us, ended_us) = (dated(row.started_us), dated(row.ended_us));
        let due_at = dated(row.due_us).div_euclid(1_000);
        let (slot, due_at) = validator.slot_at(row, due_at).unwrap_or((row.slot, due_at));
        ResultRow {
            slot,
            due_us: due_at.saturating_mul(1_000),
            started_us,
            ended_us,
            ..row.clone()
        }
    }
}
