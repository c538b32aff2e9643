//! Reads what decisions need if agents or regions may be at fault: what a region sees besides a
//! monitor that is down, and which monitors nobody checks while a region is offline.

use super::fleet::LazyFleet;
use hyperverge_control_core::correlation::{SILENT, Scope, Verdict};
use hyperverge_control_core::incident::fleet::is_absence;
use hyperverge_control_core::incident::{Finding, Incident};
use hyperverge_control_core::paging::AffectedMonitors;
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_store::{StoreError, Tx, assignments, incidents, monitors, states};
use std::collections::{BTreeMap, BTreeSet};
use uuid::Uuid;

/// When each region last saw any target healthy. Only read if a waiting incident is about a monitor
/// that is down and that a single region checks.
pub(super) async fn regions_healthy(
    tx: &mut Tx,
    organisation_id: Uuid,
    waiting: &[&Incident],
    seen: &mut LazyFleet,
    now: i64,
) -> Result<BTreeMap<String, i64>, StoreError> {
    let alone = |one: &&Incident| one.verdict == Verdict::Down && one.regions.len() == 1;
    if !waiting.iter().any(alone) {
        return Ok(BTreeMap::new());
    }
    Ok(seen.get(tx, organisation_id, now).await?.fleet.regions_healthy(now))
}

/// The regions with an open incident because they are offline. Only read if a waiting incident is
/// about a monitor without data.
pub(super) async fn silent_regions(
    tx: &mut Tx,
    organisation_id: Uuid,
    waiting: &[&Incident],
) -> Result<BTreeSet<String>, StoreError> {
    let no_data = |one: &&Incident| Finding::stored(one.verdict, one.scope) == Finding::NoData;
    if !waiting.iter().any(|one| one.monitor_id().is_some() && no_data(one)) {
        return Ok(BTreeSet::new());
    }
    let open = incidents::open_platform_incidents(tx, organisation_id).await?;
    let silent = open.into_iter().filter(|one| {
        one.subject_kind == SubjectKind::Region && one.cause.as_deref() == Some(SILENT)
    });
    Ok(silent.map(|one| one.subject_name).collect())
}

/// The monitors that each waiting incident affects, if it is about an offline agent or region, the
/// database or a channel.
pub(super) async fn affected(
    tx: &mut Tx,
    organisation_id: Uuid,
    waiting: &[&Incident],
) -> Result<BTreeMap<Uuid, AffectedMonitors>, StoreError> {
    let offline = waiting.iter().filter(|one| {
        let offline = one.scope == Scope::Global && is_absence(one.cause.as_deref());
        one.monitor_id().is_none()
            && (offline
                || matches!(
                    one.subject_kind,
                    SubjectKind::Database | SubjectKind::Channel | SubjectKind::Secret
                ))
    });
    let offline: Vec<&&Incident> = offline.collect();
    if offline.is_empty() {
        return Ok(BTreeMap::new());
    }
    let monitors = monitors::enabled(tx, organisation_id).await?;
    let states = states::verdicts(tx, organisation_id, monitors.keys().copied().collect()).await?;
    let mut all: Vec<_> = monitors
        .iter()
        .map(|(id, monitor)| {
            (&*monitor.spec, states.get(id).map_or(Verdict::Unknown, |state| state.verdict))
        })
        .collect();
    all.sort_by(|(a, _), (b, _)| a.name.cmp(&b.name));
    let regions = assignments::regions(tx, organisation_id).await?;
    let of = |incident: &&&Incident| {
        let region = incident.regions.first().map(|region| region.region.as_str());
        let is_private = regions.iter().any(|it| it.is_private && Some(&*it.name) == region);
        let monitors = all.iter().copied().filter(|(spec, _)| !(is_private && spec.every_region()));
        (incident.id, AffectedMonitors::of(region.unwrap_or_default(), monitors))
    };
    Ok(offline.iter().map(of).collect())
}
