//! Reads short time ranges from many series using batched queries.

use super::recent::all_recent;
use super::span::{Direction, Selection, packed, selected};
use crate::params;
use crate::series::Series;
use crate::{StoreError, Tx, listed_id, rows_text};
use hyperverge_control_core::series::{StoredCheck, epoch_day};
use hyperverge_control_core::time::TimestampMicros;
use serde_json::json;
use std::collections::BTreeSet;
use std::ops::RangeInclusive;

/// A series and a range of due times, in microseconds.
pub type SeriesRange<'a> = (&'a Series, RangeInclusive<TimestampMicros>);

/// A range with more rows than this is queried separately instead of being batched.
const SHARED_ROWS: i64 = 200;

/// Batch version of [`super::load_range()`], for distinct series.
pub async fn spans(
    tx: &mut Tx,
    ranges: &[SeriesRange<'_>],
    direction: Direction,
    most: usize,
) -> Result<Vec<Vec<StoredCheck>>, StoreError> {
    if ranges.is_empty() {
        return Ok(Vec::new());
    }

    let sql = crate::listed!(tx, "$1", [series bigint, organisation_id uuid, monitor_id uuid,
            from_us bigint, until_us bigint, first_day bigint, last_day bigint],
        "SELECT l.series,
            EXISTS (SELECT 1 FROM segments d
                WHERE d.series = l.series AND d.day BETWEEN l.first_day AND l.last_day) AS is_packed,
            EXISTS (SELECT 1 FROM results r WHERE r.organisation_id = l.organisation_id
                AND r.monitor_id = l.monitor_id AND r.due_us BETWEEN l.from_us AND l.until_us)
            OR (SELECT 1 FROM checks c WHERE c.series = l.series
                AND c.due_us BETWEEN l.from_us AND l.until_us LIMIT 1 OFFSET $2) IS NOT NULL AS is_alone
        FROM listed l");

    let (mut alone, mut with_segments) = (BTreeSet::new(), BTreeSet::new());
    for row in tx.fetch_all(sql, params![listed_ranges(ranges), SHARED_ROWS]).await? {
        let series: i64 = row.get("series")?;
        alone.extend(row.get::<bool>("is_alone")?.then_some(series));
        with_segments.extend(row.get::<bool>("is_packed")?.then_some(series));
    }

    let shared: Vec<_> = ranges.iter().filter(|(it, _)| !alone.contains(&it.id)).cloned().collect();
    let (mut rows, mut found) = (all_recent(tx, &shared).await?, Vec::new());
    for (series, range) in ranges {
        let selection = Selection::all(range.clone(), direction, most);
        if alone.contains(&series.id) {
            found.push(selected(tx, series, &selection).await?);
            continue;
        }

        let mut checks = Vec::new();
        if with_segments.contains(&series.id) {
            checks = packed(tx, series, &selection).await?;
        }
        checks.extend(rows.remove(&series.id).unwrap_or_default());
        found.push(selection.first_of(checks));
    }
    Ok(found)
}

pub(super) fn listed_ranges(ranges: &[SeriesRange<'_>]) -> String {
    rows_text(ranges.iter().map(|(series, range)| {
        json!({
            "series": series.id, "organisation_id": listed_id(series.organisation_id),
            "monitor_id": listed_id(series.monitor_id),
            "from_us": range.start(), "until_us": range.end(),
            "first_day": epoch_day(*range.start()), "last_day": epoch_day(*range.end()),
        })
    }))
}
