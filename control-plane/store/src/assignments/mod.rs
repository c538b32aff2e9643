//! Storage for current and ended assignments, and for each agent's signed assignment set.

mod changes;
mod fleet;
mod ingest;
mod monitors;
mod refusals;
mod sets;
mod signatures;
mod unplanned;

use super::{Row, StoreError, Tx};
use crate::{from_row, params};
use hyperverge_control_core::assignment::{CurrentAssignment, Slots};
use hyperverge_control_core::ids::{MonitorId, OrganisationId, RegionId};
use hyperverge_control_core::time::{TimeDelta, Timestamp};

pub use changes::{assign, unassign};
pub use fleet::{
    Fleet, FleetAgent, count_for_agent, list_active_regions, list_for_failing_monitors, load_fleet,
};
pub use ingest::{AgentAssignment, load_by_agent};
pub use monitors::{
    AssignedMonitor, PlannedMonitor, list_monitor_ids, load_assigned_monitors, load_monitors,
};
pub use refusals::{list_rejections, mark_rejections_stale, record_rejections};
pub use sets::part_encryption_context;
pub use sets::{
    AssignmentSetHeader, StoredAssignmentSet, due_for_renewal, invalidate_set,
    latest_assignment_versions, load_assignment_header, load_set_if_newer, replace_set, update_set,
};
pub use signatures::{find_stale_signatures, record_signing_keys};
pub use unplanned::{
    UnplannedMonitor, enqueue_for_planning, is_change_propagating, list_unplanned, remove_unplanned,
};

/// The assignment of a monitor to one agent in a region.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Assignment {
    pub monitor_id: MonitorId,
    pub region_id: RegionId,
    pub agent_id: String,
    pub revision: i64,
    /// The earliest revision whose results apply to this assignment. Defaults to `revision`.
    pub check_revision: Option<i64>,
    /// Index of the first scheduled check to run. Check `k` is due at
    /// `anchor_ms + k * interval_ms`.
    pub first_slot: i64,
    /// The first check to run under this revision, if earlier checks ran under a previous revision.
    pub takeover_slot: Option<i64>,
    /// Whether the anchor is derived from the monitor ID.
    pub is_spread: bool,
    pub anchor_ms: Timestamp,
    pub interval_ms: TimeDelta,
    /// When the first check is due, if that is later than its regular time in the schedule.
    pub first_due_ms: Option<Timestamp>,
    pub assigned_at: Timestamp,
    pub ended_at: Option<Timestamp>,
    /// Index in the schedule of the last check to run. Set once the assignment has ended.
    pub last_slot: Option<i64>,
    /// The time up to which the previous agent had reported results, if it checked the same
    /// revision.
    pub predecessor_through: Option<Timestamp>,
    /// Start time of the first check that the agent was able to run, whether it succeeded or
    /// failed.
    pub able_at: Option<Timestamp>,
    /// Set if the agent refused to run the latest check:
    ///
    /// - `current`: the agent has not restarted since.
    /// - `earlier`: the agent has restarted since.
    pub refusal: Option<String>,
}

impl Assignment {
    /// Returns the assignment's check schedule.
    pub fn slots(&self) -> Slots {
        let Self { anchor_ms, interval_ms, first_due_ms, .. } = *self;
        Slots { anchor_ms, interval_ms, first_due_ms }
    }
}

/// Reads the check schedule from an assignment row.
pub(super) fn slots_from_row(row: &Row) -> Result<Slots, StoreError> {
    Ok(from_row!(row => Slots { get: anchor_ms, interval_ms, first_due_ms; }))
}

impl From<Assignment> for CurrentAssignment {
    fn from(row: Assignment) -> Self {
        Self {
            monitor_id: row.monitor_id,
            region_id: row.region_id,
            slots: row.slots(),
            agent_id: row.agent_id,
            revision: row.revision,
            first_slot: row.first_slot,
            takeover_slot: row.takeover_slot,
            is_spread: row.is_spread,
            assigned_at: row.assigned_at,
            predecessor_complete_through: row.predecessor_through,
        }
    }
}

/// Returns the current assignments of the given monitors, ordered by monitor and region.
pub async fn list_current(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: Vec<MonitorId>,
) -> Result<Vec<Assignment>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT * FROM assignments
        WHERE organisation_id = $1 AND ended_at IS NULL AND monitor_id ", uuids "$2",
        " ORDER BY monitor_id, region_id");
    tx.fetch_as(sql, params![organisation_id, monitor_ids], assignment_from_row).await
}

/// Returns the previous assignment of each monitor and region that currently has no agent. The next
/// assignment uses it to continue the check schedule where it stopped.
pub async fn list_latest_ended(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: Vec<MonitorId>,
) -> Result<Vec<Assignment>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT a.* FROM assignments a
        JOIN monitors m ON m.organisation_id = a.organisation_id AND m.id = a.monitor_id
            AND a.revision >= COALESCE((SELECT r.check_revision FROM monitor_revisions r
                WHERE r.organisation_id = $1 AND r.monitor_id = m.id AND r.revision = m.revision), m.revision)
        WHERE a.organisation_id = $1 AND a.ended_at IS NOT NULL AND NOT EXISTS (
            SELECT 1 FROM assignments b
            WHERE b.organisation_id = a.organisation_id AND b.monitor_id = a.monitor_id
                AND b.region_id = a.region_id AND (b.ended_at IS NULL OR b.revision > a.revision
                    OR (b.revision = a.revision AND b.first_slot > a.first_slot)))
            AND a.monitor_id ", uuids "$2", " ORDER BY a.monitor_id, a.region_id, a.last_slot");
    tx.fetch_as(sql, params![organisation_id, monitor_ids], assignment_from_row).await
}

fn assignment_from_row(row: &Row) -> Result<Assignment, StoreError> {
    Ok(from_row!(row => Assignment {
        get: monitor_id, region_id, agent_id, revision, first_slot, anchor_ms, interval_ms,
            assigned_at, ended_at, last_slot, predecessor_through, first_due_ms, able_at, refusal,
            check_revision, takeover_slot, is_spread;
    }))
}
