//! Writes the audit log entries for a bulk request using only two statements.

use super::{AuditEvent, Author};
use crate::{StoreError, Tx, encode_json_rows, encode_json_uuid, params};
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::AuditEntryId;
use hyperverge_control_core::people::Caller;
use serde_json::{Value, json};

/// Batch version of [`super::record`]. All entries share the same timestamp and author.
pub async fn record_all(
    tx: &mut Tx,
    caller: &Caller,
    events: Vec<AuditEvent<'_>>,
) -> Result<(), StoreError> {
    let sql = crate::with_rows_sql!(tx, "$3",
        [id uuid, action text, kind text, subject_id text, subject text, changes text],
        "INSERT INTO audit_log (organisation_id, id, at, actor_id, actor, origin, action, kind,
            subject_id, subject, changes)
        SELECT $1, l.id, a.at, a.actor_id, a.actor, a.origin, l.action, l.kind, l.subject_id,
            l.subject, l.changes
        FROM listed l JOIN audit_log a ON a.organisation_id = $1 AND a.id = $2");

    let mut events = events.into_iter();
    let Some(first_event) = events.next() else { return Ok(()) };
    let first_id = super::insert(tx, &Author::from(caller), first_event).await?;

    let rows = events.map(|event| {
        json!({
            "id": encode_json_uuid(clock::new_id::<AuditEntryId>()), "action": event.action, "kind": event.kind,
            "subject_id": event.id, "subject": event.name,
            "changes": Value::Object(event.changes.into()).to_string(),
        })
    });
    tx.execute(sql, params![caller.organisation, first_id, encode_json_rows(rows)]).await.map(drop)
}
