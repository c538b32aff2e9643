//! Loads monitors and their regions for evaluation, using a constant number of queries.

use super::load_region_states;
use crate::{
    StoreError, Tx, assignments, bulk_select_sql, comparisons, fetch_bulk, heartbeats, votes,
};
use crate::{params, spec_cache};
use hyperverge_control_core::assignment::{Slots, voting_region_names};
use hyperverge_control_core::correlation::{
    MonitorRegion, RegionAssignment, StateRow, VoteEligibility, vote_exclusions,
};
use hyperverge_control_core::evaluation::MonitorWithRegions;
use hyperverge_control_core::failure_rate::RecentChecks;
use hyperverge_control_core::heartbeat::{PingHistory, job_region, job_status};
use hyperverge_control_core::ids::{MonitorId, OrganisationId, RegionId};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_protocol::monitor::{Kind, MonitorSpec};
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tracing::error;

/// A `(monitor ID, region ID)` pair.
type MonitorRegionKey = (MonitorId, RegionId);

/// Loads the given monitors with their regions.
///
/// Deleted monitors are skipped, as are monitors whose specification only a newer release can
/// parse.
pub async fn load_monitors(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: &[MonitorId],
) -> Result<Vec<MonitorWithRegions>, StoreError> {
    if monitor_ids.is_empty() {
        return Ok(Vec::new());
    }

    let regions = assignments::list_active_regions(tx, organisation_id).await?;
    let (mut current_assignments, regions_with_results) =
        load_assignments(tx, organisation_id, monitor_ids).await?;
    let mut states = load_states_by_region(tx, organisation_id, monitor_ids).await?;

    let rows = load_monitor_rows(tx, organisation_id, monitor_ids).await?;
    let heartbeat_regions = load_heartbeat_regions(tx, organisation_id, &rows).await?;
    let compared_rows = rows.iter().filter(|row| !row.spec.agree.is_empty());
    let compared_ids = compared_rows.map(|row| row.monitor_id).collect();
    let differences = comparisons::load_differences(tx, organisation_id, compared_ids).await?;

    let mut monitors = Vec::with_capacity(rows.len());
    for MonitorRow { monitor_id, revision, check_revision, revised_at, spec, recent_checks } in rows
    {
        if let Some(job_region) = heartbeat_regions.get(&monitor_id) {
            let monitor_regions = vec![job_region.clone()];
            monitors.push(MonitorWithRegions {
                monitor_id,
                revision,
                revised_at,
                check_revision,
                spec,
                regions: monitor_regions,
                recent_checks: Default::default(),
            });
            continue;
        }

        let difference = differences.get(&monitor_id);
        let configured_regions = spec.regions.iter().map(String::as_str);
        let public_regions =
            regions.iter().filter(|region| !region.is_private).map(|region| region.name.as_str());
        let monitor_regions = voting_region_names(configured_regions, public_regions)
            .into_iter()
            .map(|name| {
                let region = regions.iter().find(|region| region.name == name);
                let key = region.map(|region| (monitor_id, region.id));
                MonitorRegion {
                    region_id: region.map(|region| region.id),
                    assignment: key.and_then(|key| current_assignments.remove(&key)),
                    row: key.and_then(|key| states.remove(&key)),
                    mismatch: difference.and_then(|diff| diff.for_region(&spec, &name)),
                    vote_exclusion: None,
                    failure_rate: None,
                    region: name,
                }
                .for_check(check_revision..=revision)
            })
            .collect();

        monitors.push(MonitorWithRegions {
            monitor_id,
            revision,
            revised_at,
            check_revision,
            spec,
            regions: monitor_regions,
            recent_checks,
        });
    }

    monitors.iter_mut().for_each(|monitor| monitor.recent_checks.apply_to(&mut monitor.regions));
    mark_non_voting_regions(tx, organisation_id, &mut monitors, &regions_with_results).await?;
    Ok(monitors)
}

async fn load_states_by_region(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: &[MonitorId],
) -> Result<BTreeMap<MonitorRegionKey, StateRow>, StoreError> {
    let rows = load_region_states(tx, organisation_id, monitor_ids.to_vec()).await?;
    Ok(rows.into_iter().map(|(monitor, region, row)| ((monitor, region), row)).collect())
}

/// Flags the regions that don't count when deciding whether a monitor is down.
///
/// `regions_with_results` lists the regions that have completed a check under their current
/// assignment. They need no further lookup, which keeps this cheap for healthy monitors.
async fn mark_non_voting_regions(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitors: &mut [MonitorWithRegions],
    regions_with_results: &BTreeSet<MonitorRegionKey>,
) -> Result<(), StoreError> {
    let revoked_regions = votes::revoked_regions(tx, organisation_id).await?;
    let needs_lookup = |monitor: &&mut MonitorWithRegions| {
        let can_vote = |id: RegionId| {
            regions_with_results.contains(&(monitor.monitor_id, id))
                && !revoked_regions.contains(&id)
        };
        let all_can_vote = monitor
            .regions
            .iter()
            .all(|region| region.assignment.is_some() && region.region_id.is_some_and(can_vote));
        monitor.spec.kind != Kind::Heartbeat && !all_can_vote
    };

    let candidates: Vec<&mut MonitorWithRegions> =
        monitors.iter_mut().filter(needs_lookup).collect();
    let ids = candidates.iter().map(|monitor| monitor.monitor_id).collect();
    let eligibility_by_region = votes::load_eligibility(tx, organisation_id, ids).await?;

    for monitor in candidates {
        let region_eligibility = |region: &MonitorRegion| {
            let stored_eligibility = region
                .region_id
                .and_then(|id| eligibility_by_region.get(&(monitor.monitor_id, id)));
            let is_revoked = region.region_id.is_some_and(|id| revoked_regions.contains(&id));
            VoteEligibility { is_revoked, ..stored_eligibility.copied().unwrap_or_default() }
        };
        let reasons =
            vote_exclusions(&monitor.regions.iter().map(region_eligibility).collect::<Vec<_>>());
        monitor
            .regions
            .iter_mut()
            .zip(reasons)
            .for_each(|(region, reason)| region.vote_exclusion = reason);
    }
    Ok(())
}

/// Builds the single pseudo-region that represents each heartbeat monitor's state.
async fn load_heartbeat_regions(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    rows: &[MonitorRow],
) -> Result<BTreeMap<MonitorId, MonitorRegion>, StoreError> {
    let heartbeat_monitors: Vec<_> =
        rows.iter().filter(|row| row.spec.kind == Kind::Heartbeat).collect();
    if heartbeat_monitors.is_empty() {
        return Ok(BTreeMap::new());
    }

    let now = tx.now().await?;
    let ids = heartbeat_monitors.iter().map(|row| row.monitor_id).collect();
    let job_states = heartbeats::load_states(tx, organisation_id, ids).await?;
    let default_state = PingHistory { watched_since: now, ..PingHistory::default() };

    let to_entry = |MonitorRow { monitor_id: id, revision, spec, .. }: &MonitorRow| {
        let job_health = job_status(spec, job_states.get(id).unwrap_or(&default_state), now);
        (*id, job_region(*revision, job_health, now))
    };
    Ok(heartbeat_monitors.into_iter().map(to_entry).collect())
}

/// Returns each monitor's ID, the first revision of its current check, and its specification.
pub async fn load_specs(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: &[MonitorId],
) -> Result<Vec<(MonitorId, i64, MonitorSpec)>, StoreError> {
    let rows = load_monitor_rows(tx, organisation_id, monitor_ids).await?;
    let to_entry =
        |row: MonitorRow| (row.monitor_id, row.check_revision, Arc::unwrap_or_clone(row.spec));
    Ok(rows.into_iter().map(to_entry).collect())
}

/// A monitor without its regions.
struct MonitorRow {
    monitor_id: MonitorId,
    revision: i64,
    check_revision: i64,
    /// The time of the last edit, if there was one.
    revised_at: Option<Timestamp>,
    spec: Arc<MonitorSpec>,
    recent_checks: RecentChecks,
}

async fn load_monitor_rows(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: &[MonitorId],
) -> Result<Vec<MonitorRow>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT id, revision, open_spec, updated_at,
            CASE WHEN revision > 1 THEN (SELECT r.check_revision FROM monitor_revisions r
                WHERE r.organisation_id = $1 AND r.monitor_id = m.id AND r.revision = m.revision) END AS check_revision,
            (SELECT s.recent_checks FROM monitor_states s
                WHERE s.organisation_id = $1 AND s.monitor_id = m.id) AS recent_checks
        FROM monitors m WHERE organisation_id = $1 AND id ", uuids "$2", " ORDER BY id");
    let rows = tx.fetch_all(sql, params![organisation_id, monitor_ids.to_vec()]).await?;

    let mut monitors = Vec::with_capacity(rows.len());
    for row in &rows {
        let monitor_id: MonitorId = row.get("id")?;
        let revision: i64 = row.get("revision")?;
        match spec_cache::get_or_parse(row) {
            Ok(spec) => monitors.push(MonitorRow {
                monitor_id,
                revision,
                check_revision: row.get::<Option<i64>>("check_revision")?.unwrap_or(revision),
                revised_at: (revision > 1).then_some(row.get("updated_at")?),
                spec,
                recent_checks: row.json_or_report("recent_checks")?,
            }),
            Err(error) => {
                error!(monitor = %monitor_id, %error, "failed to read the stored monitor configuration")
            }
        }
    }
    Ok(monitors)
}

/// Returns the current assignments, and the keys of the assignments that have produced a successful
/// or failed check.
async fn load_assignments(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: &[MonitorId],
) -> Result<(BTreeMap<MonitorRegionKey, RegionAssignment>, BTreeSet<MonitorRegionKey>), StoreError>
{
    let sql = bulk_select_sql!(tx, "a.revision, a.first_slot, a.anchor_ms, a.interval_ms, a.first_due_ms, a.predecessor_through,
        a.able_at, g.complete_through, g.discredited_at", bytes [], uuids ["a.monitor_id", "a.region_id"],
        "FROM assignments a JOIN agents g ON g.organisation_id = a.organisation_id AND g.id = a.agent_id
        WHERE a.organisation_id = $1 AND a.ended_at IS NULL AND a.monitor_id ", in_list "$2");
    let rows: Vec<AssignmentRow> =
        fetch_bulk(tx, sql, params![organisation_id, monitor_ids.to_vec()]).await?;

    let mut current_assignments = BTreeMap::new();
    let mut regions_with_results = BTreeSet::new();
    for row in rows {
        let AssignmentRow {
            revision,
            first_slot,
            anchor,
            interval,
            first_due,
            predecessor_through: predecessor_complete_through,
            complete_through,
            ..
        } = row;
        let key = (row.monitor_id, row.region_id);
        let is_distrusted = row.distrusted_at.is_some();
        regions_with_results.extend(row.able_at.map(|_| key));
        let slots = Slots { anchor_ms: anchor, interval_ms: interval, first_due_ms: first_due };
        current_assignments.insert(
            key,
            RegionAssignment {
                revision,
                first_slot,
                slots,
                predecessor_complete_through,
                complete_through,
                distrusted: is_distrusted,
            },
        );
    }
    Ok((current_assignments, regions_with_results))
}

/// A row read by [`load_assignments`]. The field order must match the query's column order.
#[derive(Deserialize)]
struct AssignmentRow {
    revision: i64,
    first_slot: i64,
    #[serde(rename = "anchor_ms")]
    anchor: Timestamp,
    #[serde(rename = "interval_ms")]
    interval: TimeDelta,
    #[serde(rename = "first_due_ms")]
    first_due: Option<Timestamp>,
    predecessor_through: Option<Timestamp>,
    able_at: Option<Timestamp>,
    complete_through: Option<Timestamp>,
    distrusted_at: Option<Timestamp>,
    monitor_id: MonitorId,
    region_id: RegionId,
}
