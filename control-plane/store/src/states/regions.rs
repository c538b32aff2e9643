//! Loads monitors and their regions for evaluation, using a constant number of queries.

use super::rows;
use crate::params;
use crate::{StoreError, Tx, assignments, comparisons, gather, gathered, heartbeats, votes};
use hyperverge_control_core::assignment::{Slots, voting_region_names};
use hyperverge_control_core::correlation::{
    VoteEligibility, MonitorRegion, RegionAssignment, StateRow, vote_exclusions,
};
use hyperverge_control_core::evaluation::MonitorWithRegions;
use hyperverge_control_core::heartbeat::{PingHistory, job_region, job_status};
use hyperverge_control_core::ids::{MonitorId, OrganisationId, RegionId};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_logging::error;
use hyperverge_protocol::monitor::{Kind, MonitorSpec};
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// A `(monitor ID, region ID)` pair.
type Place = (MonitorId, RegionId);

/// Loads the given monitors with their regions.
///
/// Deleted monitors are skipped, as are monitors whose specification only a newer release can
/// parse.
pub async fn watched(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: &[MonitorId],
) -> Result<Vec<MonitorWithRegions>, StoreError> {
    let regions = assignments::regions(tx, organisation_id).await?;
    let (mut held, proven) = holders(tx, organisation_id, monitor_ids).await?;
    let mut states: BTreeMap<(MonitorId, RegionId), StateRow> =
        rows(tx, organisation_id, monitor_ids.to_vec())
            .await?
            .into_iter()
            .map(|(monitor, region, row)| ((monitor, region), row))
            .collect();

    let (specs, mut revised) = revised_specs(tx, organisation_id, monitor_ids).await?;
    let jobs = specs.iter().filter(|(_, _, spec)| spec.kind == Kind::Heartbeat);
    let jobs = seats_of_jobs(tx, organisation_id, jobs.collect()).await?;
    let compared = specs.iter().filter(|(_, _, spec)| !spec.agree.is_empty());
    let compared = compared.map(|(id, ..)| *id).collect();
    let differences = comparisons::differences(tx, organisation_id, compared).await?;
    let mut recent = super::recent::recent(tx, organisation_id, monitor_ids).await?;

    let mut found = Vec::new();
    for (monitor_id, revision, spec) in specs {
        let revised_at = revised.remove(&monitor_id);
        if let Some(seat) = jobs.get(&monitor_id) {
            let seats = vec![seat.clone()];
            found.push(MonitorWithRegions {
                monitor_id,
                revision,
                revised_at,
                spec: Arc::new(spec),
                regions: seats,
                recent_checks: Default::default(),
            });
            continue;
        }

        let difference = differences.get(&monitor_id);
        let named = spec.regions.iter().map(String::as_str);
        let known = regions.iter().filter(|it| !it.is_private).map(|it| it.name.as_str());
        let seats = voting_region_names(named, known)
            .into_iter()
            .map(|name| {
                let region = regions.iter().find(|region| region.name == name);
                let place = region.map(|region| (monitor_id, region.id));
                MonitorRegion {
                    region_id: region.map(|region| region.id),
                    // Ignore an assignment for an older revision, which remains until the planner
                    // assigns the current revision.
                    assignment: place
                        .and_then(|place| held.remove(&place))
                        .filter(|held| held.revision == revision),
                    row: place.and_then(|place| states.remove(&place)),
                    mismatch: difference.and_then(|it| it.for_region(revision, &name)),
                    vote_exclusion: None,
                    failure_rate: None,
                    region: name,
                }
            })
            .collect();

        found.push(MonitorWithRegions {
            monitor_id,
            revision,
            revised_at,
            spec: Arc::new(spec),
            regions: seats,
            recent_checks: recent.remove(&monitor_id).unwrap_or_default(),
        });
    }

    found.iter_mut().for_each(|monitor| monitor.recent_checks.apply_to(&mut monitor.regions));
    decide_votes(tx, organisation_id, &mut found, &proven).await?;
    Ok(found)
}

/// Marks the regions that cannot vote.
///
/// `with_results` contains the regions that have completed a check under their current assignment.
/// These need no further lookup, which keeps the healthy case cheap.
async fn decide_votes(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitors: &mut [MonitorWithRegions],
    proven: &BTreeSet<Place>,
) -> Result<(), StoreError> {
    let revoked = votes::revoked_regions(tx, organisation_id).await?;
    let is_in_doubt = |monitor: &&mut MonitorWithRegions| {
        let votes =
            |id: RegionId| proven.contains(&(monitor.monitor_id, id)) && !revoked.contains(&id);
        let all_vote =
            monitor.regions.iter().all(|it| it.assignment.is_some() && it.region_id.is_some_and(votes));
        monitor.spec.kind != Kind::Heartbeat && !all_vote
    };

    let in_doubt: Vec<&mut MonitorWithRegions> = monitors.iter_mut().filter(is_in_doubt).collect();
    let ids = in_doubt.iter().map(|monitor| monitor.monitor_id).collect();
    let abilities = votes::abilities(tx, organisation_id, ids).await?;

    for monitor in in_doubt {
        let ability = |seat: &MonitorRegion| {
            let known = seat.region_id.and_then(|id| abilities.get(&(monitor.monitor_id, id)));
            let is_revoked = seat.region_id.is_some_and(|id| revoked.contains(&id));
            VoteEligibility { is_revoked, ..known.copied().unwrap_or_default() }
        };
        let decided = vote_exclusions(&monitor.regions.iter().map(ability).collect::<Vec<_>>());
        monitor.regions.iter_mut().zip(decided).for_each(|(seat, no_vote)| seat.vote_exclusion = no_vote);
    }
    Ok(())
}

/// Builds the single pseudo-region that represents each heartbeat monitor's state.
async fn seats_of_jobs(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    jobs: Vec<&(MonitorId, i64, MonitorSpec)>,
) -> Result<BTreeMap<MonitorId, MonitorRegion>, StoreError> {
    if jobs.is_empty() {
        return Ok(BTreeMap::new());
    }

    let now = tx.now().await?;
    let ids = jobs.iter().map(|(id, ..)| *id).collect();
    let reported = heartbeats::reported(tx, organisation_id, ids).await?;
    let unknown = PingHistory { watched_since: now, ..PingHistory::default() };

    let seat = |(id, revision, spec): &(MonitorId, i64, MonitorSpec)| {
        let standing = job_status(spec, reported.get(id).unwrap_or(&unknown), now);
        (*id, job_region(*revision, standing, now))
    };
    Ok(jobs.into_iter().map(seat).collect())
}

/// Returns the ID, revision and specification of each of the given monitors.
pub async fn specs(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: &[MonitorId],
) -> Result<Vec<(MonitorId, i64, MonitorSpec)>, StoreError> {
    Ok(revised_specs(tx, organisation_id, monitor_ids).await?.0)
}

/// Like [`load_specs`], but also returns the last edit time of each monitor that has been edited.
async fn revised_specs(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: &[MonitorId],
) -> Result<(Vec<(MonitorId, i64, MonitorSpec)>, BTreeMap<MonitorId, Timestamp>), StoreError> {
    let sql = crate::among!(tx, "SELECT id, revision, open_spec, updated_at FROM monitors
        WHERE organisation_id = $1 AND id ", uuids "$2", " ORDER BY id");
    let rows = tx.fetch_all(sql, params![organisation_id, monitor_ids.to_vec()]).await?;

    let (mut specs, mut revised) = (Vec::with_capacity(rows.len()), BTreeMap::new());
    for row in &rows {
        let id: MonitorId = row.get("id")?;
        if row.get::<i64>("revision")? > 1 {
            revised.insert(id, row.get("updated_at")?);
        }
        match crate::specs::read(row) {
            Ok(spec) => specs.push((id, row.get("revision")?, spec)),
            Err(error) => error!(monitor = %id, %error, "specification cannot be read"),
        }
    }
    Ok((specs, revised))
}

/// Returns the current assignments, and the keys of the assignments that have produced a successful
/// or failed check.
async fn holders(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: &[MonitorId],
) -> Result<(BTreeMap<Place, RegionAssignment>, BTreeSet<Place>), StoreError> {
    let sql = gathered!(tx, "a.revision, a.first_slot, a.anchor_ms, a.interval_ms, a.first_due_ms, a.predecessor_through,
        a.able_at, g.complete_through, g.discredited_at", bytes [], uuids ["a.monitor_id", "a.region_id"],
        "FROM assignments a JOIN agents g ON g.organisation_id = a.organisation_id AND g.id = a.agent_id
        WHERE a.organisation_id = $1 AND a.ended_at IS NULL AND a.monitor_id ", among "$2");
    let rows: Vec<HolderRow> =
        gather(tx, sql, params![organisation_id, monitor_ids.to_vec()]).await?;

    let (mut held, mut proven) = (BTreeMap::new(), BTreeSet::new());
    for row in rows {
        let HolderRow {
            revision,
            first_slot,
            anchor_ms,
            interval_ms,
            first_due_ms,
            predecessor_through,
            complete_through,
            ..
        } = row;
        let (place, distrusted) = ((row.monitor_id, row.region_id), row.distrusted_at.is_some());
        proven.extend(row.able_at.map(|_| place));
        let slots = Slots { anchor_ms, interval_ms, first_due_ms };
        held.insert(
            place,
            RegionAssignment {
                revision,
                first_slot,
                slots,
                predecessor_complete_through: predecessor_through,
                complete_through,
                distrusted,
            },
        );
    }
    Ok((held, proven))
}

/// A row read by [`load_assignments`]. The field order must match the query's column order.
#[derive(Deserialize)]
struct HolderRow {
    revision: i64,
    first_slot: i64,
    anchor_ms: Timestamp,
    interval_ms: TimeDelta,
    first_due_ms: Option<Timestamp>,
    predecessor_through: Option<Timestamp>,
    able_at: Option<Timestamp>,
    complete_through: Option<Timestamp>,
    distrusted_at: Option<Timestamp>,
    monitor_id: MonitorId,
    region_id: RegionId,
}
