//! Cheaply detects which monitors have changed.

use super::Behind;
use crate::params;
use crate::{StoreError, Tx, gather, gathered};
use hyperverge_control_core::correlation::{Scope, Verdict};
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::Timestamp;
use std::collections::BTreeMap;

/// A value that changes whenever a monitor is edited or its verdict changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Stamp {
    revision: i64,
    /// The displayed verdict, adjusted for result lag.
    verdict: Verdict,
    scope: Option<Scope>,
    since: Timestamp,
}

/// Returns the fingerprint of every monitor, keyed by monitor ID.
pub async fn stamps(
    tx: &mut Tx,
    organisation_id: OrganisationId,
) -> Result<BTreeMap<MonitorId, Stamp>, StoreError> {
    // Use two queries instead of a join, so that the query plan doesn't depend on table statistics.
    let monitors = gathered!(tx, "revision", bytes [], uuids ["id"],
        "FROM monitors WHERE organisation_id = $1");
    let verdicts = gathered!(tx, "verdict, scope, since", bytes [], uuids ["monitor_id"],
        "FROM monitor_states WHERE organisation_id = $1");

    let monitors: Vec<(i64, MonitorId)> = gather(tx, monitors, params![organisation_id]).await?;
    let monitors: BTreeMap<MonitorId, i64> =
        monitors.into_iter().map(|(revision, id)| (id, revision)).collect();

    let behind = Behind::read(tx, organisation_id, None).await?;
    let stamp = |(verdict, scope, since, id): (Verdict, Option<Scope>, Timestamp, MonitorId)| {
        let revision = *monitors.get(&id)?;
        let (verdict, since) = behind.shown(id, (verdict, since));
        Some((id, Stamp { revision, verdict, scope, since }))
    };
    let verdicts = gather(tx, verdicts, params![organisation_id]).await?;
    Ok(verdicts.into_iter().filter_map(stamp).collect())
}
