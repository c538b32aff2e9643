//! Loads response times, individually for SLOs and as histograms for reports.

use super::segments::body_column_error;
use super::{StoreError, Tx, bulk_select_sql, encode_json_rows, fetch_bulk};
use crate::limits::SUMMARY_BATCH_SIZE;
use crate::params;
use hyperverge_control_core::latency::Timing;
use hyperverge_control_core::series::{Histogram, RangeHistogram, epoch_day, unpack_timings};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use serde_json::json;
use std::ops::Range;

/// Returns the timings of a series' scheduled checks in `range`, ordered by due time.
pub async fn load_timings(
    tx: &mut Tx,
    series_id: i64,
    range: &Range<Timestamp>,
) -> Result<Vec<Timing>, StoreError> {
    const SQL: &str = "SELECT body FROM segments WHERE series = $1 AND day BETWEEN $2 AND $3";
    let mut timings = load_uncompacted_timings(tx, series_id, range).await?;
    let [first_day, last_day] =
        [range.start, range.end - TimeDelta::MILLISECOND].map(|at| epoch_day(at.to_micros()));
    for row in tx.fetch_all(SQL, params![series_id, first_day, last_day]).await? {
        timings.extend(
            unpack_timings(&row.get::<Vec<u8>>("body")?, range).map_err(body_column_error)?,
        );
    }
    timings.sort_by_key(|check| check.due_at);
    Ok(timings)
}

/// Returns one response time histogram for each `(series ID, time range)` query, in the same order.
pub async fn load_histograms(
    tx: &mut Tx,
    queries: &[(i64, Range<Timestamp>)],
) -> Result<Vec<Histogram>, StoreError> {
    let select_uncompacted = crate::with_rows_sql!(tx, "$1", [place bigint, series bigint, from_us bigint, until_us bigint],
        "SELECT l.place FROM listed l WHERE (SELECT MIN(c.due_us) FROM checks c
            WHERE c.series = l.series AND c.due_us >= l.from_us) < l.until_us");

    let mut histograms = Vec::new();
    for batch in queries.chunks(SUMMARY_BATCH_SIZE) {
        let queries_json =
            encode_json_rows(batch.iter().enumerate().map(|(index, (series, range))| {
                let start = range.start.to_micros();
                let end = range.end.to_micros();
                json!({ "place": index, "series": series, "from_us": start, "until_us": end })
            }));
        let mut batch_histograms = load_compacted_histograms(tx, batch, &queries_json).await?;
        for row in tx.fetch_all(select_uncompacted, params![queries_json]).await? {
            let index = row.get::<i64>("place")? as usize;
            let (series, range) = &batch[index];
            load_uncompacted_timings(tx, *series, range)
                .await?
                .iter()
                .for_each(|timing| batch_histograms[index].add_check(timing));
        }
        histograms.extend(batch_histograms);
    }
    Ok(histograms)
}

async fn load_compacted_histograms(
    tx: &mut Tx,
    queries: &[(i64, Range<Timestamp>)],
    queries_json: &str,
) -> Result<Vec<Histogram>, StoreError> {
    // Summaries cover six-hour blocks. If the range starts or ends partway through a block, also
    // load that day's individual checks (its segment).
    let sql = crate::with_rows_sql!(tx, "$1", [place bigint, series bigint, from_us bigint, until_us bigint],
        "SELECT l.place, s.day, s.body AS summary,
            CASE WHEN (s.day = l.from_us / 86400000000 AND l.from_us % 21600000000 > 0)
                OR (s.day = l.until_us / 86400000000 AND l.until_us % 21600000000 > 0)
            THEN (SELECT d.body FROM segments d WHERE d.series = s.series AND d.day = s.day) END AS segment
        FROM listed l CROSS JOIN summaries s WHERE s.series = l.series
            AND s.day BETWEEN l.from_us / 86400000000 AND (l.until_us - 1) / 86400000000");
    let rows = tx.fetch_all(sql, params![queries_json]).await?;

    let mut histograms =
        Vec::from_iter(queries.iter().map(|(_, range)| RangeHistogram::new(range.clone())));
    let unpack = move || {
        for row in rows {
            let summary: Vec<u8> = row.get("summary")?;
            let segment: Option<Vec<u8>> = row.get("segment")?;
            let range = &mut histograms[row.get::<i64>("place")? as usize];
            range
                .add_day(row.get("day")?, &summary, segment.as_deref())
                .map_err(body_column_error)?;
        }
        Ok(histograms.into_iter().map(|range| range.checks).collect())
    };

    let join_result = tokio::task::spawn_blocking(unpack).await;
    join_result.map_err(|error| StoreError::Column { column: "body", source: Box::new(error) })?
}

async fn load_uncompacted_timings(
    tx: &mut Tx,
    series_id: i64,
    range: &Range<Timestamp>,
) -> Result<Vec<Timing>, StoreError> {
    let sql = bulk_select_sql!(
        tx,
        "due_us, outcome,
        CASE WHEN COALESCE(resolve_us, connect_us, tls_us, processing_us, transfer_us) IS NULL THEN total_us
        ELSE COALESCE(resolve_us, 0) + COALESCE(connect_us, 0) + COALESCE(tls_us, 0)
            + COALESCE(processing_us, 0) + COALESCE(transfer_us, 0) END",
        bytes [],
        uuids [],
        "FROM checks WHERE series = $1 AND due_us >= $2 AND due_us < $3 AND burst_index = 0"
    );
    let rows =
        fetch_bulk(tx, sql, params![series_id, range.start.to_micros(), range.end.to_micros()])
            .await?;
    Ok(rows
        .into_iter()
        .filter_map(|(due_at, outcome, duration)| Timing::new(due_at, outcome, duration))
        .collect())
}
