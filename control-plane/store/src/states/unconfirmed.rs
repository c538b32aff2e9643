//! Finds monitors that are failing, but not yet confirmed to be down in any region that fails.

use super::{find_up_monitors, load_monitors};
use crate::limits::MAX_VERIFIED_UNCONFIRMED_FAILURES;
use crate::{StoreError, Tx, params};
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
    const SELECT_ALL: &str = "SELECT monitor_id, reason FROM region_states
        WHERE organisation_id = $1 AND streak_began IS NOT NULL AND state = 'up' AND failures > 0";
    let select_listed = crate::in_list_sql!(tx, "SELECT monitor_id, reason FROM region_states
        WHERE organisation_id = $1 AND state = 'up' AND failures > 0 AND monitor_id ", uuids "$2", "");
    let rows = match monitor_ids {
        Some(ids) => tx.fetch_all(select_listed, params![organisation_id, ids.to_vec()]).await?,
        None => tx.fetch_all(SELECT_ALL, params![organisation_id]).await?,
    };

    let mut candidates = BTreeSet::new();
    for row in &rows {
        if !row.get::<Option<String>>("reason")?.as_deref().is_some_and(is_inconclusive) {
            candidates.insert(row.get("monitor_id")?);
        }
    }
    Ok(candidates)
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
