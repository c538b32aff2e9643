//! Loads checks and the other inputs needed to recalculate verdict history.

use super::ClaimedRecalculation;
use crate::history::{self, MIN_UNIX_TIME, MonitorSpan, group_by_monitor, spans_to_json};
use crate::results::{self, Direction};
use crate::{StoreError, Tx, from_row, params, series};
use hyperverge_control_core::history::{CountedSuccesses, History, ReceivedReport};
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::record::{TRUST_SAMPLE_SIZE, TrustReview, Window};
use hyperverge_control_core::time::{TimeDelta, Timestamp, TimestampMicros};
use hyperverge_protocol::wire::MissedReason;
use std::collections::BTreeMap;

/// Maximum number of checks loaded per region in one recalculation step. A typical step needs about
/// a quarter of this.
const MAX_CHECKS_PER_REGION: usize = 50_000;
const DAY: TimeDelta = TimeDelta::from_days(1);

/// Returns how far results are complete within each requested time span. This is the time up to
/// which the monitor's online agents have reported everything, capped at the end of the span.
///
/// Agents that went offline after `offline_cutoff` are treated as online.
pub async fn load_watermarks(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    spans: &[MonitorSpan],
    offline_cutoff: Timestamp,
) -> Result<Vec<Timestamp>, StoreError> {
    let sql = crate::with_rows_sql!(tx, "$2", [monitor_id uuid, from_at bigint],
        "SELECT a.monitor_id, COALESCE(g.complete_through, a.assigned_at) AS through
        FROM listed l CROSS JOIN assignments a CROSS JOIN agents g
        WHERE a.organisation_id = $1 AND a.monitor_id = l.monitor_id AND g.id = a.agent_id
            AND g.state = 'enrolled' AND (g.lost_at IS NULL OR g.lost_at > $3)
            AND (a.ended_at IS NULL OR (+a.ended_at >= l.from_at AND g.complete_through < +a.ended_at))");

    let rows =
        tx.fetch_all(sql, params![organisation_id, spans_to_json(spans), offline_cutoff]).await?;
    let mut watermarks = group_by_monitor(&rows, |row| row.get("through"))?;
    let earliest_watermark = |span: &MonitorSpan| {
        watermarks.remove(&span.monitor_id).into_iter().flatten().fold(span.until, Timestamp::min)
    };
    Ok(spans.iter().map(earliest_watermark).collect())
}

/// Returns the start of the day containing the monitor's oldest stored check, or of today if it has
/// no checks. Retention deletes whole days.
pub async fn retention_start(
    tx: &mut Tx,
    claim: &ClaimedRecalculation,
    now: Timestamp,
) -> Result<Timestamp, StoreError> {
    const SQL: &str = "SELECT MIN(day) AS day FROM (
            SELECT (SELECT MIN(d.day) FROM segments d WHERE d.series = s.id) AS day FROM series s
                WHERE s.organisation_id = $1 AND s.monitor_id = $2
            UNION ALL SELECT (SELECT MIN(c.due_us) FROM checks c
                    WHERE c.series = s.id AND c.due_us >= $3) / 86400000000 FROM series s
                WHERE s.organisation_id = $1 AND s.monitor_id = $2
            UNION ALL SELECT MIN(r.due_us) / 86400000000 FROM results r
                WHERE r.organisation_id = $1 AND r.monitor_id = $2 AND r.due_us >= $3
        ) AS oldest";

    let values = params![claim.organisation_id, claim.monitor_id, MIN_UNIX_TIME];
    let row = tx.fetch_optional(SQL, values).await?;
    let day: Option<i64> = row.map_or(Ok(None), |row| row.get("day"))?;
    Ok(Timestamp::UNIX_EPOCH + day.unwrap_or(now.div_euclid(DAY)) * DAY)
}

/// Returns when the monitor's first stored check at or after `from` was due, in any region.
pub async fn next_check_at(
    tx: &mut Tx,
    claim: &ClaimedRecalculation,
    from: Timestamp,
) -> Result<Option<Timestamp>, StoreError> {
    let mut due_times = Vec::new();
    for series in
        series::list_for_monitors(tx, claim.organisation_id, vec![claim.monitor_id]).await?
    {
        let range = from.to_micros()..=TimestampMicros::MAX;
        let checks = results::load_range(tx, &series, range, Direction::OldestFirst, 1).await?;
        due_times.extend(checks.first().map(|check| check.row.due.to_millis()));
    }
    Ok(due_times.into_iter().min())
}

/// Loads the checks in each monitor's window. A window that contains too many checks is shortened
/// in place.
pub async fn load_arrivals(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    windows: &mut [(MonitorId, &mut Window)],
) -> Result<Vec<Vec<ReceivedReport>>, StoreError> {
    let spans = read_spans(organisation_id, windows);
    let monitor_ids = spans.iter().map(|span| span.monitor_id).collect();
    let all_series = series::list_for_monitors(tx, organisation_id, monitor_ids).await?;
    let mut ranges = Vec::new();
    for span in &spans {
        let range = span.from.to_micros().max(MIN_UNIX_TIME)..=span.until.to_micros();
        ranges.extend(
            all_series
                .iter()
                .filter(|series| series.monitor_id == span.monitor_id)
                .map(|series| (series, range.clone())),
        );
    }
    let checks =
        results::load_ranges(tx, &ranges, Direction::OldestFirst, MAX_CHECKS_PER_REGION).await?;

    let mut all_arrivals = vec![Vec::new(); windows.len()];
    let mut checks = ranges.iter().map(|(series, _)| series).zip(checks).peekable();
    for ((monitor_id, window), arrivals) in windows.iter_mut().zip(&mut all_arrivals) {
        while let Some((series, checks)) =
            checks.next_if(|(series, _)| series.monitor_id == *monitor_id)
        {
            if let Some(last_check) = checks.get(MAX_CHECKS_PER_REGION - 1) {
                window.read_range.end = window.read_range.end.min(last_check.row.due.to_millis());
                window.range.end = window
                    .range
                    .end
                    .min(window.read_range.end)
                    .max(window.range.start + TimeDelta::MILLISECOND);
            }
            let timestamped_checks = checks.into_iter().filter(|check| !check.is_undated());
            arrivals.extend(
                timestamped_checks.map(|check| history::arrival_from_check(series, check, true)),
            );
        }
    }
    Ok(all_arrivals)
}

/// Loads all recalculation inputs except revisions and checks for each monitor's window.
pub async fn load_context(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    windows: &[(MonitorId, &mut Window)],
) -> Result<Vec<History>, StoreError> {
    if windows.is_empty() {
        return Ok(Vec::new());
    }

    let spans = read_spans(organisation_id, windows);
    let mut histories = history::load_context(tx, &spans, history::TrustView::Hindsight).await?;
    let mut successes = load_aggregated_successes(tx, organisation_id, &spans).await?;
    for (span, history) in spans.iter().zip(&mut histories) {
        history.successes = successes.remove(&span.monitor_id).unwrap_or_default();
    }
    Ok(histories)
}

fn read_spans(
    organisation_id: OrganisationId,
    windows: &[(MonitorId, &mut Window)],
) -> Vec<MonitorSpan> {
    let to_span = |(monitor_id, window): &(MonitorId, &mut Window)| MonitorSpan {
        organisation_id,
        monitor_id: *monitor_id,
        from: window.read_range.start,
        until: window.read_range.end,
    };
    windows.iter().map(to_span).collect()
}

/// Loads the successful checks that agents reported only as counts because their spool was full.
/// These always arrive after their due time.
async fn load_aggregated_successes(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    spans: &[MonitorSpan],
) -> Result<BTreeMap<MonitorId, Vec<CountedSuccesses>>, StoreError> {
    let sql = crate::with_rows_sql!(tx, "$2", [monitor_id uuid, from_at bigint, until_at bigint],
        "SELECT s.monitor_id, s.region_id, s.revision, s.first_slot, s.last_slot
        FROM listed l CROSS JOIN missed_slots s
        WHERE s.organisation_id = $1 AND s.monitor_id = l.monitor_id AND s.reason = $3
            AND s.received_at >= l.from_at
            AND EXISTS (SELECT 1 FROM assignments a WHERE a.organisation_id = s.organisation_id
                AND a.monitor_id = s.monitor_id AND a.region_id = s.region_id AND a.revision = s.revision
                AND a.anchor_ms + s.first_slot * a.interval_ms <= l.until_at
                AND a.anchor_ms + (s.last_slot + 1) * a.interval_ms >= l.from_at)
        ORDER BY s.first_slot LIMIT $4");

    let reason = i64::from(i32::from(MissedReason::SpoolFull));
    let limit = 4 * MAX_CHECKS_PER_REGION as i64;
    let rows =
        tx.fetch_all(sql, params![organisation_id, spans_to_json(spans), reason, limit]).await?;
    group_by_monitor(&rows, |row| {
        Ok(from_row!(row => CountedSuccesses { get: region_id, revision, first_slot, last_slot; }))
    })
}

/// Returns a random sample of the monitors that the agent checked during the review's span.
pub async fn sample_agent_monitors(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    review: &TrustReview,
) -> Result<Vec<MonitorId>, StoreError> {
    const SQL: &str = "SELECT monitor_id FROM (
            SELECT monitor_id FROM assignments WHERE organisation_id = $1 AND agent_id = $2
                AND ended_at IS NULL AND assigned_at <= $3
            UNION SELECT monitor_id FROM assignments WHERE organisation_id = $1 AND agent_id = $2
                AND ended_at > $3 AND assigned_at <= $3
        ) AS checked ORDER BY random() LIMIT $4";
    let values =
        params![organisation_id, &review.agent_id, review.span.start, TRUST_SAMPLE_SIZE as i64];
    tx.fetch_as(SQL, values, |row| row.get("monitor_id")).await
}
