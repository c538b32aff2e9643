//! Storage for segments and their summaries. A segment holds one day of a series' checks in packed
//! form.

use super::results::Direction;
use super::{StoreError, Tx};
use crate::params;
use hyperverge_control_core::series::{DaySegment, DaySummary, UnpackError};
use std::ops::RangeInclusive;

/// An encoded segment and its summary, ready to be written.
#[derive(Debug)]
pub struct PackedDay {
    pub day: i64,
    check_count: i64,
    segment: Vec<u8>,
    summary: Vec<u8>,
}

impl PackedDay {
    /// Encodes and summarises one day's checks.
    pub fn new(day: i64, content: &DaySegment) -> Self {
        Self {
            day,
            check_count: content.checks().len() as i64,
            segment: content.pack(),
            summary: DaySummary::from_segment(content).pack(),
        }
    }
}

/// Inserts or replaces a day's segment and summary.
pub async fn upsert(tx: &mut Tx, series: i64, packed: PackedDay) -> Result<(), StoreError> {
    const UPSERT_SEGMENT: &str =
        "INSERT INTO segments (series, day, checks, body) VALUES ($1, $2, $3, $4)
        ON CONFLICT (series, day) DO UPDATE SET checks = excluded.checks, body = excluded.body";
    const UPSERT_SUMMARY: &str = "INSERT INTO summaries (series, day, body) VALUES ($1, $2, $3)
        ON CONFLICT (series, day) DO UPDATE SET body = excluded.body";
    let PackedDay { day, check_count, segment, summary } = packed;
    tx.execute(UPSERT_SEGMENT, params![series, day, check_count, segment]).await?;
    tx.execute(UPSERT_SUMMARY, params![series, day, summary]).await?;
    Ok(())
}

/// Loads and unpacks the segment for one day.
pub async fn get(tx: &mut Tx, series: i64, day: i64) -> Result<Option<DaySegment>, StoreError> {
    let segment = first_in_range(tx, series, day..=day, Direction::OldestFirst).await?;
    Ok(segment.map(|(_, day)| day))
}

/// Returns the first segment in `days`, searching in the given direction.
pub async fn first_in_range(
    tx: &mut Tx,
    series: i64,
    days: RangeInclusive<i64>,
    direction: Direction,
) -> Result<Option<(i64, DaySegment)>, StoreError> {
    const SELECT_OLDEST: &str = "SELECT day, body FROM segments
        WHERE series = $1 AND day BETWEEN $2 AND $3 ORDER BY day LIMIT 1";
    const SELECT_LATEST: &str = "SELECT day, body FROM segments
        WHERE series = $1 AND day BETWEEN $2 AND $3 ORDER BY day DESC LIMIT 1";
    let sql = match direction {
        Direction::OldestFirst => SELECT_OLDEST,
        Direction::NewestFirst => SELECT_LATEST,
    };
    tx.fetch_optional_as(sql, params![series, *days.start(), *days.end()], |row| {
        let body: Vec<u8> = row.get("body")?;
        Ok((row.get("day")?, DaySegment::unpack(&body).map_err(body_column_error)?))
    })
    .await
}

/// Returns all segments in `days`, oldest first.
pub async fn load_range(
    tx: &mut Tx,
    series: i64,
    days: RangeInclusive<i64>,
) -> Result<Vec<DaySegment>, StoreError> {
    const SQL: &str = "SELECT body FROM segments
        WHERE series = $1 AND day BETWEEN $2 AND $3 ORDER BY day";
    tx.fetch_as(SQL, params![series, *days.start(), *days.end()], |row| {
        DaySegment::unpack(&row.get::<Vec<u8>>("body")?).map_err(body_column_error)
    })
    .await
}

/// Returns the daily summaries in `days`, oldest first.
pub async fn load_summaries(
    tx: &mut Tx,
    series: i64,
    days: RangeInclusive<i64>,
) -> Result<Vec<(i64, DaySummary)>, StoreError> {
    const SQL: &str = "SELECT day, body FROM summaries
        WHERE series = $1 AND day BETWEEN $2 AND $3 ORDER BY day";
    tx.fetch_as(SQL, params![series, *days.start(), *days.end()], |row| {
        let body: Vec<u8> = row.get("body")?;
        Ok((row.get("day")?, DaySummary::unpack(&body).map_err(body_column_error)?))
    })
    .await
}

pub(super) fn body_column_error(error: UnpackError) -> StoreError {
    StoreError::Column { column: "body", source: Box::new(error) }
}
