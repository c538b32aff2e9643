//! Loads monitors for planning and for building agents' assignment sets.

use crate::{StoreError, Tx, from_row, params, specs};
use hyperverge_control_base::keys::Keys;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use std::ops::Range;

/// A monitor with its stored specification.
#[derive(Debug, Clone)]
pub struct PlannedMonitor {
    pub id: MonitorId,
    pub revision: i64,
    /// The first of the consecutive revisions that run the current check.
    pub check_revision: i64,
    pub enabled: bool,
    /// The specification as JSON, with each secret replaced by a placeholder.
    pub open_spec: String,
    pub sealed_spec: Option<Vec<u8>>,
}

impl PlannedMonitor {
    /// Returns the specification as JSON, including its decrypted secrets.
    pub fn decrypt_spec(
        &self,
        keys: &Keys,
        organisation_id: OrganisationId,
    ) -> Result<String, StoreError> {
        specs::decrypt(keys, organisation_id, self.id, &self.open_spec, self.sealed_spec.as_deref())
    }
}

/// The schedule and specification that an agent needs to check a monitor.
#[derive(Debug)]
pub struct AssignedMonitor {
    pub monitor_id: MonitorId,
    pub revision: i64,
    pub first_slot: i64,
    pub anchor: Timestamp,
    pub interval: TimeDelta,
    pub first_due_at: Option<Timestamp>,
    /// The specification as JSON including secrets, or an error if decryption failed.
    pub spec: Result<String, StoreError>,
}

/// Loads the given monitors in ID order, skipping any that no longer exist.
pub async fn load_monitors(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: Vec<MonitorId>,
) -> Result<Vec<PlannedMonitor>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT m.id, m.revision, m.enabled, m.open_spec, r.sealed_spec,
            COALESCE(r.check_revision, r.revision) AS check_revision
        FROM monitors m JOIN monitor_revisions r ON r.organisation_id = m.organisation_id
            AND r.monitor_id = m.id AND r.revision = m.revision
        WHERE m.organisation_id = $1 AND m.id ", uuids "$2", " ORDER BY m.id");
    tx.fetch_as(sql, params![organisation_id, monitor_ids], |row| {
        Ok(from_row!(row => PlannedMonitor {
            get: id, revision, check_revision, enabled, open_spec, sealed_spec;
        }))
    })
    .await
}

/// Returns up to `limit` monitor IDs greater than `after_id`, including deleted monitors that are
/// still assigned.
pub async fn list_monitor_ids(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    after_id: MonitorId,
    limit: i64,
) -> Result<Vec<MonitorId>, StoreError> {
    const SQL: &str = "SELECT * FROM (SELECT id FROM monitors
            WHERE organisation_id = $1 AND id > $2 ORDER BY id LIMIT $3) AS present
        UNION SELECT * FROM (SELECT DISTINCT monitor_id FROM assignments
            WHERE organisation_id = $1 AND monitor_id > $2 AND ended_at IS NULL
            ORDER BY monitor_id LIMIT $3) AS assigned
        ORDER BY 1 LIMIT $3";
    tx.fetch_as(SQL, params![organisation_id, after_id, limit], |row| row.get("id")).await
}

/// Returns the agent's assigned monitors within an ID range, ordered by ID.
///
/// Each specification comes from the assigned revision, even if the monitor has since changed.
pub async fn load_assigned_monitors(
    tx: &mut Tx,
    keys: &Keys,
    organisation_id: OrganisationId,
    agent_id: &str,
    id_range: Range<MonitorId>,
) -> Result<Vec<AssignedMonitor>, StoreError> {
    const SQL: &str = "SELECT a.monitor_id, a.revision, a.anchor_ms, a.interval_ms, a.first_due_ms,
            COALESCE(a.takeover_slot, a.first_slot) AS first_slot, r.open_spec, r.sealed_spec
        FROM assignments a JOIN monitor_revisions r ON r.organisation_id = a.organisation_id
            AND r.monitor_id = a.monitor_id AND r.revision = a.revision
        WHERE a.organisation_id = $1 AND a.agent_id = $2 AND a.ended_at IS NULL
            AND a.monitor_id >= $3 AND a.monitor_id < $4
        ORDER BY a.monitor_id";

    let values = params![organisation_id, agent_id, id_range.start, id_range.end];
    tx.fetch_as(SQL, values, |row| {
        let monitor_id: MonitorId = row.get("monitor_id")?;
        let redacted_spec: String = row.get("open_spec")?;
        let encrypted_spec: Option<Vec<u8>> = row.get("sealed_spec")?;
        Ok(from_row!(row => AssignedMonitor {
            get: revision, first_slot, anchor = "anchor_ms", interval = "interval_ms",
                first_due_at = "first_due_ms";
            .. monitor_id,
            spec: specs::decrypt(
                keys,
                organisation_id,
                monitor_id,
                &redacted_spec,
                encrypted_spec.as_deref(),
            ),
        }))
    })
    .await
}
