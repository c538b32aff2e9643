//! Loads the evidence for distinguishing agent or region failures from target failures: whether a
//! region can reach other targets, and which regions are offline.

use super::fleet::LazyFleet;
use hyperverge_control_core::correlation::{AGENT_OFFLINE, Verdict};
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::incident::{Finding, Incident};
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::{StoreError, Tx, incidents};
use std::collections::{BTreeMap, BTreeSet};

/// Returns when each region last saw any target healthy.
///
/// The map is left empty unless a pending incident is for a single-region monitor that is down.
pub(super) async fn regions_healthy(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    waiting: &[&Incident],
    seen: &mut LazyFleet,
    now: Timestamp,
) -> Result<BTreeMap<String, Timestamp>, StoreError> {
    let alone = |one: &&Incident| one.verdict == Verdict::Down && one.regions.len() == 1;
    if !waiting.iter().any(alone) {
        return Ok(BTreeMap::new());
    }
    Ok(seen.get(tx, organisation_id, now).await?.fleet.last_healthy_by_region(now))
}

/// Returns the regions that have an open incident for being offline.
///
/// The set is left empty unless a pending incident is for a monitor with no data.
pub(super) async fn silent_regions(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    waiting: &[&Incident],
) -> Result<BTreeSet<String>, StoreError> {
    let no_data = |one: &&Incident| Finding::from_stored(one.verdict, one.scope) == Finding::NoData;
    if !waiting.iter().any(|one| one.monitor_id().is_some() && no_data(one)) {
        return Ok(BTreeSet::new());
    }

    let open = incidents::open_platform_incidents(tx, organisation_id).await?;
    let silent = open.into_iter().filter(|one| {
        one.subject_kind == SubjectKind::Region && one.cause.as_deref() == Some(AGENT_OFFLINE)
    });
    Ok(silent.map(|one| one.subject_name).collect())
}
