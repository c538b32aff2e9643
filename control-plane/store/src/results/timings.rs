//! Reads only the timing columns of uncompacted checks, which is several times faster than reading
//! whole rows.

use super::NewResult;
use crate::params;
use crate::{Dialect, StoreError, Tx, bulk_select_sql, encode_json_rows, fetch_bulk};
use hyperverge_control_core::time::{Micros, TimestampMicros};
use serde_json::json;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;

type PhaseDuration = Option<Micros>;
type TimingRow = (
    TimestampMicros,
    i64,
    i64,
    Micros,
    PhaseDuration,
    PhaseDuration,
    PhaseDuration,
    PhaseDuration,
    PhaseDuration,
    Option<i64>,
    i64,
);

macro_rules! select {
    ($tx:expr, $from:literal) => {
        bulk_select_sql!(
            $tx,
            "due_us, revision, outcome, total_us, resolve_us, connect_us, tls_us, processing_us,
            transfer_us, certificate_expires_s, k.series",
            bytes [],
            uuids [],
            $from
        )
    };
}

/// Returns a series' uncompacted scheduled checks in `range` (in microseconds), ordered by due
/// time.
///
/// Only the fields needed for charts and baselines are populated.
pub async fn load_timings(
    tx: &mut Tx,
    series: i64,
    range: &RangeInclusive<TimestampMicros>,
) -> Result<Vec<NewResult>, StoreError> {
    let sql = select!(
        tx,
        "FROM checks k WHERE series = $1 AND due_us BETWEEN $2 AND $3 AND burst_index = 0"
    );
    let mut rows: Vec<TimingRow> =
        fetch_bulk(tx, sql, params![series, *range.start(), *range.end()]).await?;
    rows.sort_unstable_by_key(|row| row.0);
    Ok(rows.into_iter().map(result_from_row).collect())
}

/// Like [`load_timings`], but for several series, each with its own start time. The returned map
/// has an entry for every series.
pub async fn load_timings_since(
    tx: &mut Tx,
    start_by_series: BTreeMap<i64, TimestampMicros>,
) -> Result<BTreeMap<i64, Vec<NewResult>>, StoreError> {
    let mut timings_by_series: BTreeMap<i64, Vec<NewResult>> =
        start_by_series.keys().map(|id| (*id, Vec::new())).collect();
    if timings_by_series.is_empty() {
        return Ok(timings_by_series);
    }

    // `OFFSET 0` stops PostgreSQL from flattening the subquery and joining the whole table.
    let sql = match tx.dialect() {
        Dialect::Sqlite => select!(tx, "FROM json_each($1) l CROSS JOIN checks k
            WHERE k.series = l.value ->> 'series' AND due_us >= l.value ->> 'from_us' AND burst_index = 0"),
        Dialect::Postgres => select!(tx, "FROM json_to_recordset(CAST($1 AS json)) AS l(series bigint, from_us bigint),
            LATERAL (SELECT * FROM checks WHERE series = l.series AND due_us >= l.from_us AND burst_index = 0 OFFSET 0) k"),
    };

    let series_json = encode_json_rows(
        start_by_series.iter().map(|(series, start)| json!({ "series": series, "from_us": start })),
    );
    let mut rows: Vec<TimingRow> = fetch_bulk(tx, sql, params![series_json]).await?;
    rows.sort_unstable_by_key(|row| row.0);
    rows.into_iter()
        .for_each(|row| timings_by_series.entry(row.10).or_default().push(result_from_row(row)));
    Ok(timings_by_series)
}

fn result_from_row(row: TimingRow) -> NewResult {
    NewResult {
        due: row.0,
        revision: row.1,
        outcome: row.2,
        ended: TimestampMicros::UNIX_EPOCH + row.3,
        resolve: row.4,
        connect: row.5,
        tls: row.6,
        processing: row.7,
        transfer: row.8,
        certificate_expires_s: row.9,
        ..NewResult::default()
    }
}
