//! Searches a monitor's results by outcome and time, with bounded work per request.
//!
//! Segments have no outcome index, so they must be unpacked and scanned. Each request stops at a
//! cutoff derived from the stored check counts, and the next request resumes from there.

use super::read::{Filter, filtered_page};
use super::{OutcomeSet, Position, StoredResult};
use crate::limits::{MAX_SCANNED_RESULTS, MAX_SCANNED_SEGMENTS};
use crate::params;
use crate::series::{self, Series};
use crate::{StoreError, Tx};
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::series::{UTC_DAY_LENGTH, epoch_day};
use hyperverge_control_core::time::{Micros, TimestampMicros};
use std::ops::RangeInclusive;

/// A page of search results.
#[derive(Debug)]
pub struct SearchPage {
    /// Matching results, most recent first. This can be empty even if later pages contain matches.
    pub results: Vec<StoredResult>,
    /// The cursor for the next page, or `None` if the search is complete.
    pub next_cursor: Option<Position>,
}

/// Returns up to `limit` results that match `filter` and are older than `cursor`.
pub async fn search(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_id: MonitorId,
    mut filter: Filter<'_>,
    cursor: Option<Position>,
    limit: usize,
) -> Result<SearchPage, StoreError> {
    let max_due_at = cursor
        .map_or(TimestampMicros::MAX, |position| position.due_at)
        .min(*filter.due_range.end());
    filter.due_range = *filter.due_range.start()..=max_due_at;

    let mut cutoff = None;
    if filter.outcomes != OutcomeSet::ALL {
        let all_series =
            series::list_for_monitor(tx, organisation_id, monitor_id, filter.region).await?;
        let packed_cutoff = segment_scan_cutoff(tx, &all_series, &filter.due_range).await?;
        cutoff = packed_cutoff.max(row_scan_cutoff(tx, &all_series, &filter.due_range).await?);
    }
    filter.due_range = cutoff.unwrap_or(*filter.due_range.start())..=max_due_at;

    let mut results =
        filtered_page(tx, organisation_id, monitor_id, &filter, cursor, limit + 1).await?;
    let has_more = results.len() > limit;
    results.truncate(limit);
    let next_cursor = if has_more {
        results.last().map(|result| result.position)
    } else {
        cutoff.map(|due_at| Position::upper_bound(due_at - Micros::MICROSECOND))
    };
    Ok(SearchPage { results, next_cursor })
}

/// Limits how far back one request searches compacted results. Returns the start of the oldest
/// daily segment to scan, or `None` to scan all of `range`.
///
/// At least one day is always scanned.
async fn segment_scan_cutoff(
    tx: &mut Tx,
    all_series: &[Series],
    range: &RangeInclusive<TimestampMicros>,
) -> Result<Option<TimestampMicros>, StoreError> {
    const SQL: &str = "SELECT day, checks FROM segments
        WHERE series = $1 AND day BETWEEN $2 AND $3 ORDER BY day DESC LIMIT $4";

    let first_day = epoch_day(*range.start());
    let last_day = epoch_day(*range.end());
    let mut days: Vec<(i64, i64)> = Vec::new();
    for series in all_series {
        for row in tx
            .fetch_all(SQL, params![series.id, first_day, last_day, MAX_SCANNED_SEGMENTS + 1])
            .await?
        {
            days.push((row.get("day")?, row.get("checks")?));
        }
    }
    days.sort_unstable_by_key(|(day, _)| std::cmp::Reverse(*day));

    let mut searched_days = 0;
    let mut searched_results = 0;
    for pair in days.windows(2) {
        let (day, checks) = pair[0];
        let (older_day, _) = pair[1];
        searched_days += 1;
        searched_results += checks;
        if older_day < day
            && (searched_days >= MAX_SCANNED_SEGMENTS || searched_results >= MAX_SCANNED_RESULTS)
        {
            return Ok(Some(TimestampMicros::UNIX_EPOCH + day * UTC_DAY_LENGTH));
        }
    }
    Ok(None)
}

/// Returns the oldest due time that this request should scan in the `checks` table, which can be
/// large if compaction is behind.
async fn row_scan_cutoff(
    tx: &mut Tx,
    all_series: &[Series],
    range: &RangeInclusive<TimestampMicros>,
) -> Result<Option<TimestampMicros>, StoreError> {
    const SQL: &str = "SELECT due_us FROM checks
        WHERE series = $1 AND due_us BETWEEN $2 AND $3 ORDER BY due_us DESC LIMIT 1 OFFSET $4";
    let rows_per_series = MAX_SCANNED_RESULTS / i64::try_from(all_series.len().max(1)).unwrap_or(1);
    let mut cutoff = None;
    for series in all_series {
        let values = params![series.id, *range.start(), *range.end(), rows_per_series];
        let row = tx.fetch_optional(SQL, values).await?;
        cutoff = cutoff.max(row.map(|row| row.get::<TimestampMicros>("due_us")).transpose()?);
    }
    Ok(cutoff)
}
