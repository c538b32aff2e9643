//! Writes a computed record, and keeps what it corrected.

use super::Claimed;
use crate::params;
use crate::store::{StoreError, Tx, rows_text, uptime};
use hyperverge_control_core::correlation::Verdict;
use hyperverge_control_core::record::{Correction, Rewrite};
use serde_json::json;
use std::ops::Range;
use uuid::Uuid;

/// Writes the record of `range`. Lock the monitor's verdict first.
pub async fn write(
    tx: &mut Tx,
    claimed: &Claimed,
    range: &Range<i64>,
    rewrite: &Rewrite,
    now: i64,
) -> Result<(), StoreError> {
    let Claimed { organisation_id, monitor_id, .. } = *claimed;
    if let Some(changes) = &rewrite.changes {
        uptime::replace(tx, organisation_id, monitor_id, range.start..=range.end, changes).await?;
    }
    if rewrite.corrections.is_empty() {
        return Ok(());
    }
    let sql = crate::listed!(tx, "$4",
        [from_at bigint, until_at bigint, before_verdict text, after_verdict text],
        "INSERT INTO corrections (organisation_id, monitor_id, corrected_at, from_at, until_at,
            before_verdict, after_verdict)
        SELECT $1, $2, $3, l.from_at, l.until_at, l.before_verdict, l.after_verdict FROM listed l
        WHERE TRUE ON CONFLICT DO NOTHING");
    let rows = rewrite.corrections.iter().map(|one| {
        json!({
            "from_at": one.range.start,
            "until_at": one.range.end,
            "before_verdict": one.before.map(Verdict::as_str),
            "after_verdict": one.after.map(Verdict::as_str),
        })
    });
    tx.execute(sql, params![organisation_id, monitor_id, now, rows_text(rows)]).await.map(drop)
}

/// The newest correction of a monitor's verdict at the time `at`, and when it was made.
pub async fn correction_at(
    tx: &mut Tx,
    organisation_id: Uuid,
    monitor_id: Uuid,
    at: i64,
) -> Result<Option<(Correction, i64)>, StoreError> {
    const SQL: &str = "SELECT * FROM corrections
        WHERE organisation_id = $1 AND monitor_id = $2 AND from_at <= $3 AND until_at > $3
        ORDER BY corrected_at DESC LIMIT 1";
    let Some(row) = tx.fetch_optional(SQL, params![organisation_id, monitor_id, at]).await? else {
        return Ok(None);
    };
    let correction = Correction {
        range: row.get("from_at")?..row.get("until_at")?,
        before: row.optional_word("before_verdict")?,
        after: row.optional_word("after_verdict")?,
    };
    Ok(Some((correction, row.get("corrected_at")?)))
}
