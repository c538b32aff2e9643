//! Loads a monitor's revisions, for showing who changed what.

use super::{Row, StoreError, Tx, specs};
use crate::{from_row, params};
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::Timestamp;
use hyperverge_protocol::monitor::MonitorSpec;

/// A stored version of a monitor.
#[derive(Debug, Clone)]
pub struct Revision {
    pub revision: i64,
    pub created_at: Timestamp,
    /// When the next revision was saved, unless this is the current revision.
    pub replaced_at: Option<Timestamp>,
    /// The specification, with each secret replaced by a placeholder.
    pub spec: MonitorSpec,
}

/// Returns up to `limit` revisions with a number lower than `before`, most recent first.
pub async fn list_page(
    tx: &mut Tx,
    organisation: OrganisationId,
    id: MonitorId,
    before: i64,
    limit: i64,
) -> Result<Vec<Revision>, StoreError> {
    const SQL: &str = "SELECT r.revision, r.created_at, r.open_spec,
            (SELECT n.created_at FROM monitor_revisions n WHERE n.organisation_id = $1
                AND n.monitor_id = $2 AND n.revision > r.revision
                ORDER BY n.revision LIMIT 1) AS replaced_at
        FROM monitor_revisions r
        WHERE r.organisation_id = $1 AND r.monitor_id = $2 AND r.revision < $3 AND NOT r.deleted
        ORDER BY r.revision DESC LIMIT $4";
    let parse_row = |row: &Row| {
        Ok(from_row!(row => Revision {
            get: revision, created_at, replaced_at;
            .. spec: specs::redacted_from_row(row)?,
        }))
    };
    tx.fetch_as(SQL, params![organisation, id, before, limit], parse_row).await
}
