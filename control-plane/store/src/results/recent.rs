//! Reads uncompacted results from the `checks` table.

use super::span::Selection;
use super::spans::{SeriesRange, ranges_to_json};
use super::{Direction, OutcomeSet};
use crate::bulk_reads::{deserialize_nullable_bytes, deserialize_nullable_id};
use crate::params;
use crate::series::Series;
use crate::{Dialect, StoreError, Tx, bulk_select_sql, fetch_bulk};
use hyperverge_control_core::history::BatchWatermark;
use hyperverge_control_core::ids::{ConfirmationId, MonitorId};
use hyperverge_control_core::results::NewResult;
use hyperverge_control_core::series::StoredCheck;
use hyperverge_control_core::time::{Micros, TimeDelta, TimestampMicros};
use serde::Deserialize;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;

/// A row of the `checks` table. The field order must match the query's column order.
#[derive(Deserialize)]
struct CheckRow {
    series: i64,
    #[serde(rename = "due_us")]
    due_at: TimestampMicros,
    #[serde(rename = "late_us")]
    start_delay: Micros,
    #[serde(rename = "total_us")]
    total: Micros,
    revision: i64,
    burst_index: i64,
    slot: i64,
    outcome: i64,
    #[serde(rename = "arrival_ms")]
    arrival_delay: TimeDelta,
    #[serde(rename = "behind_ms")]
    reporting_lag: Option<TimeDelta>,
    #[serde(rename = "resolve_us")]
    resolve: Option<Micros>,
    #[serde(rename = "connect_us")]
    connect: Option<Micros>,
    #[serde(rename = "tls_us")]
    tls: Option<Micros>,
    #[serde(rename = "processing_us")]
    processing: Option<Micros>,
    #[serde(rename = "transfer_us")]
    transfer: Option<Micros>,
    address: Option<String>,
    status: Option<i64>,
    body_bytes: i64,
    reason: Option<String>,
    message: Option<String>,
    redirects: Option<i64>,
    certificate_expires_s: Option<i64>,
    agent_id: String,
    /// This field and those below are hex-encoded, with `NULL` read as an empty string.
    #[serde(deserialize_with = "deserialize_nullable_bytes")]
    details: Option<Vec<u8>>,
    #[serde(deserialize_with = "deserialize_nullable_bytes")]
    sample: Option<Vec<u8>>,
    #[serde(deserialize_with = "deserialize_nullable_id")]
    burst_id: Option<ConfirmationId>,
}

macro_rules! select {
    ($tx:expr, $direction:ident, $extra_condition:literal) => {
        match $direction {
            Direction::OldestFirst => select!($tx, $extra_condition, "due_us, revision, burst_index"),
            Direction::NewestFirst => {
                select!($tx, $extra_condition, "due_us DESC, revision DESC, burst_index DESC")
            }
        }
    };
    ($tx:expr, $extra_condition:literal, $order:literal) => {
        select!($tx, concat!(
            "SELECT * FROM checks WHERE series = $1 AND due_us BETWEEN $2 AND $3 ",
            $extra_condition, " ORDER BY ", $order, " LIMIT $4"
        ))
    };
    ($tx:expr, $rows:expr) => {
        bulk_select_sql!(
            $tx,
            "c.series, c.due_us, c.late_us, c.total_us, c.revision, c.burst_index, c.slot, c.outcome,
            c.arrival_ms, c.behind_ms, c.resolve_us, c.connect_us, c.tls_us, c.processing_us,
            c.transfer_us, c.address, c.status, c.body_bytes, c.reason, c.message, c.redirects,
            c.certificate_expires_s, a.id",
            bytes ["c.details", "c.sample"],
            uuids ["c.burst_id"],
            concat!("FROM (", $rows, ") c CROSS JOIN agents a WHERE a.number = c.agent")
        )
    };
}

/// Returns all uncompacted checks in the given ranges, keyed by series ID.
///
/// There is no row limit, so the caller must ensure that the ranges are small.
pub(super) async fn load_all_recent(
    tx: &mut Tx,
    ranges: &[SeriesRange<'_>],
) -> Result<BTreeMap<i64, Vec<StoredCheck>>, StoreError> {
    // `OFFSET 0` stops PostgreSQL from flattening the subquery and joining the whole table.
    let sql = match tx.dialect() {
        Dialect::Sqlite => select!(tx, "SELECT k.* FROM json_each($1) l CROSS JOIN checks k
            WHERE k.series = l.value ->> 'series'
                AND k.due_us BETWEEN l.value ->> 'from_us' AND l.value ->> 'until_us'"),
        Dialect::Postgres => select!(tx, "SELECT k.*
            FROM json_to_recordset(CAST($1 AS json)) AS l(series bigint, from_us bigint, until_us bigint),
            LATERAL (SELECT * FROM checks
                WHERE series = l.series AND due_us BETWEEN l.from_us AND l.until_us OFFSET 0) k"),
    };

    let monitor_by_series: BTreeMap<_, _> =
        ranges.iter().map(|(series, _)| (series.id, series.monitor_id)).collect();
    let mut checks_by_series: BTreeMap<i64, Vec<StoredCheck>> = BTreeMap::new();
    for row in fetch_bulk::<CheckRow>(tx, sql, params![ranges_to_json(ranges)]).await? {
        let monitor_id = monitor_by_series.get(&row.series).copied().unwrap_or_default();
        checks_by_series.entry(row.series).or_default().push(row.into_check(monitor_id));
    }
    Ok(checks_by_series)
}

/// Returns up to `limit` uncompacted checks that were due in `range`, sorted by key.
pub(crate) async fn load_recent(
    tx: &mut Tx,
    series: &Series,
    range: &RangeInclusive<TimestampMicros>,
    direction: Direction,
    limit: usize,
) -> Result<Vec<StoredCheck>, StoreError> {
    select_recent(tx, series, &Selection::any_outcome(range.clone(), direction, limit)).await
}

/// Like [`load_recent`], but also filters by outcome.
pub(super) async fn select_recent(
    tx: &mut Tx,
    series: &Series,
    selection: &Selection,
) -> Result<Vec<StoredCheck>, StoreError> {
    let Selection { ref range, outcomes, direction, limit: max_results } = *selection;
    let limit = i64::try_from(max_results).unwrap_or(i64::MAX);
    let start = *range.start();
    let end = *range.end();

    // Omit the outcome condition when it isn't needed, because it makes PostgreSQL sort the whole
    // range.
    let rows: Vec<CheckRow> = if outcomes == OutcomeSet::ALL {
        let sql = select!(tx, direction, "");
        fetch_bulk(tx, sql, params![series.id, start, end, limit]).await?
    } else {
        let sql = select!(tx, direction, "AND (($5 >> CAST(outcome AS INTEGER)) & 1) = 1");
        fetch_bulk(tx, sql, params![series.id, start, end, limit, outcomes.0]).await?
    };

    let checks = rows.into_iter().map(|row| row.into_check(series.monitor_id));
    let mut checks: Vec<StoredCheck> = checks.collect();
    checks.sort_by_key(StoredCheck::sort_key);
    Ok(checks)
}

impl CheckRow {
    fn into_check(self, monitor_id: MonitorId) -> StoredCheck {
        let started_at = self.due_at + self.start_delay;
        let received_at = self.due_at.floor_millis() + self.arrival_delay;
        StoredCheck {
            agent_id: self.agent_id,
            received_at,
            complete_through: match self.reporting_lag {
                Some(lag) => BatchWatermark::Reported(received_at - lag),
                None => BatchWatermark::Absent,
            },
            row: NewResult {
                monitor_id,
                revision: self.revision,
                slot: self.slot,
                confirmation_id: self.burst_id.unwrap_or(ConfirmationId::nil()),
                confirmation_index: self.burst_index,
                due: self.due_at,
                started: started_at,
                ended: started_at + self.total,
                outcome: self.outcome,
                reason: self.reason,
                message: self.message,
                resolve: self.resolve,
                connect: self.connect,
                tls: self.tls,
                processing: self.processing,
                transfer: self.transfer,
                address: self.address,
                status: self.status,
                certificate_expires_s: self.certificate_expires_s,
                sample: self.sample,
                redirects: self.redirects.unwrap_or(0),
                body_bytes: self.body_bytes,
                details: self.details,
            },
        }
    }
}
