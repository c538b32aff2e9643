//! A fast path that counts repeated failures during an outage without loading monitors or
//! incidents.

use super::reports::ReportsByMonitor;
use hyperverge_control_core::ids::{MonitorId, OrganisationId, RegionId};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::states::{self, MonitorState, RegionStateKey};
use hyperverge_control_store::{StoreError, Tx};
use std::collections::BTreeMap;

/// Locks the monitors and stores any reports that only repeat an ongoing outage. Returns the
/// remaining monitors, which need a full evaluation.
pub(super) async fn lock_changing(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: Vec<MonitorId>,
    by_region: Vec<(RegionId, &ReportsByMonitor)>,
    now: Timestamp,
) -> Result<Vec<MonitorState>, StoreError> {
    let (mut locked, mut lasting, mut rows) = (Vec::new(), BTreeMap::new(), Vec::new());
    for (state, outage) in states::lock_with_outages(tx, organisation_id, monitor_ids, now).await? {
        lasting.extend(outage.map(|outage| (state.monitor_id, outage)));
        locked.push(state);
    }

    for (region_id, reported) in by_region {
        let ids: Vec<MonitorId> =
            reported.keys().map(|(id, _)| *id).filter(|id| lasting.contains_key(id)).collect();
        if ids.is_empty() {
            continue;
        }

        let mut stored = states::load_states_in_region(tx, organisation_id, region_id, ids).await?;
        for (&(monitor_id, revision), reports) in reported {
            let Some(outage) = lasting.remove(&monitor_id) else { continue };
            if let Some(counted) =
                outage.apply_repeated_reports((region_id, revision), stored.get(&monitor_id), reports, now)
            {
                let (place, both) =
                    (RegionStateKey { monitor_id, region_id }, stored.remove(&monitor_id).zip(counted.row));
                rows.extend(both.map(|(before, after)| (place, before, after)));
                lasting.insert(monitor_id, outage);
            }
        }
    }

    // If any region reported a change, drop the monitor's updates: the full evaluation counts the
    // reports from all of its regions.
    rows.retain(|(place, ..)| lasting.contains_key(&place.monitor_id));
    states::update_region_states(tx, organisation_id, rows).await?;
    locked.retain(|state| !lasting.contains_key(&state.monitor_id));
    Ok(locked)
}
