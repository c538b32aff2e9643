//! One-off upgrade tasks that encrypt or remove secrets stored in plain text by older releases.
//!
//! A migration requests a task by adding a row to `upkeep`. The tasks run in one transaction before
//! the process starts serving requests. PostgreSQL keeps old row versions in its data files, so the
//! affected tables are rewritten. On SQLite, [`Store::vacuum`] erases the leftover data later.
//!
//! | Module | Covers |
//! |---|---|
//! | `monitors` | Monitors, revisions and assignment sets |
//! | `addresses` | Channels, heartbeat keys and subscribers |
//! | `copies` | Copies in notifications, incidents and the audit log |
//! | `results` | Result messages and body samples |
//! | `responses` | Result messages and body samples of all series, in the background |
//! | `unnamed_keys` | Keys in URLs, headers and bodies, and job logs, during a rolling upgrade |

mod addresses;
mod copies;
mod monitors;
mod responses;
mod results;
mod unnamed_keys;

pub use responses::RedactionStep;

use super::{Dialect, Store, StoreError, Tx};
use crate::params;
use crate::sqlite::request_vacuum;
use hyperverge_control_base::keys::Keys;
use hyperverge_control_core::secrets::redact_cut_message;
use monitors::RedactionSource;

/// Number of rows read per query.
const BATCH_SIZE: i64 = 500;

/// Returns `true` if rows may still contain plain-text secrets, which a vacuum would keep.
pub async fn has_pending_tasks(store: &Store) -> Result<bool, StoreError> {
    const SQL: &str =
        "SELECT name FROM upkeep WHERE name IN ('seal_secrets', 'clean_secrets', 'redact_answers')
            OR (name = 'seal_unnamed_keys' AND position = 0)";
    Ok(!store.read().await?.fetch_all(SQL, params![]).await?.is_empty())
}

/// Runs any pending encryption and redaction tasks, and returns the number of rows changed.
pub async fn migrate_plaintext_secrets(store: &Store, keys: &Keys) -> Result<u64, StoreError> {
    Ok(run_exclusive_tasks(store, keys).await? + unnamed_keys::migrate(store, keys).await?)
}

/// Runs the tasks for releases that can't share a database with this one.
async fn run_exclusive_tasks(store: &Store, keys: &Keys) -> Result<u64, StoreError> {
    const SELECT_TASKS: &str = "SELECT name FROM upkeep
        WHERE name IN ('seal_secrets', 'clean_secrets', 'rewrite_audit_log')";
    const CLAIM_TASKS: &str = "DELETE FROM upkeep
        WHERE name IN ('seal_secrets', 'clean_secrets', 'rewrite_audit_log') RETURNING name";
    if store.read().await?.fetch_all(SELECT_TASKS, params![]).await?.is_empty() {
        return Ok(0);
    }

    let mut tx = store.begin().await?;
    if tx.dialect() == Dialect::Postgres {
        // Disable the timeout, because rewriting large tables can be slow.
        tx.execute("SET LOCAL statement_timeout = 0", params![]).await?;
    }

    // A process that starts concurrently blocks here, and then finds no tasks left.
    let rows = tx.fetch_all(CLAIM_TASKS, params![]).await?;
    let tasks: Vec<String> = rows.iter().map(|row| row.get("name")).collect::<Result<_, _>>()?;
    if tasks.is_empty() {
        return Ok(0);
    }

    let is_pending = |task: &str| tasks.iter().any(|name| name == task);
    let mut changed_rows = 0;
    if is_pending("seal_secrets") {
        changed_rows += migrate_v0_1_secrets(&mut tx, keys).await?;
    }
    if is_pending("seal_secrets") || is_pending("clean_secrets") {
        changed_rows += migrate_remaining_secrets(&mut tx, keys).await?;
    }
    if is_pending("rewrite_audit_log") {
        rewrite_audit_log(&mut tx).await?;
    }
    if changed_rows > 0 {
        request_vacuum(&mut tx).await?;
    }

    tx.commit().await?;
    Ok(changed_rows)
}

/// Builds the statements that rewrite tables into new data files.
///
/// Committing a `TRUNCATE` deletes the old file, including all dead rows. `ANALYZE` is needed
/// because planner statistics also contain samples of the old values.
macro_rules! rewrite_tables_sql {
    ($($table:literal),+) => {
        &[$(
            concat!("LOCK TABLE ", $table),
            concat!("CREATE TEMPORARY TABLE kept ON COMMIT DROP AS SELECT * FROM ", $table),
            concat!("TRUNCATE ", $table),
            concat!("INSERT INTO ", $table, " SELECT * FROM kept"),
            "DROP TABLE kept",
            concat!("ANALYZE ", $table),
        )+]
    };
}

/// Encrypts or redacts the secrets that only version 0.1.0 stored in plain text.
async fn migrate_v0_1_secrets(tx: &mut Tx, keys: &Keys) -> Result<u64, StoreError> {
    let changed_rows = addresses::encrypt_channels(tx, keys).await?
        + copies::redact_notices(tx).await?
        + monitors::encrypt_assignment_sets(tx, keys).await?;
    rewrite_if_changed(
        tx,
        changed_rows,
        rewrite_tables_sql!("channels", "deliveries", "assignment_set_parts"),
    )
    .await
}

/// Encrypts or redacts the secrets that releases after 0.1.0 also stored in plain text. This is
/// idempotent.
async fn migrate_remaining_secrets(tx: &mut Tx, keys: &Keys) -> Result<u64, StoreError> {
    let changed_specs = monitors::encrypt_specs(tx, keys, RedactionSource::Decrypted).await?;
    let audit_entries = copies::redact_audit_log(tx).await?;
    let changed_ping_keys = addresses::encrypt_ping_keys(tx, keys).await?;
    let subscribers = addresses::encrypt_subscribers(tx, keys).await?;
    let results = results::redact_results(tx).await?;
    let changed_copies = copies::redact_quoted_messages(tx, redact_cut_message).await?;

    let rewrite_copies =
        rewrite_tables_sql!("region_states", "incidents", "incident_events", "deliveries");
    Ok(rewrite_if_changed(tx, changed_specs, rewrite_tables_sql!("monitors", "monitor_revisions"))
        .await?
        + rewrite_if_changed(tx, audit_entries, rewrite_tables_sql!("audit_log")).await?
        + rewrite_if_changed(
            tx,
            changed_ping_keys,
            rewrite_tables_sql!("heartbeats", "heartbeat_reports"),
        )
        .await?
        + rewrite_if_changed(tx, subscribers, rewrite_tables_sql!("status_subscribers")).await?
        + rewrite_if_changed(tx, results, rewrite_tables_sql!("checks", "segments")).await?
        + rewrite_if_changed(tx, changed_copies, rewrite_copies).await?)
}

/// Rewrites the audit log to discard the old row versions left after a PostgreSQL migration
/// scrubbed it.
async fn rewrite_audit_log(tx: &mut Tx) -> Result<(), StoreError> {
    for sql in rewrite_tables_sql!("audit_log") {
        tx.execute(sql, params![]).await?;
    }
    Ok(())
}

/// On PostgreSQL, runs the table-rewriting `statements` if any rows changed. Returns `changed_rows`
/// unmodified.
async fn rewrite_if_changed(
    tx: &mut Tx,
    changed_rows: u64,
    statements: &[&'static str],
) -> Result<u64, StoreError> {
    if changed_rows > 0 && tx.dialect() == Dialect::Postgres {
        for sql in statements {
            tx.execute(sql, params![]).await?;
        }
    }
    Ok(changed_rows)
}
