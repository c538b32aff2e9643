//! Loads past revisions of monitor specifications.

use crate::{StoreError, Tx, from_row, params, regions, spec_cache};
use hyperverge_control_core::history::Revision;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::Timestamp;
use std::collections::BTreeMap;
use std::sync::Arc;
use tracing::warn;

/// Maximum number of revisions to load per monitor. The most recent are kept.
const MAX_REVISIONS: i64 = 1_000;

/// Returns the monitor's revisions up to `until`, oldest first.
///
/// Revisions that only a newer release can parse are skipped. Renamed regions appear under their
/// current names.
pub async fn load_revisions(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_id: MonitorId,
    until: Timestamp,
) -> Result<Vec<Revision>, StoreError> {
    let mut revisions_by_monitor =
        load_revisions_by_monitor(tx, organisation_id, vec![monitor_id], until).await?;
    Ok(revisions_by_monitor.remove(&monitor_id).unwrap_or_default())
}

/// Like [`load_revisions`], but for several monitors.
pub async fn load_revisions_by_monitor(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: Vec<MonitorId>,
    until: Timestamp,
) -> Result<BTreeMap<MonitorId, Vec<Revision>>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT * FROM (SELECT monitor_id, revision, check_revision, open_spec, created_at, deleted,
            ROW_NUMBER() OVER (PARTITION BY monitor_id ORDER BY revision DESC) AS place
        FROM monitor_revisions WHERE organisation_id = $1 AND +created_at <= $3 AND monitor_id ", uuids "$2",
        ") r WHERE place <= $4 ORDER BY revision");
    let rows =
        tx.fetch_all(sql, params![organisation_id, monitor_ids, until, MAX_REVISIONS]).await?;

    let mut revisions_by_monitor: BTreeMap<MonitorId, Vec<Revision>> = BTreeMap::new();
    for row in &rows {
        let monitor_id: MonitorId = row.get("monitor_id")?;
        let number: i64 = row.get("revision")?;
        match spec_cache::get_or_parse(row).map(Arc::unwrap_or_clone) {
            Ok(spec) => revisions_by_monitor.entry(monitor_id).or_default().push(
                from_row!(row => Revision {
                    get: check_revision, created_at, deleted;
                    .. number,
                    spec,
                }),
            ),
            Err(error) => {
                warn!(monitor = %monitor_id, revision = number, %error, "skipping invalid revision");
            }
        }
    }

    let former_names = regions::former_names(tx, organisation_id).await?;
    for Revision { spec, created_at, .. } in revisions_by_monitor.values_mut().flatten() {
        for name in &mut spec.regions {
            let matching_rename = former_names.iter().find(|former_name| {
                former_name.name == *name && *created_at < former_name.until_at
            });
            matching_rename.inspect(|rename| name.clone_from(&rename.present));
        }
    }
    Ok(revisions_by_monitor)
}
