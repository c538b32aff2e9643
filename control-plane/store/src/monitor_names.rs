//! Loads the history of monitor names and labels.

use super::{Dialect, StoreError, Tx};
use crate::{from_row, limits, params};
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::notification::coverage::MonitorIdentity;
use hyperverge_control_core::time::Timestamp;
use std::collections::BTreeMap;
use std::ops::Range;

/// Builds the name history query, which skips revisions that changed neither the name nor the
/// labels.
///
/// If the row limit is reached, the oldest entries of the most frequently changed monitors are
/// dropped.
macro_rules! select {
    ($spec:literal, $id_filter:literal) => {
        concat!(
            "WITH oldest AS (
                SELECT monitor_id, MAX(CASE WHEN created_at <= $2 THEN revision ELSE 1 END) AS revision
                FROM monitor_revisions WHERE organisation_id = $1 AND monitor_id ", $id_filter,
            " GROUP BY monitor_id
            ), named AS (
                SELECT r.monitor_id, r.revision, r.created_at AS since, ", $spec, " ->> 'name' AS name,
                    COALESCE(", $spec, " ->> 'labels', '{}') AS labels
                FROM oldest o CROSS JOIN monitor_revisions r
                WHERE r.organisation_id = $1 AND r.monitor_id = o.monitor_id
                    AND r.revision >= o.revision AND (r.created_at < $3 OR r.revision = o.revision)
            ), compared AS (
                SELECT n.*, LAG(name || labels, 1, '')
                    OVER (PARTITION BY monitor_id ORDER BY revision) AS earlier
                FROM named n
            )
            SELECT monitor_id, since, name, labels,
                ROW_NUMBER() OVER (PARTITION BY monitor_id ORDER BY revision DESC) AS age
            FROM compared WHERE earlier <> name || labels ORDER BY age LIMIT $5"
        )
    };
}

/// Returns the names and labels that each monitor had during `range`, oldest first.
pub async fn load_history(
    tx: &mut Tx,
    organisation: OrganisationId,
    ids: Vec<MonitorId>,
    range: &Range<Timestamp>,
) -> Result<BTreeMap<MonitorId, Vec<MonitorIdentity>>, StoreError> {
    let sql = match tx.dialect() {
        Dialect::Sqlite => select!("r.open_spec", "IN (SELECT unhex(value) FROM json_each($4))"),
        // PostgreSQL rejects JSON containing NUL, which may appear in a check's payload. Replacing
        // it is safe, because names and labels never contain NUL. Escaped backslashes are
        // rewritten first, so that they aren't mistaken for the start of an escape.
        Dialect::Postgres => {
            select!(
                r"CAST(REPLACE(REPLACE(r.open_spec, E'\\\\', E'\\u005c'), E'\\u0000', E'\\u0001') AS json)",
                "= ANY($4)"
            )
        }
    };

    let values = params![organisation, range.start, range.end, ids, limits::MAX_NAME_HISTORY_ROWS];
    let mut history_by_monitor: BTreeMap<MonitorId, Vec<MonitorIdentity>> = BTreeMap::new();
    for row in tx.fetch_all(sql, values).await?.iter().rev() {
        let identity = from_row!(row => MonitorIdentity { get: since, name; json: labels; });
        history_by_monitor.entry(row.get("monitor_id")?).or_default().push(identity);
    }
    Ok(history_by_monitor)
}
