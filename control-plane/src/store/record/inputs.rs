//! Reads the checks of a monitor, and everything else that its record depends on.

use super::Claimed;
use crate::store::history::{self, DATED_FROM_US, Span};
use crate::store::results::{self, Direction};
use crate::store::{Row, StoreError, Tx, series};
use crate::{from_row, params};
use hyperverge_control_core::history::{CountedSuccesses, History, Revision};
use hyperverge_control_core::record::Window;
use hyperverge_protocol::wire::MissedReason;

/// How many checks of a region one step reads at most. It needs about a quarter of them.
const CHECKS: usize = 50_000;
const DAY_MS: i64 = 86_400_000;

/// Up to what time the online agents of a monitor have reported everything since its mark began.
pub async fn complete_through(tx: &mut Tx, claimed: &Claimed, now: i64) -> Result<i64, StoreError> {
    const SQL: &str = "SELECT MIN(COALESCE(g.complete_through, a.assigned_at)) AS through
        FROM assignments a JOIN agents g ON g.organisation_id = a.organisation_id AND g.id = a.agent_id
        WHERE a.organisation_id = $1 AND a.monitor_id = $2 AND g.state = 'enrolled'
            AND g.lost_at IS NULL
            AND (a.ended_at IS NULL OR (a.ended_at >= $3 AND g.complete_through < a.ended_at))";
    let values = params![claimed.organisation_id, claimed.monitor_id, claimed.mark.from];
    let row = tx.fetch_optional(SQL, values).await?;
    let through: Option<i64> = row.map_or(Ok(None), |row| row.get("through"))?;
    Ok(through.map_or(now, |through| through.min(now)))
}

/// The beginning of the day of a monitor's oldest stored check, or of today. Results are deleted by
/// whole days.
pub async fn kept_from(tx: &mut Tx, claimed: &Claimed, now: i64) -> Result<i64, StoreError> {
    const SQL: &str = "SELECT MIN(day) AS day FROM (
            SELECT (SELECT MIN(d.day) FROM segments d WHERE d.series = s.id) AS day FROM series s
                WHERE s.organisation_id = $1 AND s.monitor_id = $2
            UNION ALL SELECT (SELECT MIN(c.due_us) FROM checks c
                    WHERE c.series = s.id AND c.due_us >= $3) / 86400000000 FROM series s
                WHERE s.organisation_id = $1 AND s.monitor_id = $2
            UNION ALL SELECT MIN(r.due_us) / 86400000000 FROM results r
                WHERE r.organisation_id = $1 AND r.monitor_id = $2 AND r.due_us >= $3
        ) AS oldest";
    let values = params![claimed.organisation_id, claimed.monitor_id, DATED_FROM_US];
    let row = tx.fetch_optional(SQL, values).await?;
    let day: Option<i64> = row.map_or(Ok(None), |row| row.get("day"))?;
    Ok(day.unwrap_or(now.div_euclid(DAY_MS)) * DAY_MS)
}

/// Everything that the record of `window` depends on. Shortens the window if it has too many checks.
pub async fn inputs(
    tx: &mut Tx,
    claimed: &Claimed,
    revisions: Vec<Revision>,
    window: &mut Window,
) -> Result<History, StoreError> {
    let Claimed { organisation_id, monitor_id, .. } = *claimed;
    let (from, until) = (window.read.start, window.read.end);
    let span = Span { organisation_id, monitor_id, from, until };
    let mut found = history::surroundings(tx, span, revisions).await?;
    for series in series::of_monitor(tx, organisation_id, monitor_id, None).await? {
        let range = (from * 1_000).max(DATED_FROM_US)..=until * 1_000;
        let checks = results::span(tx, &series, range, Direction::OldestFirst, CHECKS).await?;
        if let Some(last) = checks.get(CHECKS - 1) {
            window.read.end = window.read.end.min(last.row.due_us / 1_000);
            window.range.end = window.range.end.min(window.read.end).max(window.range.start + 1);
        }
        let dated = checks.into_iter().filter(|check| !check.is_undated());
        found.arrivals.extend(dated.map(|check| history::arrival(&series, check, true)));
    }
    found.successes = successes(tx, span).await?;
    Ok(found)
}

/// The successes that agents only counted. They arrived after they were due.
async fn successes(tx: &mut Tx, span: Span) -> Result<Vec<CountedSuccesses>, StoreError> {
    const SQL: &str =
        "SELECT s.region_id, s.revision, s.first_slot, s.last_slot FROM missed_slots s
        WHERE s.organisation_id = $1 AND s.monitor_id = $2 AND s.reason = $3 AND s.received_at >= $4
            AND EXISTS (SELECT 1 FROM assignments a WHERE a.organisation_id = s.organisation_id
                AND a.monitor_id = s.monitor_id AND a.region_id = s.region_id
                AND a.revision = s.revision AND a.anchor_ms + s.first_slot * a.interval_ms <= $5
                AND a.anchor_ms + (s.last_slot + 1) * a.interval_ms >= $4)
        ORDER BY s.first_slot LIMIT $6";
    let Span { organisation_id, monitor_id, from, until } = span;
    let (reason, most) = (i64::from(i32::from(MissedReason::SpoolFull)), 4 * CHECKS as i64);
    let rows =
        tx.fetch_all(SQL, params![organisation_id, monitor_id, reason, from, until, most]).await?;
    let read = |row: &Row| {
        Ok(from_row!(row => CountedSuccesses { get: region_id, revision, first_slot, last_slot; }))
    };
    rows.iter().map(read).collect()
}
