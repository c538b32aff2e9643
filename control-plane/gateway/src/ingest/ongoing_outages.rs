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
pub(super) async fn lock_and_record_repeated_failures(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: Vec<MonitorId>,
    reports_by_region: Vec<(RegionId, &ReportsByMonitor)>,
    now: Timestamp,
) -> Result<Vec<MonitorState>, StoreError> {
    let mut locked_states = Vec::new();
    let mut ongoing_outages = BTreeMap::new();
    let mut rows = Vec::new();
    for (state, outage) in states::lock_with_outages(tx, organisation_id, monitor_ids, now).await? {
        ongoing_outages.extend(outage.map(|outage| (state.monitor_id, outage)));
        locked_states.push(state);
    }

    for (region_id, region_reports) in reports_by_region {
        let ids: Vec<MonitorId> = region_reports
            .keys()
            .map(|(id, _)| *id)
            .filter(|id| ongoing_outages.contains_key(id))
            .collect();
        if ids.is_empty() {
            continue;
        }

        let mut stored_rows =
            states::load_states_in_region(tx, organisation_id, region_id, ids).await?;
        for (&(monitor_id, revision), reports) in region_reports {
            let Some(outage) = ongoing_outages.remove(&monitor_id) else { continue };
            if let Some(update) = outage.apply_repeated_reports(
                region_id,
                revision,
                stored_rows.get(&monitor_id),
                reports,
                now,
            ) {
                let key = RegionStateKey { monitor_id, region_id };
                let row_change = stored_rows.remove(&monitor_id).zip(update.row);
                rows.extend(row_change.map(|(old_state, new_state)| (key, old_state, new_state)));
                ongoing_outages.insert(monitor_id, outage);
            }
        }
    }

    // If a monitor's state changed in any region, drop its updates here. It will get a full
    // evaluation, which would otherwise count the same reports a second time.
    rows.retain(|(key, ..)| ongoing_outages.contains_key(&key.monitor_id));
    states::update_region_states(tx, organisation_id, rows).await?;
    locked_states.retain(|state| !ongoing_outages.contains_key(&state.monitor_id));
    Ok(locked_states)
}
