//! Writes recalculated verdict history and logs the corrections made.

use crate::history::MonitorSpan;
use crate::params;
use crate::{StoreError, Tx, encode_json_rows, encode_json_uuid, uptime};
use hyperverge_control_core::correlation::Verdict;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::record::{Correction, HistoryRewrite};
use hyperverge_control_core::time::Timestamp;
use serde_json::json;
use std::iter::repeat;

/// Replaces the verdict history in each span. The caller must have locked the monitors' states.
pub async fn write_history(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    rewrites: &[(MonitorSpan, &HistoryRewrite)],
    now: Timestamp,
) -> Result<(), StoreError> {
    let changed_spans: Vec<_> = rewrites
        .iter()
        .filter_map(|(span, rewrite)| Some((*span, rewrite.changes.as_deref()?)))
        .collect();
    if !changed_spans.is_empty() {
        uptime::replace(tx, organisation_id, &changed_spans).await?;
    }
    if rewrites.iter().all(|(_, rewrite)| rewrite.corrections.is_empty()) {
        return Ok(());
    }

    let sql = crate::with_rows_sql!(tx, "$3",
        [id uuid, from_at bigint, until_at bigint, before_verdict text, after_verdict text],
        "INSERT INTO corrections (organisation_id, monitor_id, corrected_at, from_at, until_at,
            before_verdict, after_verdict)
        SELECT $1, l.id, $2, l.from_at, l.until_at, l.before_verdict, l.after_verdict FROM listed l
        WHERE TRUE ON CONFLICT DO NOTHING");
    let corrections = rewrites
        .iter()
        .flat_map(|(span, rewrite)| repeat(span.monitor_id).zip(&rewrite.corrections));
    let rows = encode_json_rows(corrections.map(|(monitor_id, correction)| {
        json!({
            "id": encode_json_uuid(monitor_id),
            "from_at": correction.range.start,
            "until_at": correction.range.end,
            "before_verdict": correction.old_verdict.map(Verdict::as_str),
            "after_verdict": correction.new_verdict.map(Verdict::as_str),
        })
    }));
    tx.execute(sql, params![organisation_id, now, rows]).await.map(drop)
}

/// Returns the latest correction to the monitor's verdict at time `at`, and when the correction was
/// made.
pub async fn correction_at(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_id: MonitorId,
    at: Timestamp,
) -> Result<Option<(Correction, Timestamp)>, StoreError> {
    const SQL: &str = "SELECT * FROM corrections
        WHERE organisation_id = $1 AND monitor_id = $2 AND from_at <= $3 AND until_at > $3
        ORDER BY corrected_at DESC LIMIT 1";
    let Some(row) = tx.fetch_optional(SQL, params![organisation_id, monitor_id, at]).await? else {
        return Ok(None);
    };

    let correction = Correction {
        range: row.get("from_at")?..row.get("until_at")?,
        old_verdict: row.parse_optional("before_verdict")?,
        new_verdict: row.parse_optional("after_verdict")?,
    };
    Ok(Some((correction, row.get("corrected_at")?)))
}
