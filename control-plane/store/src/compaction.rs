//! Compacts older check rows into one segment per series and day.
//!
//! Compaction has two phases: checks are first read and packed without taking locks, then written.
//! The caller must ensure that only one process compacts at a time.

use super::latency::bands;
use super::results::{self, Direction, NewResult, Origin, old, recent};
use super::segments::{self, PackedDay};
use super::series::{self, Series};
use super::{StoreError, Tx};
use crate::history::DATED_FROM_US;
use crate::params;
use hyperverge_control_core::ids::{MonitorId, OrganisationId, RegionId};
use hyperverge_control_core::series::{DAY_US, StoredCheck, epoch_day};
use hyperverge_control_core::time::{Micros, Timestamp, TimestampMicros};
use std::collections::BTreeMap;

/// Checks from one series that have been packed but not yet written.
#[derive(Debug)]
pub struct PackedChecks {
    series: i64,
    /// Due times of the first and last check, in microseconds.
    range: Option<(TimestampMicros, TimestampMicros)>,
    pub checks: usize,
    /// Whether the series has more checks that are old enough to compact.
    pub has_more: bool,
    days: Vec<PackedDay>,
}

/// Returns the series last compacted before `before`, least recently compacted first.
pub async fn due(tx: &mut Tx, before: Timestamp, most: i64) -> Result<Vec<Series>, StoreError> {
    const SQL: &str = "SELECT id, organisation_id, monitor_id, region_id FROM series
        WHERE compacted_at < $1 ORDER BY compacted_at LIMIT $2";
    let rows = tx.fetch_all(SQL, params![before, most]).await?;
    rows.iter()
        .map(|row| {
            Ok(Series {
                id: row.get("id")?,
                organisation_id: row.get("organisation_id")?,
                monitor_id: row.get("monitor_id")?,
                region_id: row.get("region_id")?,
                region: String::new(),
            })
        })
        .collect()
}

/// Packs up to `limit` of the oldest checks that were due before `before_us`.
///
/// The latest scheduled check, and any checks after it, are left uncompacted.
pub async fn pack(
    tx: &mut Tx,
    series: &Series,
    before_us: TimestampMicros,
    most: usize,
) -> Result<PackedChecks, StoreError> {
    const NEWEST: &str = "SELECT due_us FROM checks WHERE series = $1 AND burst_index = 0
        ORDER BY due_us DESC LIMIT 1";

    let newest = tx.fetch_optional(NEWEST, params![series.id]).await?;
    let newest: TimestampMicros =
        newest.map_or(Ok(TimestampMicros::UNIX_EPOCH), |row| row.get("due_us"))?;
    let range = DATED_FROM_US..=before_us.min(newest) - Micros::MICROSECOND;
    let mut checks = recent(tx, series, &range, Direction::OldestFirst, most).await?;

    let has_more = checks.len() >= most;
    if let Some(last) = checks.last().filter(|_| has_more).map(|last| last.row.due) {
        // The limit may have split a group of checks with the same due time. Leave that group for
        // the next batch, unless this batch contains nothing else.
        let whole = checks.partition_point(|check| check.row.due < last);
        checks.truncate(if whole > 0 { whole } else { checks.len() });
    }

    let ends = checks.first().zip(checks.last());
    Ok(PackedChecks {
        series: series.id,
        range: ends.map(|(first, last)| (first.row.due, last.row.due)),
        checks: checks.len(),
        has_more,
        days: merged(tx, series.id, checks).await?,
    })
}

/// Groups checks by day and merges each group with that day's stored segment.
async fn merged(
    tx: &mut Tx,
    series: i64,
    checks: Vec<StoredCheck>,
) -> Result<Vec<PackedDay>, StoreError> {
    let mut days: BTreeMap<i64, Vec<StoredCheck>> = BTreeMap::new();
    for check in checks {
        days.entry(epoch_day(check.row.due)).or_default().push(check);
    }

    let mut packed = Vec::new();
    for (day, checks) in days {
        let mut content = segments::get(tx, series, day).await?.unwrap_or_default();
        content.add(checks);
        packed.push(PackedDay::new(day, &content));
    }
    Ok(packed)
}

/// Writes packed checks and deletes the original rows.
///
/// Returns [`StoreError::Conflict`] if a late result has arrived since the checks were packed.
pub async fn write(tx: &mut Tx, packed: PackedChecks, now: Timestamp) -> Result<(), StoreError> {
    const DELETE: &str = "DELETE FROM checks
        WHERE series = $1 AND due_us BETWEEN $2 AND $3 AND burst_index >= 0";
    const DONE: &str = "UPDATE series SET compacted_at = $2 WHERE id = $1";

    if let Some((first, last)) = packed.range {
        let deleted = tx.execute(DELETE, params![packed.series, first, last]).await?;
        if deleted != packed.checks as u64 {
            return Err(StoreError::Conflict);
        }
    }

    for day in packed.days {
        segments::put(tx, packed.series, day).await?;
    }
    if !packed.has_more {
        tx.execute(DONE, params![packed.series, now]).await?;
    }
    Ok(())
}

/// Deletes results and summaries older than the given cutoffs, and returns the number of results
/// deleted.
pub async fn forget(
    tx: &mut Tx,
    series: &Series,
    results_before: Timestamp,
    summaries_before: Timestamp,
) -> Result<u64, StoreError> {
    const SEGMENTS: &str = "DELETE FROM segments WHERE series = $1 AND day < $2 RETURNING checks";
    const ROWS: &str = "DELETE FROM checks WHERE series = $1 AND due_us < $2
        AND due_us / 1000 + arrival_ms < $3";
    const SUMMARIES: &str = "DELETE FROM summaries WHERE series = $1 AND day < $2";
    const VERDICTS: &str = "DELETE FROM verdicts
        WHERE organisation_id = $1 AND monitor_id = $2 AND since < $3 AND (
            since < (SELECT MAX(v.since) FROM verdicts v WHERE v.organisation_id = $1
                AND v.monitor_id = $2 AND v.since <= $3)
            OR NOT EXISTS (SELECT 1 FROM monitor_revisions r
                WHERE r.organisation_id = $1 AND r.monitor_id = $2))";
    const SERIES: &str = "DELETE FROM series WHERE id = $1
        AND NOT EXISTS (SELECT 1 FROM assignments a WHERE a.organisation_id = $2
            AND a.monitor_id = $3 AND a.region_id = $4)
        AND NOT EXISTS (SELECT 1 FROM checks c WHERE c.series = $1)
        AND NOT EXISTS (SELECT 1 FROM summaries s WHERE s.series = $1)";

    let day = epoch_day(results_before.to_micros());
    let rows = tx.fetch_all(SEGMENTS, params![series.id, day]).await?;
    let mut forgotten = 0;
    for row in &rows {
        forgotten += row.get::<i64>("checks")?.unsigned_abs();
    }
    let values = params![series.id, day * DAY_US, results_before];
    forgotten += tx.execute(ROWS, values).await?;

    let day = epoch_day(summaries_before.to_micros());
    tx.execute(SUMMARIES, params![series.id, day]).await?;
    let (organisation_id, monitor_id) = (series.organisation_id, series.monitor_id);
    tx.execute(VERDICTS, params![organisation_id, monitor_id, summaries_before]).await?;

    let values = params![series.id, organisation_id, monitor_id, series.region_id];
    if tx.execute(SERIES, values).await? > 0 {
        bands::forget(tx, series.id).await?;
    }
    Ok(forgotten)
}

/// Results from the legacy table that have been packed but not yet written.
#[derive(Debug)]
pub struct PackedOld {
    /// The organisation, monitor and region IDs, in that order.
    pub place: (OrganisationId, MonitorId, RegionId),
    series: i64,
    last: (i64, i64),
    pub results: u64,
    undated: Vec<StoredCheck>,
    days: Vec<PackedDay>,
}

/// Packs up to `limit` results from the legacy table. Returns `None` if the table is empty.
pub async fn pack_old(tx: &mut Tx, most: i64) -> Result<Option<PackedOld>, StoreError> {
    let Some(place) = old::next(tx).await? else { return Ok(None) };
    let mut found = old::first(tx, place, most).await?;
    let slot = |check: &StoredCheck| (check.row.revision, check.row.slot);
    let Some(mut last) = found.last().map(slot) else { return Ok(None) };

    // The last slot may be incomplete, so leave it for the next batch.
    let whole = found.partition_point(|check| slot(check) < last);
    if found.len() as i64 >= most && whole > 0 {
        found.truncate(whole);
        last = slot(&found[whole - 1]);
    }

    let (organisation_id, monitor_id, region_id) = place;
    let series = series::find(tx, organisation_id, monitor_id, region_id).await?;
    let results = found.len() as u64;
    let (undated, dated) = found.into_iter().partition(StoredCheck::is_undated);
    let days = merged(tx, series.unwrap_or(-1), dated).await?;
    Ok(Some(PackedOld { place, series: series.unwrap_or(-1), last, results, undated, days }))
}

/// Writes packed results and deletes them from the legacy table.
pub async fn write_old(tx: &mut Tx, packed: PackedOld) -> Result<(), StoreError> {
    let (organisation_id, monitor_id, region_id) = packed.place;
    if old::remove(tx, packed.place, packed.last).await? != packed.results {
        return Err(StoreError::Conflict);
    }

    for check in packed.undated {
        let origin = Origin {
            organisation_id,
            region_id,
            agent_id: check.agent_id,
            undated: true,
            received_at: check.received_at,
            complete_through: None,
        };
        let row = NewResult { confirmation_index: 0, ..check.row };
        results::insert(tx, &origin, &[row]).await?;
    }

    let series = match packed.series {
        -1 => series::find_or_add(tx, organisation_id, monitor_id, region_id).await?,
        known => known,
    };
    for day in packed.days {
        segments::put(tx, series, day).await?;
    }
    Ok(())
}
