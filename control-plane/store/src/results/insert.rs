//! Stores check results and ranges of missed checks.

use super::{NewMissedRange, NewResult, Origin};
use crate::latency::baselines;
use crate::params;
use crate::{StoreError, Tx, TxKind, encode_json_rows, encode_json_uuid, series};
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::{ConfirmationId, MonitorId};
use hyperverge_control_core::latency::is_unusual;
use hyperverge_control_core::time::TimeDelta;
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use uuid::Uuid;

/// A row to insert into the `checks` table. The backends bind its values in this order.
#[derive(Debug, Clone, Copy)]
pub(crate) struct NewCheck<'a> {
    pub(crate) series: i64,
    pub(crate) agent: i64,
    pub(crate) confirmation_index: i64,
    pub(crate) confirmation_id: Option<ConfirmationId>,
    pub(crate) arrival_delay: TimeDelta,
    pub(crate) reporting_lag: Option<TimeDelta>,
    pub(crate) row: &'a NewResult,
}

/// Inserts results and returns the number inserted. A result is skipped if one is already stored
/// for the same check.
pub async fn insert(tx: &mut Tx, origin: &Origin, rows: &[NewResult]) -> Result<u64, StoreError> {
    Ok(insert_all(tx, &[(origin, rows)]).await?.iter().sum())
}

/// Inserts batches from distinct agents, and returns the number of results inserted from each.
pub async fn insert_all(
    tx: &mut Tx,
    batches: &[(&Origin, &[NewResult])],
) -> Result<Vec<u64>, StoreError> {
    let region_key = |origin: &Origin| (origin.organisation_id, origin.region_id);
    let mut monitors_by_region: BTreeMap<_, BTreeSet<MonitorId>> = BTreeMap::new();
    for (origin, rows) in batches.iter().filter(|(_, rows)| !rows.is_empty()) {
        monitors_by_region
            .entry(region_key(origin))
            .or_default()
            .extend(rows.iter().map(|row| row.monitor_id));
    }
    if monitors_by_region.is_empty() {
        return Ok(vec![0; batches.len()]);
    }

    let agent_ids = batches.iter().map(|(origin, _)| origin.agent_id.clone()).collect();
    let agents = agent_numbers(tx, agent_ids).await?;
    let mut series_by_region = BTreeMap::new();
    for (key, monitor_ids) in monitors_by_region {
        let (organisation_id, region_id) = key;
        let series =
            series::get_or_insert_many(tx, organisation_id, region_id, monitor_ids).await?;
        series_by_region.insert(key, series);
    }

    let mut checks = Vec::new();
    let mut anomalous_series = Vec::new();
    for (&(origin, rows), &agent) in batches.iter().zip(&agents) {
        let Some(series_by_monitor) = series_by_region.get(&region_key(origin)) else { continue };
        for row in rows {
            let series_info = series_by_monitor.get(&row.monitor_id).ok_or(StoreError::Conflict)?;
            if is_unusual(row, series_info.latency_limit, series_info.certificate_expires_s) {
                anomalous_series.push(series_info.id);
            }
            checks.push(NewCheck {
                series: series_info.id,
                agent,
                confirmation_index: if origin.undated {
                    index_for_boot(row.confirmation_id.as_uuid())
                } else {
                    row.confirmation_index
                },
                confirmation_id: (!row.confirmation_id.is_nil()).then_some(row.confirmation_id),
                arrival_delay: origin.received_at - row.due.floor_millis(),
                reporting_lag: origin
                    .complete_through
                    .map(|watermark| origin.received_at - watermark),
                row,
            });
        }
    }

    baselines::request_update(tx, anomalous_series.into_iter().collect()).await?;
    let mut inserted_by_agent = HashMap::new();
    let started_at = clock::monotonic();
    match &mut tx.kind {
        TxKind::Sqlite(tx) => {
            for checks in checks.chunk_by(|a, b| a.agent == b.agent).collect::<Vec<_>>() {
                let count = tx.insert_checks(checks).await?;
                inserted_by_agent.extend(checks.first().map(|check| (check.agent, count)));
            }
        }
        TxKind::Postgres(tx) => inserted_by_agent = tx.insert_checks(&checks).await?,
    }

    tx.profile_statement("INSERT INTO checks", inserted_by_agent.values().sum(), started_at);
    Ok(agents.iter().map(|agent| inserted_by_agent.get(agent).copied().unwrap_or(0)).collect())
}

/// Maps agent IDs to the numeric IDs used in the `checks` table, preserving their order.
async fn agent_numbers(tx: &mut Tx, ids: Vec<String>) -> Result<Vec<i64>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT id, number FROM agents WHERE id ", texts "$1", "");
    let mut numbers: HashMap<String, i64> = HashMap::new();
    for row in tx.fetch_all(sql, params![ids.clone()]).await? {
        numbers.insert(row.get("id")?, row.get("number")?);
    }
    ids.iter().map(|id| numbers.get(id).copied().ok_or(StoreError::Conflict)).collect()
}

/// Derives a negative `burst_index` from the agent's boot ID, for checks that have no absolute
/// timestamp.
///
/// These checks are timed from boot, so their times restart from 0. A distinct index keeps checks
/// from different boots apart.
pub(super) fn index_for_boot(boot_id: Uuid) -> i64 {
    -1 - (boot_id.as_u64_pair().1 >> 1).cast_signed()
}

/// Inserts ranges of missed checks, ignoring any that are already stored.
pub async fn insert_missed(
    tx: &mut Tx,
    origin: &Origin,
    ranges: &[NewMissedRange],
) -> Result<(), StoreError> {
    if ranges.is_empty() {
        return Ok(());
    }

    // `WHERE TRUE` stops SQLite from parsing `ON CONFLICT` as a join constraint.
    let sql = crate::with_rows_sql!(tx, "$1", [monitor_id uuid, revision bigint, first_slot bigint,
            last_slot bigint, reason bigint],
        "INSERT INTO missed_slots (monitor_id, revision, first_slot, last_slot, reason,
            organisation_id, region_id, agent_id, received_at)
        SELECT l.*, $2, $3, $4, $5 FROM listed l WHERE TRUE ON CONFLICT DO NOTHING");
    let rows = encode_json_rows(ranges.iter().map(|range| {
        json!({
            "monitor_id": encode_json_uuid(range.monitor_id), "revision": range.revision,
            "first_slot": range.first_slot, "last_slot": range.last_slot, "reason": range.reason,
        })
    }));

    let Origin { organisation_id, region_id, agent_id, received_at, .. } = origin;
    let values = params![rows, *organisation_id, *region_id, agent_id, *received_at];
    tx.execute(sql, values).await.map(drop)
}
