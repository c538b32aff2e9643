//! Writes the audit log entries for a bulk request using only two statements.

use super::{Act, Author};
use crate::{StoreError, Tx, listed_id, params, rows_text};
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::AuditEntryId;
use hyperverge_control_core::people::Caller;
use serde_json::{Value, json};

/// Batch version of [`super::record`]. All entries share the same timestamp and author.
pub async fn record_all(
    tx: &mut Tx,
    caller: &Caller,
    acts: Vec<Act<'_>>,
) -> Result<(), StoreError> {
    let sql = crate::listed!(tx, "$3",
        [id uuid, action text, kind text, subject_id text, subject text, changes text],
        "INSERT INTO audit_log (organisation_id, id, at, actor_id, actor, origin, action, kind,
            subject_id, subject, changes)
        SELECT $1, l.id, a.at, a.actor_id, a.actor, a.origin, l.action, l.kind, l.subject_id,
            l.subject, l.changes
        FROM listed l JOIN audit_log a ON a.organisation_id = $1 AND a.id = $2");

    let mut acts = acts.into_iter();
    let Some(first) = acts.next() else { return Ok(()) };
    let first = super::insert(tx, &Author::from(caller), first).await?;

    let rows = acts.map(|act| {
        json!({
            "id": listed_id(clock::new_id::<AuditEntryId>()), "action": act.action, "kind": act.kind,
            "subject_id": act.id, "subject": act.name,
            "changes": Value::Object(act.changes.into()).to_string(),
        })
    });
    tx.execute(sql, params![caller.organisation, first, rows_text(rows)]).await.map(drop)
}
