//! Reads the newest results from before a batch.

use crate::params;
use crate::{StoreError, Tx};
use hyperverge_control_core::correlation::Newest;
use hyperverge_control_core::ids::{MonitorId, OrganisationId, RegionId};
use hyperverge_control_core::time::TimestampMicros;
use std::collections::BTreeMap;

/// The newest slot with a regular check, and when the newest check of any kind started. By monitor
/// and revision, for the present revisions in this region. They show whether a failure arrived in
/// order.
pub async fn newest(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    region_id: RegionId,
    monitor_ids: Vec<MonitorId>,
) -> Result<BTreeMap<(MonitorId, i64), Newest>, StoreError> {
    // If there are only confirmation checks, read those.
    let sql = crate::among!(tx, "SELECT s.monitor_id, c.revision, c.slot, c.burst_index,
            c.due_us + c.late_us AS started_us
        FROM series s JOIN assignments a
            ON a.organisation_id = s.organisation_id AND a.monitor_id = s.monitor_id
                AND a.region_id = s.region_id
        JOIN checks c ON c.series = s.id AND c.revision = a.revision
            AND c.due_us >= COALESCE((SELECT n.due_us FROM checks n
                WHERE n.series = s.id AND n.revision = a.revision AND n.burst_index = 0
                ORDER BY n.due_us DESC LIMIT 1), 0)
        WHERE s.organisation_id = $1 AND s.region_id = $2 AND a.ended_at IS NULL
            AND c.burst_index >= 0 AND s.monitor_id ", uuids "$3", "");
    let rows = tx.fetch_all(sql, params![organisation_id, region_id, monitor_ids]).await?;
    let mut found: BTreeMap<(MonitorId, i64), Newest> = BTreeMap::new();
    for row in &rows {
        let of_confirmation = row.get::<i64>("burst_index")? > 0;
        // The slot of a confirmation check may still get its regular check.
        let slot = row.get::<i64>("slot")? - i64::from(of_confirmation);
        let started_at = row.get::<TimestampMicros>("started_us")?.to_millis();
        let key = (row.get("monitor_id")?, row.get("revision")?);
        let newest = found.entry(key).or_insert(Newest { slot, started_at });
        if !of_confirmation {
            newest.slot = slot;
        }
        newest.started_at = newest.started_at.max(started_at);
    }
    Ok(found)
}
