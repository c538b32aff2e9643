//! Reads monitors with their regions, for an evaluation. The number of queries does not depend on
//! the number of monitors.

use super::rows;
use crate::params;
use crate::store::{StoreError, Tx};
use crate::store::{assignments, comparisons, heartbeats};
use hyperverge_control_core::assignment::{Slots, seat_names};
use hyperverge_control_core::correlation::{Seat, SeatAssignment, StateRow};
use hyperverge_control_core::evaluation::WatchedMonitor;
use hyperverge_control_core::heartbeat::{Reported, seat, standing};
use hyperverge_protocol::monitor::{Kind, MonitorSpec};
use std::collections::BTreeMap;
use std::sync::Arc;
use uuid::Uuid;

/// These monitors with their regions, without deleted ones and those whose specification only a
/// newer version can read.
pub async fn watched(
    tx: &mut Tx,
    organisation_id: Uuid,
    monitor_ids: &[Uuid],
) -> Result<Vec<WatchedMonitor>, StoreError> {
    let regions = assignments::regions(tx, organisation_id).await?;
    let mut held = holders(tx, organisation_id, monitor_ids).await?;
    let mut states: BTreeMap<(Uuid, Uuid), StateRow> =
        rows(tx, organisation_id, monitor_ids.to_vec())
            .await?
            .into_iter()
            .map(|(monitor, region, row)| ((monitor, region), row))
            .collect();
    let specs = specs(tx, organisation_id, monitor_ids).await?;
    let jobs = specs.iter().filter(|(_, _, spec)| spec.kind == Kind::Heartbeat);
    let jobs = seats_of_jobs(tx, organisation_id, jobs.collect()).await?;
    let compared = specs.iter().filter(|(_, _, spec)| !spec.agree.is_empty());
    let compared = compared.map(|(id, ..)| *id).collect();
    let differences = comparisons::differences(tx, organisation_id, compared).await?;
    let mut found = Vec::new();
    for (monitor_id, revision, spec) in specs {
        if let Some(seat) = jobs.get(&monitor_id) {
            let seats = vec![seat.clone()];
            found.push(WatchedMonitor { monitor_id, revision, spec: Arc::new(spec), seats });
            continue;
        }
        let difference = differences.get(&monitor_id);
        let named = spec.regions.iter().map(String::as_str);
        let known = regions.iter().map(|region| region.name.as_str());
        let seats = seat_names(named, known)
            .into_iter()
            .map(|name| {
                let region = regions.iter().find(|region| region.name == name);
                let place = region.map(|region| (monitor_id, region.id));
                Seat {
                    region_id: region.map(|region| region.id),
                    // Ignore an assignment of an older revision. The planner has yet to assign the
                    // new one.
                    held: place
                        .and_then(|place| held.remove(&place))
                        .filter(|held| held.revision == revision),
                    row: place.and_then(|place| states.remove(&place)),
                    differs: difference.and_then(|it| it.of(revision, &name)),
                    region: name,
                }
            })
            .collect();
        found.push(WatchedMonitor { monitor_id, revision, spec: Arc::new(spec), seats });
    }
    Ok(found)
}

/// The state of heartbeat monitors, whose jobs report by themselves.
async fn seats_of_jobs(
    tx: &mut Tx,
    organisation_id: Uuid,
    jobs: Vec<&(Uuid, i64, MonitorSpec)>,
) -> Result<BTreeMap<Uuid, Seat>, StoreError> {
    if jobs.is_empty() {
        return Ok(BTreeMap::new());
    }
    let now = tx.now().await?;
    let ids = jobs.iter().map(|(id, ..)| *id).collect();
    let reported = heartbeats::reported(tx, organisation_id, ids).await?;
    let unknown = Reported { watched_since: now, ..Reported::default() };
    let seat = |(id, revision, spec): &(Uuid, i64, MonitorSpec)| {
        let standing = standing(spec, reported.get(id).unwrap_or(&unknown), now);
        (*id, seat(*revision, standing, now))
    };
    Ok(jobs.into_iter().map(seat).collect())
}

/// The specifications of these monitors, with their revisions.
pub(crate) async fn specs(
    tx: &mut Tx,
    organisation_id: Uuid,
    monitor_ids: &[Uuid],
) -> Result<Vec<(Uuid, i64, MonitorSpec)>, StoreError> {
    let sql = crate::among!(tx, "SELECT id, revision, open_spec FROM monitors
        WHERE organisation_id = $1 AND id ", uuids "$2", " ORDER BY id");
    let rows = tx.fetch_all(sql, params![organisation_id, monitor_ids.to_vec()]).await?;
    let mut specs = Vec::with_capacity(rows.len());
    for row in &rows {
        let id: Uuid = row.get("id")?;
        match crate::store::specs::read(row) {
            Ok(spec) => specs.push((id, row.get("revision")?, spec)),
            Err(error) => tracing::error!(monitor = %id, %error, "specification cannot be read"),
        }
    }
    Ok(specs)
}

async fn holders(
    tx: &mut Tx,
    organisation_id: Uuid,
    monitor_ids: &[Uuid],
) -> Result<BTreeMap<(Uuid, Uuid), SeatAssignment>, StoreError> {
    let sql = crate::among!(tx, "SELECT a.monitor_id, a.region_id, a.revision, a.first_slot,
            a.anchor_ms, a.interval_ms, a.predecessor_through, g.complete_through,
            g.discredited_at
        FROM assignments a JOIN agents g
            ON g.organisation_id = a.organisation_id AND g.id = a.agent_id
        WHERE a.organisation_id = $1 AND a.ended_at IS NULL AND a.monitor_id ", uuids "$2", "");
    let rows = tx.fetch_all(sql, params![organisation_id, monitor_ids.to_vec()]).await?;
    rows.iter()
        .map(|row| {
            let slots =
                Slots { anchor_ms: row.get("anchor_ms")?, interval_ms: row.get("interval_ms")? };
            let held = SeatAssignment {
                revision: row.get("revision")?,
                first_slot: row.get("first_slot")?,
                slots,
                predecessor_through: row.get("predecessor_through")?,
                complete_through: row.get("complete_through")?,
                distrusted: row.get::<Option<i64>>("discredited_at")?.is_some(),
            };
            Ok(((row.get("monitor_id")?, row.get("region_id")?), held))
        })
        .collect()
}
