//! Reads the results in a time range from all result tables.

use super::Outcomes;
use super::old::selected_old;
use super::recent::selected_recent;
use crate::params;
use crate::series::{self, Series};
use crate::{StoreError, Tx, segments};
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::series::{StoredCheck, epoch_day};
use hyperverge_control_core::time::TimestampMicros;
use std::ops::RangeInclusive;

/// The order in which results are read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Direction {
    OldestFirst,
    NewestFirst,
}

/// Selects up to `limit` results with the given outcomes and a due time in `range`, in
/// microseconds.
#[derive(Debug)]
pub(super) struct Selection {
    pub(super) range: RangeInclusive<TimestampMicros>,
    pub(super) outcomes: Outcomes,
    pub(super) direction: Direction,
    pub(super) most: usize,
}

impl Selection {
    /// Creates a selection that matches every outcome.
    pub(super) fn all(
        range: RangeInclusive<TimestampMicros>,
        direction: Direction,
        most: usize,
    ) -> Self {
        Self { range, outcomes: Outcomes::ALL, direction, most }
    }

    /// Sorts, deduplicates and truncates checks read from several tables. Checks from segments must
    /// come first in the input.
    pub(super) fn first_of(&self, mut found: Vec<StoredCheck>) -> Vec<StoredCheck> {
        // A compacted check may have been received again as a row. The stable sort keeps the
        // compacted copy, which takes precedence until its day is compacted again.
        found.sort_by_key(StoredCheck::sort_key);
        found.dedup_by_key(|check| check.sort_key());
        if self.direction == Direction::NewestFirst {
            found.reverse();
        }
        found.truncate(self.most);
        found
    }
}

/// Returns up to `limit` of a series' results that were due in `range`, given in microseconds.
pub async fn span(
    tx: &mut Tx,
    series: &Series,
    range: RangeInclusive<TimestampMicros>,
    direction: Direction,
    most: usize,
) -> Result<Vec<StoredCheck>, StoreError> {
    selected(tx, series, &Selection::all(range, direction, most)).await
}

/// Returns a series' latest `limit` timestamped results, most recent first.
///
/// Segments are only unpacked if there are too few uncompacted rows.
pub async fn latest(
    tx: &mut Tx,
    series: &Series,
    most: usize,
) -> Result<Vec<StoredCheck>, StoreError> {
    let selection = Selection::all(
        TimestampMicros::UNIX_EPOCH..=TimestampMicros::MAX,
        Direction::NewestFirst,
        most,
    );
    let mut found = selected_recent(tx, series, &selection).await?;
    if found.len() < most {
        found = selected(tx, series, &selection).await?;
    }
    found.retain(|check| check.row.confirmation_index >= 0);
    Ok(selection.first_of(found))
}

/// Like [`load_range`], but also filters by outcome.
///
/// Searching for a rare outcome scans the entire range, so the caller must keep the range bounded.
pub(super) async fn selected(
    tx: &mut Tx,
    series: &Series,
    selection: &Selection,
) -> Result<Vec<StoredCheck>, StoreError> {
    let mut found = packed(tx, series, selection).await?;
    found.extend(selected_old(tx, series, selection).await?);
    found.extend(selected_recent(tx, series, selection).await?);
    Ok(selection.first_of(found))
}

pub(super) async fn packed(
    tx: &mut Tx,
    series: &Series,
    selection: &Selection,
) -> Result<Vec<StoredCheck>, StoreError> {
    let Selection { ref range, outcomes, direction, most } = *selection;
    let (mut first, mut last) = (epoch_day(*range.start()), epoch_day(*range.end()));

    let mut found = Vec::new();
    while found.len() < most && first <= last {
        let Some((day, content)) = segments::next(tx, series.id, first..=last, direction).await?
        else {
            break;
        };

        let room = most - found.len();
        let stored = |check| content.expand_check(check, series.monitor_id);
        let within = content.checks().iter().filter(|check| range.contains(&check.due));
        let within = within.filter(|check| outcomes.has(content.outcome(check)));
        match direction {
            Direction::OldestFirst => {
                found.extend(within.take(room).map(stored));
                first = day + 1;
            }
            Direction::NewestFirst => {
                found.extend(within.rev().take(room).map(stored));
                last = day - 1;
            }
        }
    }
    Ok(found)
}

/// Counts a monitor's results that were due in `range`, given in microseconds.
pub async fn count(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_id: MonitorId,
    range: &RangeInclusive<TimestampMicros>,
) -> Result<i64, StoreError> {
    const SQL: &str = "SELECT (SELECT COUNT(*) FROM series s
                JOIN checks c ON c.series = s.id AND c.due_us BETWEEN $3 AND $4
            WHERE s.organisation_id = $1 AND s.monitor_id = $2)
        + (SELECT COUNT(*) FROM results r
            WHERE r.organisation_id = $1 AND r.monitor_id = $2 AND r.due_us BETWEEN $3 AND $4)
        + (SELECT CAST(COALESCE(SUM(d.checks), 0) AS BIGINT) FROM series s
                JOIN segments d ON d.series = s.id AND d.day > $5 AND d.day < $6
            WHERE s.organisation_id = $1 AND s.monitor_id = $2) AS n";

    let (start, end) = (*range.start(), *range.end());
    let (first, last) = (epoch_day(start), epoch_day(end));
    let values = params![organisation_id, monitor_id, start, end, first, last];
    let row = tx.fetch_optional(SQL, values).await?;
    let mut count: i64 = row.map_or(Ok(0), |row| row.get("n"))?;

    // The range may cover only part of the first and last days, so count their checks individually.
    for series in series::of_monitor(tx, organisation_id, monitor_id, None).await? {
        for day in [Some(first), (last > first).then_some(last)].into_iter().flatten() {
            let Some(day) = segments::get(tx, series.id, day).await? else { continue };
            let within = day.checks().iter().filter(|check| range.contains(&check.due));
            count += within.count() as i64;
        }
    }
    Ok(count)
}
