//! Loads a monitor's results in arrival order.

use crate::results::{self, Direction, missed_reason_code};
use crate::series::{self, Series};
use crate::{Row, StoreError, Tx, from_row, params};
use hyperverge_control_core::correlation::{CheckReport, ConfirmationCheckId, SlotReport};
use hyperverge_control_core::history::{BatchWatermark, ReceivedReport};
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::series::StoredCheck;
use hyperverge_control_core::time::{Timestamp, TimestampMicros};
use hyperverge_protocol::failure::FailureDetails;
use hyperverge_protocol::outcome::Outcome;
use hyperverge_protocol::wire::{self, MissedReason};
use std::ops::RangeInclusive;

/// Lowest value that is treated as a Unix timestamp. Results without an absolute time use the time
/// since their host booted, which is always lower.
pub const MIN_UNIX_TIME: TimestampMicros = TimestampMicros::from_micros(1_000_000_000_000_000);

/// Selects a monitor's results that were due at or after `from` and had arrived by `until`.
#[derive(Debug, Clone, Copy)]
pub struct MonitorSpan {
    pub organisation_id: OrganisationId,
    pub monitor_id: MonitorId,
    pub from: Timestamp,
    pub until: Timestamp,
}

/// Returns the number of results in `span`.
pub async fn count_results(tx: &mut Tx, span: MonitorSpan) -> Result<i64, StoreError> {
    results::count(tx, span.organisation_id, span.monitor_id, &span_to_micros(span)).await
}

/// Returns the number of results that arrived during `span` without an absolute timestamp.
pub async fn count_undated_results(tx: &mut Tx, span: MonitorSpan) -> Result<i64, StoreError> {
    const SQL: &str = "SELECT (SELECT COUNT(*) FROM series s
                JOIN checks c ON c.series = s.id AND c.due_us < $3 AND c.burst_index < 0
            WHERE s.organisation_id = $1 AND s.monitor_id = $2
                AND c.due_us / 1000 + c.arrival_ms BETWEEN $4 AND $5)
        + (SELECT COUNT(*) FROM results r
            WHERE r.organisation_id = $1 AND r.monitor_id = $2 AND r.due_us < $3 AND r.undated
                AND r.received_at BETWEEN $4 AND $5) AS n";
    let values =
        params![span.organisation_id, span.monitor_id, MIN_UNIX_TIME, span.from, span.until];
    let row = tx.fetch_optional(SQL, values).await?;
    row.map_or(Ok(0), |row| row.get("n"))
}

/// Returns up to `limit` results from `span`, in arrival order.
///
/// Check messages don't affect evaluation, so they are omitted unless `include_messages` is set.
pub async fn load_arrivals(
    tx: &mut Tx,
    span: MonitorSpan,
    limit: usize,
    include_messages: bool,
) -> Result<Vec<ReceivedReport>, StoreError> {
    let mut by_due_time = Vec::new();
    for series in series::list_for_monitor(tx, span.organisation_id, span.monitor_id, None).await? {
        let checks =
            results::load_range(tx, &series, span_to_micros(span), Direction::OldestFirst, limit)
                .await?;
        let received_checks = checks
            .into_iter()
            .filter(|check| !check.is_undated() && check.received_at <= span.until);
        by_due_time
            .extend(received_checks.map(|check| {
                (check.row.due, arrival_from_check(&series, check, include_messages))
            }));
    }

    by_due_time.sort_by_key(|(due_at, arrival)| (*due_at, arrival.region_id));
    by_due_time.truncate(limit);
    let mut arrivals: Vec<ReceivedReport> =
        by_due_time.into_iter().map(|(_, arrival)| arrival).collect();
    arrivals.sort_by_key(|arrival| arrival.received_at);
    Ok(arrivals)
}

/// Returns the ranges of missed checks that agents reported during `span`, in arrival order.
pub async fn load_missed_ranges(
    tx: &mut Tx,
    span: MonitorSpan,
    limit: i64,
) -> Result<Vec<ReceivedReport>, StoreError> {
    const SQL: &str = "SELECT region_id, revision, last_slot, reason, received_at FROM missed_slots
        WHERE organisation_id = $1 AND monitor_id = $2 AND received_at BETWEEN $3 AND $4
        ORDER BY received_at, region_id, last_slot LIMIT $5";
    let values = params![span.organisation_id, span.monitor_id, span.from, span.until, limit];
    let rows = tx.fetch_all(SQL, values).await?;
    let ranges = rows.iter().filter_map(|row| missed_range_from_row(row).transpose());
    ranges.collect()
}

pub(super) fn span_to_micros(span: MonitorSpan) -> RangeInclusive<TimestampMicros> {
    span.from.to_micros()..=span.until.to_micros()
}

pub(crate) fn arrival_from_check(
    series: &Series,
    check: StoredCheck,
    include_messages: bool,
) -> ReceivedReport {
    let StoredCheck { received_at, complete_through: watermark, row, .. } = check;
    let index = u32::try_from(row.confirmation_index).unwrap_or(u32::MAX);
    let failure = match &row.details {
        Some(details) if include_messages && row.reason.is_some() => {
            FailureDetails::from_stored(details)
        }
        _ => None,
    };
    ReceivedReport {
        received_at,
        region_id: series.region_id,
        revision: row.revision,
        report: SlotReport::Check(CheckReport {
            slot: row.slot,
            confirmation: (index > 0)
                .then_some(ConfirmationCheckId { id: row.confirmation_id, index }),
            started_at: row.started.floor_millis(),
            outcome: decode_outcome(row.outcome),
            reason: row.reason,
            message: if include_messages { row.message } else { None },
            failure: failure.map(Box::new),
        }),
        watermark,
    }
}

/// Decodes a stored outcome.
///
/// Unknown values written by a newer release map to `Unsupported`, which implies nothing about the
/// target's health.
pub fn decode_outcome(outcome_code: i64) -> Outcome {
    let wire_outcome =
        i32::try_from(outcome_code).ok().and_then(|number| wire::Outcome::try_from(number).ok());
    match wire_outcome {
        Some(wire::Outcome::Ok) => Outcome::Ok,
        Some(wire::Outcome::Degraded) => Outcome::Degraded,
        Some(wire::Outcome::Fail) => Outcome::Fail,
        Some(wire::Outcome::Policy) => Outcome::Policy,
        Some(wire::Outcome::Unsupported | wire::Outcome::Unspecified) | None => {
            Outcome::Unsupported
        }
    }
}

/// Parses a `missed_slots` row. Returns `None` if the checks did run and only their results are
/// missing.
fn missed_range_from_row(row: &Row) -> Result<Option<ReceivedReport>, StoreError> {
    let reason_code: i64 = row.get("reason")?;
    let reason =
        i32::try_from(reason_code).ok().and_then(|number| MissedReason::try_from(number).ok());
    let Some(reason_name) = reason.and_then(missed_reason_code) else { return Ok(None) };
    Ok(Some(from_row!(row => ReceivedReport {
        get: received_at, region_id, revision;
        .. report: SlotReport::Missed {
            last_slot: row.get("last_slot")?,
            reason: reason_name.to_owned(),
        },
        watermark: BatchWatermark::Absent,
    })))
}
