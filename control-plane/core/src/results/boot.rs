//! Assigns absolute times to results that an agent produced after a reboot, before it reached the
//! control plane.

use super::RowValidator;
use crate::ids::BootId;
use crate::time::{Micros, TimeDelta, Timestamp};
use hyperverge_protocol::wire::{Hello, ResultRow};

/// The current boot of an agent's host.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct HostBoot {
    pub id: BootId,
    /// When the host booted, according to the control plane's clock.
    pub booted_at: Timestamp,
}

impl HostBoot {
    /// Derives the boot ID and time from a `hello` message received at `now`.
    pub fn from_hello(hello: &Hello, now: Timestamp) -> Option<Self> {
        let id = BootId::from_slice(&hello.boot_id).ok()?;
        Some(Self { id, booted_at: now.checked_sub(TimeDelta::from_millis(hello.boot_time_ms))? })
    }

    /// Converts a row's times from time since boot to the control plane's clock. Also renumbers the
    /// check to match the schedule interval in which it was due.
    pub fn resolve_times(self, row: &ResultRow, validator: &RowValidator) -> ResultRow {
        let to_absolute = |micros_since_boot: i64| {
            self.booted_at.to_micros().saturating_add(Micros::from_micros(micros_since_boot))
        };
        let started_at = to_absolute(row.started_us);
        let ended_at = to_absolute(row.ended_us);
        let due_at = to_absolute(row.due_us).floor_millis();
        let (slot, due_at) = validator.slot_at(row, due_at).unwrap_or((row.slot, due_at));
        ResultRow {
            slot,
            due_us: due_at.to_micros().as_micros(),
            started_us: started_at.as_micros(),
            ended_us: ended_at.as_micros(),
            ..row.clone()
        }
    }
}
