//! Storage for outage tails: the time between an outage's last failed check and its end.
//!
//! Tails are stored when the verdict history is recalculated, because uptime is kept for longer than
//! check results and is read too often to unpack them.

use super::history::{MonitorSpan, spans_to_json};
use super::{StoreError, Tx, encode_json_rows, encode_json_uuid};
use crate::params;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::Timestamp;
use hyperverge_protocol::wire::Outcome;
use serde_json::json;
use std::collections::BTreeMap;
use std::ops::Range;

/// Replaces the tails of the outages that ended within each span, excluding the span's end.
pub async fn replace(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    replacements: &[(MonitorSpan, &[Range<Timestamp>])],
) -> Result<(), StoreError> {
    if replacements.is_empty() {
        return Ok(());
    }

    let delete_sql = crate::with_rows_sql!(tx, "$2", [monitor_id uuid, from_at bigint, until_at bigint],
        "DELETE FROM outage_tails WHERE (organisation_id, monitor_id, ended_at) IN (
            SELECT t.organisation_id, t.monitor_id, t.ended_at FROM listed l CROSS JOIN outage_tails t
            WHERE t.organisation_id = $1 AND t.monitor_id = l.monitor_id
                AND t.ended_at >= l.from_at AND t.ended_at < l.until_at)");
    let insert_sql = crate::with_rows_sql!(tx, "$2", [monitor_id uuid, ended_at bigint, last_failed_at bigint],
        "INSERT INTO outage_tails (organisation_id, monitor_id, ended_at, last_failed_at)
        SELECT $1, l.monitor_id, l.ended_at, l.last_failed_at FROM listed l WHERE TRUE
        ON CONFLICT (organisation_id, monitor_id, ended_at) DO NOTHING");

    let spans: Vec<MonitorSpan> = replacements.iter().map(|(span, _)| *span).collect();
    let rows = encode_json_rows(replacements.iter().flat_map(|(span, tails)| {
        tails.iter().map(move |tail| {
            json!({
                "monitor_id": encode_json_uuid(span.monitor_id),
                "ended_at": tail.end,
                "last_failed_at": tail.start,
            })
        })
    }));
    tx.execute(delete_sql, params![organisation_id, spans_to_json(&spans)]).await?;
    tx.execute(insert_sql, params![organisation_id, rows]).await.map(drop)
}

/// Returns the stored tails that overlap `range`.
pub(crate) async fn load(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: Vec<MonitorId>,
    range: &Range<Timestamp>,
) -> Result<BTreeMap<MonitorId, Vec<Range<Timestamp>>>, StoreError> {
    // The `+ 0` stops SQLite from scanning the tails of all monitors through the retention index.
    let sql = crate::in_list_sql!(tx, "SELECT monitor_id, last_failed_at, ended_at FROM outage_tails
        WHERE organisation_id = $1 AND ended_at + 0 > $2 AND last_failed_at < $3
            AND monitor_id ", uuids "$4", "");

    let values = params![organisation_id, range.start, range.end, monitor_ids];
    let mut tails: BTreeMap<MonitorId, Vec<Range<Timestamp>>> = BTreeMap::new();
    for row in &tx.fetch_all(sql, values).await? {
        let tail = row.get("last_failed_at")?..row.get("ended_at")?;
        tails.entry(row.get("monitor_id")?).or_default().push(tail);
    }
    Ok(tails)
}

/// Returns the time from the last failed check in each span to the end of that span. Only searches
/// recent results, which haven't been compacted.
pub(crate) async fn load_provisional(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    spans: &[MonitorSpan],
) -> Result<Vec<(MonitorId, Range<Timestamp>)>, StoreError> {
    if spans.is_empty() {
        return Ok(Vec::new());
    }

    let sql = crate::with_rows_sql!(tx, "$2", [monitor_id uuid, from_at bigint, until_at bigint],
        "SELECT l.monitor_id, l.until_at, MAX((SELECT (c.due_us + c.late_us) / 1000 FROM checks c
                WHERE c.series = s.id AND c.outcome = $3
                    AND c.due_us >= l.from_at * 1000 AND c.due_us < l.until_at * 1000
                ORDER BY c.due_us DESC LIMIT 1)) AS last_failed_at
        FROM listed l CROSS JOIN series s
        WHERE s.organisation_id = $1 AND s.monitor_id = l.monitor_id
        GROUP BY l.monitor_id, l.until_at");

    let failed = i64::from(i32::from(Outcome::Fail));
    let mut tails = Vec::new();
    for row in &tx.fetch_all(sql, params![organisation_id, spans_to_json(spans), failed]).await? {
        if let Some(last_failed_at) = row.get::<Option<Timestamp>>("last_failed_at")? {
            tails.push((row.get("monitor_id")?, last_failed_at..row.get("until_at")?));
        }
    }
    Ok(tails)
}
