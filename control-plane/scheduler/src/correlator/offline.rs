//! Loads the evidence for distinguishing agent or region failures from target failures: whether a
//! region can reach other targets, and which regions are offline.

use super::fleet::LazyFleet;
use hyperverge_control_core::correlation::{AGENT_OFFLINE, Verdict};
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::incident::{Finding, Incident};
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_core::vantage::HealthyTargets;
use hyperverge_control_store::{StoreError, Tx, incidents};
use std::collections::{BTreeMap, BTreeSet};

/// Returns the targets that each region finds healthy.
///
/// This is only needed when a single-region monitor is down and has a pending notification.
/// Otherwise, the map is empty.
pub(super) async fn load_healthy_targets(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    pending_incidents: &[&Incident],
    lazy_fleet: &mut LazyFleet,
    now: Timestamp,
) -> Result<BTreeMap<String, HealthyTargets>, StoreError> {
    let is_single_region_outage =
        |incident: &&Incident| incident.verdict == Verdict::Down && incident.regions.len() == 1;
    if !pending_incidents.iter().any(is_single_region_outage) {
        return Ok(BTreeMap::new());
    }
    Ok(lazy_fleet.get_or_load(tx, organisation_id, now).await?.fleet.healthy_targets_by_region(now))
}

/// Returns the regions that have an open incident for being offline.
///
/// This is only needed when a monitor without data has a pending notification. Otherwise, the set
/// is empty.
pub(super) async fn load_offline_regions(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    pending_incidents: &[&Incident],
) -> Result<BTreeSet<String>, StoreError> {
    let has_no_data = |incident: &&Incident| {
        Finding::from_stored(incident.verdict, incident.scope) == Finding::NoData
    };
    if !pending_incidents
        .iter()
        .any(|incident| incident.monitor_id().is_some() && has_no_data(incident))
    {
        return Ok(BTreeSet::new());
    }

    let open_incidents = incidents::list_open_platform_incidents(tx, organisation_id).await?;
    let offline_incidents = open_incidents.into_iter().filter(|incident| {
        incident.subject_kind == SubjectKind::Region
            && incident.cause.as_deref() == Some(AGENT_OFFLINE)
    });
    Ok(offline_incidents.map(|incident| incident.subject_name).collect())
}
