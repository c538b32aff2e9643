//! Finds monitors that are failing, but not yet confirmed to be down in any region that fails.

use super::{find_up_monitors, load_monitors};
use crate::limits::MAX_VERIFIED_UNCONFIRMED_FAILURES;
use crate::{StoreError, Tx, bulk_select_sql, fetch_bulk, params};
use hyperverge_control_core::correlation::{Verdict, is_inconclusive};
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use std::collections::BTreeSet;

/// Returns the monitors with a region whose stored state is `up` although its latest check failed.
/// Searches `monitor_ids`, or all monitors if it is `None`.
///
/// This takes one query, but includes failures that are stale or come from a distrusted agent.
pub(super) async fn find_candidates(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: Option<&[MonitorId]>,
) -> Result<BTreeSet<MonitorId>, StoreError> {
    // The condition on `streak_began` selects the index `region_states_failing`.
    let select_all = bulk_select_sql!(tx, "reason", bytes [], uuids ["monitor_id"], "FROM region_states
        WHERE organisation_id = $1 AND streak_began IS NOT NULL AND state = 'up' AND failures > 0");
    let select_listed = bulk_select_sql!(tx, "reason", bytes [], uuids ["monitor_id"], "FROM region_states
        WHERE organisation_id = $1 AND state = 'up' AND failures > 0 AND monitor_id ", in_list "$2");
    let mut rows: Vec<(Option<String>, MonitorId)> = match monitor_ids {
        Some(ids) => fetch_bulk(tx, select_listed, params![organisation_id, ids.to_vec()]).await?,
        None => fetch_bulk(tx, select_all, params![organisation_id]).await?,
    };

    rows.retain(|(reason, _)| !reason.as_deref().is_some_and(is_inconclusive));
    Ok(rows.into_iter().map(|(_, monitor_id)| monitor_id).collect())
}

/// Returns the monitors whose stored verdict is `up` although a region has an unconfirmed failure.
/// Searches `monitor_ids`, or all monitors if it is `None`.
///
/// In a large outage, the result may include a few failures that no longer count, because loading
/// every failing monitor would be too slow.
pub(super) async fn find_unconfirmed_failures(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: Option<&[MonitorId]>,
) -> Result<BTreeSet<MonitorId>, StoreError> {
    let candidates = find_candidates(tx, organisation_id, monitor_ids).await?;
    if candidates.is_empty() {
        return Ok(candidates);
    }
    let up_ids = find_up_monitors(tx, organisation_id, Vec::from_iter(candidates)).await?;
    if up_ids.len() > MAX_VERIFIED_UNCONFIRMED_FAILURES {
        return Ok(up_ids.into_iter().collect());
    }

    let now = tx.now().await?;
    let monitors = load_monitors(tx, organisation_id, &up_ids).await?;
    let failing_monitors = monitors.iter().filter(|monitor| {
        monitor.spec.enabled && monitor.compute_verdict(now, Verdict::Up).has_unconfirmed_failure()
    });
    Ok(failing_monitors.map(|monitor| monitor.monitor_id).collect())
}
