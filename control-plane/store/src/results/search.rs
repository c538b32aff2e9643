//! Searches a monitor's results by outcome and time, with bounded work per request.
//!
//! Segments have no outcome index, so they must be unpacked and scanned. Each request stops at a
//! cutoff derived from the stored check counts, and the next request resumes from there.

use super::read::{Filter, filtered_page};
use super::{Outcomes, Position, StoredResult};
use crate::limits::{SEARCHED_DAYS, SEARCHED_RESULTS};
use crate::params;
use crate::series::{self, Series};
use crate::{StoreError, Tx};
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::series::{DAY_US, epoch_day};
use hyperverge_control_core::time::{Micros, TimestampMicros};
use std::ops::RangeInclusive;

/// A page of search results.
#[derive(Debug)]
pub struct Found {
    /// Matching results, most recent first. This can be empty even if later pages contain matches.
    pub results: Vec<StoredResult>,
    /// The cursor for the next page, or `None` if the search is complete.
    pub next: Option<Position>,
}

/// Returns up to `limit` results that match `filter` and are older than `before`.
pub async fn search(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_id: MonitorId,
    mut filter: Filter<'_>,
    before: Option<Position>,
    limit: usize,
) -> Result<Found, StoreError> {
    let newest =
        before.map_or(TimestampMicros::MAX, |before| before.due_us).min(*filter.due_us.end());
    filter.due_us = *filter.due_us.start()..=newest;

    let mut stop = None;
    if filter.outcomes != Outcomes::ALL {
        let all = series::of_monitor(tx, organisation_id, monitor_id, filter.region).await?;
        let packed = packed_stop(tx, &all, &filter.due_us).await?;
        stop = packed.max(recent_stop(tx, &all, &filter.due_us).await?);
    }
    filter.due_us = stop.unwrap_or(*filter.due_us.start())..=newest;

    let mut results =
        filtered_page(tx, organisation_id, monitor_id, &filter, before, limit + 1).await?;
    let has_more = results.len() > limit;
    results.truncate(limit);
    let next = match has_more {
        true => results.last().map(|result| result.position),
        false => stop.map(|due_us| Position::after_all_at(due_us - Micros::MICROSECOND)),
    };
    Ok(Found { results, next })
}

/// Returns the start of the oldest segment that this request should scan, or `None` if it can scan
/// all of `range`.
///
/// At least one day is always scanned.
async fn packed_stop(
    tx: &mut Tx,
    all: &[Series],
    range: &RangeInclusive<TimestampMicros>,
) -> Result<Option<TimestampMicros>, StoreError> {
    const SQL: &str = "SELECT day, checks FROM segments
        WHERE series = $1 AND day BETWEEN $2 AND $3 ORDER BY day DESC LIMIT $4";

    let (first, last) = (epoch_day(*range.start()), epoch_day(*range.end()));
    let mut days: Vec<(i64, i64)> = Vec::new();
    for series in all {
        for row in tx.fetch_all(SQL, params![series.id, first, last, SEARCHED_DAYS + 1]).await? {
            days.push((row.get("day")?, row.get("checks")?));
        }
    }
    days.sort_unstable_by_key(|(day, _)| std::cmp::Reverse(*day));

    let (mut searched_days, mut searched_results) = (0, 0);
    for pair in days.windows(2) {
        let ((day, checks), (older, _)) = (pair[0], pair[1]);
        searched_days += 1;
        searched_results += checks;
        if older < day && (searched_days >= SEARCHED_DAYS || searched_results >= SEARCHED_RESULTS) {
            return Ok(Some(TimestampMicros::UNIX_EPOCH + day * DAY_US));
        }
    }
    Ok(None)
}

/// Returns the oldest due time that this request should scan in the `checks` table, which can be
/// large if compaction is behind.
async fn recent_stop(
    tx: &mut Tx,
    all: &[Series],
    range: &RangeInclusive<TimestampMicros>,
) -> Result<Option<TimestampMicros>, StoreError> {
    const SQL: &str = "SELECT due_us FROM checks
        WHERE series = $1 AND due_us BETWEEN $2 AND $3 ORDER BY due_us DESC LIMIT 1 OFFSET $4";
    let each = SEARCHED_RESULTS / i64::try_from(all.len().max(1)).unwrap_or(1);
    let mut stop = None;
    for series in all {
        let values = params![series.id, *range.start(), *range.end(), each];
        let row = tx.fetch_optional(SQL, values).await?;
        stop = stop.max(row.map(|row| row.get::<TimestampMicros>("due_us")).transpose()?);
    }
    Ok(stop)
}
