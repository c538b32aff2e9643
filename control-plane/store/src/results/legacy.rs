//! Reads the legacy `results` table, which holds results from older releases until they are
//! migrated.

use super::Direction;
use super::insert::index_for_boot;
use super::span::Selection;
use crate::history::MIN_UNIX_TIME;
use crate::series::Series;
use crate::{Row, StoreError, Tx, from_row, params};
use hyperverge_control_core::history::BatchWatermark;
use hyperverge_control_core::ids::{ConfirmationId, MonitorId, OrganisationId, RegionId};
use hyperverge_control_core::results::NewResult;
use hyperverge_control_core::series::StoredCheck;
use hyperverge_control_core::time::{TimeDelta, Timestamp, TimestampMicros};
use std::ops::{Range, RangeInclusive};

macro_rules! select {
    ($where:literal) => {
        concat!(
            "SELECT r.*, b.number AS batch, b.complete_through FROM results r
            LEFT JOIN agent_batches b ON b.organisation_id = r.organisation_id
                AND b.agent_id = r.agent_id AND b.lane = r.lane AND b.number = r.batch_number
            WHERE r.organisation_id = $1 AND r.monitor_id = $2 AND r.region_id = $3 ",
            $where
        )
    };
}

/// Returns up to `limit` legacy results that were due in `range`.
pub(crate) async fn load_range(
    tx: &mut Tx,
    series: &Series,
    range: &RangeInclusive<TimestampMicros>,
    direction: Direction,
    limit: usize,
) -> Result<Vec<StoredCheck>, StoreError> {
    select_legacy(tx, series, &Selection::any_outcome(range.clone(), direction, limit)).await
}

/// Like [`load_range`], but also filters by outcome.
pub(super) async fn select_legacy(
    tx: &mut Tx,
    series: &Series,
    selection: &Selection,
) -> Result<Vec<StoredCheck>, StoreError> {
    let Selection { ref range, outcomes, direction, limit: max_results } = *selection;
    let sql = match direction {
        Direction::OldestFirst => select!(
            "AND r.due_us BETWEEN $4 AND $5 AND (($7 >> CAST(r.outcome AS INTEGER)) & 1) = 1
            ORDER BY r.due_us LIMIT $6"
        ),
        Direction::NewestFirst => select!(
            "AND r.due_us BETWEEN $4 AND $5 AND (($7 >> CAST(r.outcome AS INTEGER)) & 1) = 1
            ORDER BY r.due_us DESC LIMIT $6"
        ),
    };

    let limit = i64::try_from(max_results).unwrap_or(i64::MAX);
    let values = params![
        series.organisation_id,
        series.monitor_id,
        series.region_id,
        *range.start(),
        *range.end(),
        limit,
        outcomes.0
    ];
    tx.fetch_as(sql, values, check_from_row).await
}

/// Returns the organisation, monitor and region IDs of the next series that has unmigrated results.
pub(crate) async fn next_series_key(
    tx: &mut Tx,
) -> Result<Option<(OrganisationId, MonitorId, RegionId)>, StoreError> {
    const SQL: &str = "SELECT organisation_id, monitor_id, region_id FROM results
        ORDER BY organisation_id, monitor_id, region_id LIMIT 1";
    tx.fetch_optional_as(SQL, params![], |row| {
        Ok((row.get("organisation_id")?, row.get("monitor_id")?, row.get("region_id")?))
    })
    .await
}

/// Returns a series' first `limit` legacy results, ordered by revision and then by position in the
/// check schedule.
pub(crate) async fn load_oldest(
    tx: &mut Tx,
    (organisation_id, monitor_id, region_id): (OrganisationId, MonitorId, RegionId),
    limit: i64,
) -> Result<Vec<StoredCheck>, StoreError> {
    let sql = select!("ORDER BY r.revision, r.slot, r.burst_id, r.burst_index LIMIT $4");
    let values = params![organisation_id, monitor_id, region_id, limit];
    tx.fetch_as(sql, values, check_from_row).await
}

/// Deletes a series' legacy results up to and including the given revision and schedule position.
/// Returns the number deleted.
pub(crate) async fn delete_through(
    tx: &mut Tx,
    (organisation_id, monitor_id, region_id): (OrganisationId, MonitorId, RegionId),
    (revision, slot): (i64, i64),
) -> Result<u64, StoreError> {
    const SQL: &str = "DELETE FROM results WHERE organisation_id = $1 AND monitor_id = $2
        AND region_id = $3 AND (revision, slot) <= ($4, $5)";
    let values = params![organisation_id, monitor_id, region_id, revision, slot];
    tx.execute(SQL, values).await
}

/// Returns the periods covered by a monitor's legacy results, split wherever a gap exceeds the
/// given maximum.
pub async fn monitored_periods(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_id: MonitorId,
    max_gap: TimeDelta,
) -> Result<Vec<Range<Timestamp>>, StoreError> {
    const SQL: &str = "SELECT due_us, earlier FROM (SELECT due_us,
                LAG(due_us) OVER (ORDER BY due_us) AS earlier FROM results
            WHERE organisation_id = $1 AND monitor_id = $2 AND due_us >= $3
            UNION ALL SELECT NULL, MAX(due_us) FROM results
            WHERE organisation_id = $1 AND monitor_id = $2 AND due_us >= $3) AS times
        WHERE earlier IS NULL OR due_us IS NULL OR due_us - earlier > $4
        ORDER BY COALESCE(due_us, earlier + 1)";

    let values = params![organisation_id, monitor_id, MIN_UNIX_TIME, max_gap.to_micros()];
    let mut periods: Vec<Range<Timestamp>> = Vec::new();
    for row in &tx.fetch_all(SQL, values).await? {
        if let (Some(last_period), Some(previous_due_at)) =
            (periods.last_mut(), row.get::<Option<TimestampMicros>>("earlier")?)
        {
            last_period.end = previous_due_at.to_millis() + max_gap;
        }
        if let Some(due_at) = row.get::<Option<TimestampMicros>>("due_us")? {
            periods.push(due_at.to_millis()..due_at.to_millis());
        }
    }
    Ok(periods)
}

fn check_from_row(row: &Row) -> Result<StoredCheck, StoreError> {
    let watermark = match (row.get::<Option<i64>>("batch")?, row.get("complete_through")?) {
        (None, _) => BatchWatermark::Pruned,
        (Some(_), None) => BatchWatermark::Absent,
        (Some(_), Some(reported_through)) => BatchWatermark::Reported(reported_through),
    };
    let confirmation_id: ConfirmationId = row.get("burst_id")?;
    let confirmation_index = if row.get("undated")? {
        index_for_boot(confirmation_id.as_uuid())
    } else {
        row.get("burst_index")?
    };
    let result = from_row!(row => NewResult {
        get: monitor_id, revision, slot, due = "due_us", started = "started_us", ended = "ended_us",
            outcome, reason, message, resolve = "resolve_us", connect = "connect_us",
            tls = "tls_us", processing = "processing_us", transfer = "transfer_us", address, status,
            certificate_expires_s, sample, redirects, body_bytes, details;
        .. confirmation_id,
        confirmation_index,
    });
    Ok(StoredCheck {
        agent_id: row.get("agent_id")?,
        received_at: row.get("received_at")?,
        complete_through: watermark,
        row: result,
    })
}
