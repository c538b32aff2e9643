//! Reads short time ranges from many series using batched queries.

use super::recent::load_all_recent;
use super::span::{Direction, Selection, select_checks, select_from_segments};
use crate::params;
use crate::series::Series;
use crate::{StoreError, Tx, encode_json_rows, encode_json_uuid};
use hyperverge_control_core::series::{StoredCheck, epoch_day};
use hyperverge_control_core::time::TimestampMicros;
use serde_json::json;
use std::collections::BTreeSet;
use std::ops::RangeInclusive;

/// A series and a range of due times, in microseconds.
pub type SeriesRange<'a> = (&'a Series, RangeInclusive<TimestampMicros>);

/// A range with more rows than this is queried separately instead of being batched.
const MAX_ROWS_PER_BATCHED_RANGE: i64 = 200;

/// Batch version of [`super::load_range()`], for distinct series.
pub async fn load_ranges(
    tx: &mut Tx,
    ranges: &[SeriesRange<'_>],
    direction: Direction,
    limit: usize,
) -> Result<Vec<Vec<StoredCheck>>, StoreError> {
    if ranges.is_empty() {
        return Ok(Vec::new());
    }

    let sql = crate::with_rows_sql!(tx, "$1", [series bigint, organisation_id uuid, monitor_id uuid,
            from_us bigint, until_us bigint, first_day bigint, last_day bigint],
        "SELECT l.series,
            EXISTS (SELECT 1 FROM segments d
                WHERE d.series = l.series AND d.day BETWEEN l.first_day AND l.last_day) AS is_packed,
            EXISTS (SELECT 1 FROM results r WHERE r.organisation_id = l.organisation_id
                AND r.monitor_id = l.monitor_id AND r.due_us BETWEEN l.from_us AND l.until_us)
            OR (SELECT 1 FROM checks c WHERE c.series = l.series
                AND c.due_us BETWEEN l.from_us AND l.until_us LIMIT 1 OFFSET $2) IS NOT NULL AS is_alone
        FROM listed l");

    let mut unbatched_series = BTreeSet::new();
    let mut series_with_segments = BTreeSet::new();
    for row in
        tx.fetch_all(sql, params![ranges_to_json(ranges), MAX_ROWS_PER_BATCHED_RANGE]).await?
    {
        let series: i64 = row.get("series")?;
        unbatched_series.extend(row.get::<bool>("is_alone")?.then_some(series));
        series_with_segments.extend(row.get::<bool>("is_packed")?.then_some(series));
    }

    let batched_ranges: Vec<_> = ranges
        .iter()
        .filter(|(series, _)| !unbatched_series.contains(&series.id))
        .cloned()
        .collect();
    let mut rows = load_all_recent(tx, &batched_ranges).await?;
    let mut results = Vec::new();
    for (series, range) in ranges {
        let selection = Selection::any_outcome(range.clone(), direction, limit);
        if unbatched_series.contains(&series.id) {
            results.push(select_checks(tx, series, &selection).await?);
            continue;
        }

        let mut checks = Vec::new();
        if series_with_segments.contains(&series.id) {
            checks = select_from_segments(tx, series, &selection).await?;
        }
        checks.extend(rows.remove(&series.id).unwrap_or_default());
        results.push(selection.merge(checks));
    }
    Ok(results)
}

pub(super) fn ranges_to_json(ranges: &[SeriesRange<'_>]) -> String {
    encode_json_rows(ranges.iter().map(|(series, range)| {
        json!({
            "series": series.id, "organisation_id": encode_json_uuid(series.organisation_id),
            "monitor_id": encode_json_uuid(series.monitor_id),
            "from_us": range.start(), "until_us": range.end(),
            "first_day": epoch_day(*range.start()), "last_day": epoch_day(*range.end()),
        })
    }))
}
