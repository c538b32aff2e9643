//! The audit log. Each entry is committed in the same transaction as the change that it describes.

mod author;
mod batch;
mod people;

pub use author::Author;
pub(crate) use author::RESTORE_ACTOR;
pub use batch::record_all;
pub use people::{record_rejected_sign_in, record_role_change, record_sign_in, record_user_action};

use super::{Row, StoreError, Tx};
use crate::{from_row, params};
pub use hyperverge_control_core::audit::{Changes, Diff, Field};
use hyperverge_control_core::ids::{AuditEntryId, OrganisationId};
use hyperverge_control_core::people::Caller;
use hyperverge_control_core::time::Timestamp;
use std::ops::RangeInclusive;
use uuid::Uuid;

/// An action to record in the audit log.
#[derive(Debug)]
pub struct AuditEvent<'a> {
    /// The action performed, such as `created`.
    pub action: &'static str,
    /// The type of the affected resource, such as `monitor`.
    pub kind: &'a str,
    pub id: String,
    pub name: &'a str,
    pub changes: Diff,
}

/// Returns `true` if a resource other than `id` has had this name.
pub async fn is_name_reused(
    tx: &mut Tx,
    organisation: OrganisationId,
    kind: &str,
    name: &str,
    id: Uuid,
) -> Result<bool, StoreError> {
    // The condition on the length selects the partial index.
    const SQL: &str = "SELECT subject_id FROM audit_log WHERE organisation_id = $1 AND kind = $2
        AND subject = $3 AND subject_id <> $4 AND LENGTH(subject) <= 500 LIMIT 1";
    Ok(tx.fetch_optional(SQL, params![organisation, kind, name, id.to_string()]).await?.is_some())
}

/// A stored audit log entry.
#[derive(Debug, Clone)]
pub struct Entry {
    pub id: AuditEntryId,
    pub at: Timestamp,
    pub actor: String,
    pub origin: String,
    pub action: String,
    pub kind: String,
    pub subject_id: String,
    pub subject: String,
    pub changes: Changes,
}

/// Criteria for selecting audit log entries.
#[derive(Debug, Clone, Default)]
pub struct Filter {
    pub actor: Option<String>,
    pub kind: Option<String>,
    /// The ID or name of the affected resource.
    pub subject: Option<String>,
    pub from: Timestamp,
    pub to: Timestamp,
}

/// Identifies the entries about one resource.
#[derive(Debug)]
pub struct AuditedResource<'a> {
    pub kind: &'a str,
    pub id: Uuid,
    /// The names under which the entries were recorded.
    pub names: Vec<String>,
}

/// Records an action performed by an API caller.
pub async fn record(tx: &mut Tx, caller: &Caller, event: AuditEvent<'_>) -> Result<(), StoreError> {
    record_as(tx, &caller.into(), event).await
}

/// Records an action on behalf of `author`, who need not be an API caller.
pub async fn record_as(
    tx: &mut Tx,
    author: &Author,
    event: AuditEvent<'_>,
) -> Result<(), StoreError> {
    insert(tx, author, event).await.map(drop)
}

/// Inserts an audit log entry and returns its ID.
async fn insert(
    tx: &mut Tx,
    author: &Author,
    event: AuditEvent<'_>,
) -> Result<AuditEntryId, StoreError> {
    // Copy the actor's current name into the entry, because the user or token may later be removed.
    const SQL: &str =
        "INSERT INTO audit_log (organisation_id, id, at, actor_id, actor, origin, action,
            kind, subject_id, subject, changes)
        VALUES ($1, $2, $3, $4, COALESCE($11,
            (SELECT email FROM users WHERE organisation_id = $1 AND id = $4),
            (SELECT 'token ' || name FROM api_tokens WHERE organisation_id = $1 AND id = $4),
            (SELECT 'channel ' || name FROM channels WHERE organisation_id = $1 AND id = $4), ''),
            $5, $6, $7, $8, $9, $10)";

    let now = tx.now().await?;
    let AuditEvent { action, kind, id, name, changes } = event;
    let changes = serde_json::Value::Object(changes.into()).to_string();
    let entry_id = hyperverge_control_base::clock::new_id();
    let values = params![
        author.organisation,
        entry_id,
        now,
        author.id,
        author.network.map(|network| network.to_string()).unwrap_or_default(),
        action,
        kind,
        id,
        name,
        changes,
        author.name.clone()
    ];
    tx.execute(SQL, values).await.map(|_| entry_id)
}

/// Like [`record`], but for actions that need no field-level diff.
pub async fn record_action(
    tx: &mut Tx,
    caller: &Caller,
    action: &'static str,
    (kind, id, name): (&str, impl std::fmt::Display, &str),
) -> Result<(), StoreError> {
    let id = id.to_string();
    let changes = Diff::default();
    record(tx, caller, AuditEvent { action, kind, id, name, changes }).await
}

/// Builds a query for the entries that match a [`Filter`], most recent first.
macro_rules! select_matching_sql {
    ($limit:literal) => {
        concat!(
            "SELECT id, at, actor, origin, action, kind, subject_id, subject, changes
            FROM audit_log WHERE organisation_id = $1 AND id < $2 AND at >= $3 AND at <= $4
                AND ($5 IS NULL OR actor = $5) AND ($6 IS NULL OR kind = $6)
                AND ($7 IS NULL OR subject = $7 OR subject_id = $7)
            ORDER BY id DESC ",
            $limit
        )
    };
}

/// Returns up to `limit` entries with an ID lower than `before_id`, most recent first.
pub async fn list_page(
    tx: &mut Tx,
    organisation: OrganisationId,
    filter: &Filter,
    before_id: AuditEntryId,
    limit: i64,
) -> Result<Vec<Entry>, StoreError> {
    let Filter { actor, kind, subject, from, to } = filter.clone();
    let values = params![organisation, before_id, from, to, actor, kind, subject, limit];
    tx.fetch_as(select_matching_sql!("LIMIT $8"), values, entry_from_row).await
}

/// Returns the entry that follows the `count` most recent entries, if there are more than that.
pub async fn find_after_latest(
    tx: &mut Tx,
    organisation: OrganisationId,
    filter: &Filter,
    count: i64,
) -> Result<Option<Entry>, StoreError> {
    let Filter { actor, kind, subject, from, to } = filter.clone();
    let values = params![organisation, AuditEntryId::max(), from, to, actor, kind, subject, count];
    tx.fetch_optional_as(select_matching_sql!("LIMIT 1 OFFSET $8"), values, entry_from_row).await
}

/// Returns up to `limit` entries in `period` that created or changed a resource, oldest first.
pub async fn list_edits(
    tx: &mut Tx,
    organisation: OrganisationId,
    resource: AuditedResource<'_>,
    period: RangeInclusive<Timestamp>,
    limit: i64,
) -> Result<Vec<Entry>, StoreError> {
    // The condition on the length selects the partial index. A change of source isn't an edit.
    let sql = crate::in_list_sql!(tx, "SELECT * FROM audit_log
        WHERE organisation_id = $1 AND kind = $2 AND subject_id = $3 AND LENGTH(subject) <= 500
            AND +at BETWEEN $4 AND $5 AND action IN ('created', 'changed')
            AND changes NOT LIKE '{\"applied_by\":%' AND subject ", texts "$6",
        " ORDER BY +at, id LIMIT $7");
    let AuditedResource { kind, id, names } = resource;
    let (from, to) = period.into_inner();
    let values = params![organisation, kind, id.to_string(), from, to, names, limit];
    tx.fetch_as(sql, values, entry_from_row).await
}

/// Returns the latest entry within `period` that gave one of these named secrets a new value.
pub async fn find_secret_rotation(
    tx: &mut Tx,
    organisation: OrganisationId,
    lowercase_names: Vec<String>,
    period: RangeInclusive<Timestamp>,
) -> Result<Option<Entry>, StoreError> {
    // The condition on the length selects the partial index.
    let sql = crate::in_list_sql!(tx, "SELECT * FROM audit_log
        WHERE organisation_id = $1 AND kind = 'secret' AND LENGTH(subject) <= 500
            AND +at BETWEEN $2 AND $3 AND action = 'changed' AND changes LIKE '%\"value\":[%'
            AND LOWER(subject) ", texts "$4", " ORDER BY +at DESC, id DESC LIMIT 1");
    let (from, to) = period.into_inner();
    tx.fetch_optional_as(sql, params![organisation, from, to, lowercase_names], entry_from_row)
        .await
}

/// Returns the entries that renamed a monitor, channel or region, oldest first, starting after the
/// entry with the given time and ID.
pub async fn list_renames(
    tx: &mut Tx,
    organisation: OrganisationId,
    (after_time, after_id): (Timestamp, AuditEntryId),
    limit: i64,
) -> Result<Vec<Entry>, StoreError> {
    // The second line selects the index `audit_log_renames`.
    const SQL: &str = r#"SELECT * FROM audit_log WHERE organisation_id = $1 AND (+at, id) > ($2, $3)
        AND action = 'changed' AND changes LIKE '%"name":["%'
        AND kind IN ('monitor', 'channel', 'region') ORDER BY +at, id LIMIT $4"#;
    tx.fetch_as(SQL, params![organisation, after_time, after_id, limit], entry_from_row).await
}

/// Returns the ID of the resource of this `kind` that was last renamed from `name`.
pub async fn find_renamed(
    tx: &mut Tx,
    organisation: OrganisationId,
    kind: &str,
    name: &str,
) -> Result<Option<Uuid>, StoreError> {
    // The second line selects the index `audit_log_renames`.
    const SQL: &str = r#"SELECT subject_id FROM audit_log WHERE organisation_id = $1 AND kind = $2
        AND action = 'changed' AND changes LIKE '%"name":["%'
        AND REPLACE(changes, $3, '') <> changes ORDER BY id DESC LIMIT 1"#;
    let change = format!(r#""name":[{},"#, serde_json::json!(name));
    let row = tx.fetch_optional(SQL, params![organisation, kind, change]).await?;
    let id: Option<String> = row.map(|row| row.get("subject_id")).transpose()?;
    Ok(id.and_then(|id| id.parse().ok()))
}

fn entry_from_row(row: &Row) -> Result<Entry, StoreError> {
    Ok(from_row!(row => Entry {
        get: id, at, actor, origin, action, kind, subject_id, subject;
        json: changes;
    }))
}
