//! Cheaply detects which monitors have changed.

use super::{LaggingMonitors, unconfirmed};
use crate::params;
use crate::{StoreError, Tx, bulk_select_sql, fetch_bulk};
use hyperverge_control_core::correlation::{Scope, Verdict};
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::Timestamp;
use std::collections::BTreeMap;

/// A value that changes whenever a monitor is edited, its verdict changes or it starts to fail.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MonitorFingerprint {
    revision: i64,
    /// The status shown to users. A stored `up` is shown as `unknown` if results are lagging.
    verdict: Verdict,
    scope: Option<Scope>,
    since: Timestamp,
    has_unconfirmed_failure: bool,
}

/// Returns the fingerprint of every monitor, keyed by monitor ID.
pub async fn load_fingerprints(
    tx: &mut Tx,
    organisation_id: OrganisationId,
) -> Result<BTreeMap<MonitorId, MonitorFingerprint>, StoreError> {
    // Use two queries instead of a join, so that the query plan doesn't depend on table statistics.
    let select_revisions = bulk_select_sql!(tx, "revision", bytes [], uuids ["id"],
        "FROM monitors WHERE organisation_id = $1");
    let select_verdicts = bulk_select_sql!(tx, "verdict, scope, since", bytes [], uuids ["monitor_id"],
        "FROM monitor_states WHERE organisation_id = $1");

    let revision_rows: Vec<(i64, MonitorId)> =
        fetch_bulk(tx, select_revisions, params![organisation_id]).await?;
    let revisions: BTreeMap<MonitorId, i64> =
        revision_rows.into_iter().map(|(revision, id)| (id, revision)).collect();

    let lagging_monitors = LaggingMonitors::load(tx, organisation_id, None).await?;
    let failing_ids = unconfirmed::find_candidates(tx, organisation_id, None).await?;
    let to_fingerprint =
        |(verdict, scope, since, id): (Verdict, Option<Scope>, Timestamp, MonitorId)| {
            let revision = *revisions.get(&id)?;
            let (verdict, since) = lagging_monitors.display_verdict(id, verdict, since);
            let has_unconfirmed_failure = failing_ids.contains(&id);
            Some((
                id,
                MonitorFingerprint { revision, verdict, scope, since, has_unconfirmed_failure },
            ))
        };
    let verdicts = fetch_bulk(tx, select_verdicts, params![organisation_id]).await?;
    Ok(verdicts.into_iter().filter_map(to_fingerprint).collect())
}
