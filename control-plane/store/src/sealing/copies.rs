//! Removes copies of secrets from notifications, incidents, job logs and the audit log.

use super::BATCH_SIZE;
use super::results::RedactFn;
use crate::params;
use crate::{StoreError, Tx};
use hyperverge_control_core::heartbeat::redact_log;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::secrets::{redact_audited_changes, redact_target};
use serde_json::Value;
use uuid::Uuid;

/// The SQL for reading and updating one text column.
struct Column {
    read: &'static str,
    write: &'static str,
}

/// Builds the SQL for the values in a column that match any of the `LIKE` patterns. `$id` need not
/// be unique.
macro_rules! text_column {
    ($table:literal, $id:literal, $column:literal, $pattern:literal $(, $extra_pattern:literal)*) => {
        Column {
            read: concat!(
                "SELECT organisation_id, ", $id, " AS id, ", $column, " AS text FROM ", $table,
                " WHERE (organisation_id, ", $id, ") IN (SELECT organisation_id, ", $id,
                " FROM ", $table, " WHERE (organisation_id, ", $id, ") > ($1, $2) AND (",
                $column, " LIKE '", $pattern, "'", $(" OR ", $column, " LIKE '", $extra_pattern, "'",)*
                ") ORDER BY 1, 2 LIMIT $3) AND ", $column, " IS NOT NULL ORDER BY 1, 2"
            ),
            write: concat!(
                "UPDATE ", $table, " SET ", $column, " = $4 WHERE organisation_id = $1 AND ", $id,
                " = $2 AND ", $column, " = $3"
            ),
        }
    };
}

/// Builds the SQL for a column that may quote a result's message.
macro_rules! message_column {
    ($table:literal, $id:literal, $column:literal) => {
        text_column!($table, $id, $column, "%is false: %", "%refuses the login: %", "%answered: %")
    };
}

/// Redacts the target URLs and job logs in stored notifications.
pub(super) async fn redact_notices(tx: &mut Tx) -> Result<u64, StoreError> {
    let redact = |notice: &mut Value| {
        if let Some(Value::String(target)) = notice.get_mut("target") {
            *target = redact_target(target);
        }
        if let Some(Value::String(output)) = notice.get_mut("output") {
            *output = redact_log(output, None);
        }
    };
    let column = text_column!("deliveries", "id", "notice", "%\"target\":\"%", "%\"output\":\"%");
    redact_column(tx, column, |text| transform_json(text, redact)).await
}

/// Redacts the monitor and channel settings recorded in audit log entries.
pub(super) async fn redact_audit_log(tx: &mut Tx) -> Result<u64, StoreError> {
    let redact =
        |changes: &mut Value| changes.as_object_mut().into_iter().for_each(redact_audited_changes);
    let column = text_column!("audit_log", "id", "changes", "{%");
    redact_column(tx, column, |text| transform_json(text, redact)).await
}

pub(super) async fn redact_job_logs(tx: &mut Tx) -> Result<u64, StoreError> {
    let redact = |log: &str| Some(redact_log(log, None)).filter(|redacted| redacted != log);
    redact_column(tx, text_column!("heartbeat_reports", "monitor_id", "log", "_%"), redact).await
}

/// Redacts the result messages quoted in region states, incidents and notifications.
pub(super) async fn redact_quoted_messages(
    tx: &mut Tx,
    redact: RedactFn,
) -> Result<u64, StoreError> {
    let states = message_column!("region_states", "monitor_id", "message");
    let mut changed_rows = redact_column(tx, states, redact).await?;
    for column in [
        message_column!("incidents", "id", "regions"),
        message_column!("incident_events", "incident_id", "evidence"),
        message_column!("deliveries", "id", "notice"),
    ] {
        changed_rows += redact_column(tx, column, |text| {
            transform_json(text, |json| redact_json_strings(json, redact))
        })
        .await?;
    }
    Ok(changed_rows)
}

fn redact_json_strings(json: &mut Value, redact: RedactFn) {
    match json {
        Value::String(text) => {
            if let Some(redacted) = redact(text) {
                *text = redacted;
            }
        }
        Value::Array(items) => items.iter_mut().for_each(|item| redact_json_strings(item, redact)),
        Value::Object(fields) => {
            fields.values_mut().for_each(|value| redact_json_strings(value, redact))
        }
        _ => {}
    }
}

/// Applies `redact` to a JSON document. Returns `None` if nothing changed.
fn transform_json(text: &str, redact: impl Fn(&mut Value)) -> Option<String> {
    let original_json: Value = serde_json::from_str(text).ok()?;
    let mut redacted_json = original_json.clone();
    redact(&mut redacted_json);
    (redacted_json != original_json).then(|| redacted_json.to_string())
}

/// Applies `redact` to each matching value in a column, and returns the number of rows changed.
async fn redact_column(
    tx: &mut Tx,
    column: Column,
    redact: impl Fn(&str) -> Option<String>,
) -> Result<u64, StoreError> {
    let mut cursor = (OrganisationId::nil(), Uuid::nil());
    let mut changed_rows = 0;
    loop {
        let rows = tx.fetch_all(column.read, params![cursor.0, cursor.1, BATCH_SIZE]).await?;
        for row in &rows {
            cursor = (row.get("organisation_id")?, row.get("id")?);
            let text: String = row.get("text")?;
            if let Some(redacted) = redact(&text) {
                changed_rows +=
                    tx.execute(column.write, params![cursor.0, cursor.1, text, redacted]).await?;
            }
        }
        if rows.is_empty() {
            return Ok(changed_rows);
        }
    }
}
