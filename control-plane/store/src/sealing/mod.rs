//! Encrypts or removes secrets that an older version stored in plain text, once.
//!
//! A migration asks for the work with a row in `upkeep`. It happens in one transaction, before the
//! process serves requests. PostgreSQL keeps replaced rows in its files, so the tables get new ones.
//! SQLite overwrites such remains later ([`Store::overwrite_unused`]).
//!
//! | file | handles |
//! |---|---|
//! | `monitors.rs` | monitors, their revisions, and agents' sets |
//! | `addresses.rs` | channels, keys of jobs, and subscribers |
//! | `texts.rs` | copies in notifications, incidents and the audit log |
//! | `results.rs` | messages and samples of results |
//! | `answers.rs` | the same for every series, in the background |

mod addresses;
mod answers;
mod monitors;
mod results;
mod texts;

pub use answers::RedactionStep;

use super::{Dialect, Store, StoreError, Tx};
use crate::params;
use hyperverge_control_base::keys::Keys;
use hyperverge_control_core::secrets::redact_cut_message;

/// How many rows are read at once.
const ROWS: i64 = 500;

/// Does the work that is still to be done. Returns how many rows it changed.
pub async fn seal_stored(store: &Store, keys: &Keys) -> Result<u64, StoreError> {
    const DUE: &str = "SELECT name FROM upkeep
        WHERE name IN ('seal_secrets', 'clean_secrets', 'rewrite_audit_log')";
    const TAKE: &str = "DELETE FROM upkeep
        WHERE name IN ('seal_secrets', 'clean_secrets', 'rewrite_audit_log') RETURNING name";
    if store.read().await?.fetch_all(DUE, params![]).await?.is_empty() {
        return Ok(0);
    }
    let mut tx = store.begin().await?;
    if tx.dialect() == Dialect::Postgres {
        // Copying the tables of a long history takes some time.
        tx.execute("SET LOCAL statement_timeout = 0", params![]).await?;
    }
    // Another process that starts now waits here, and then finds nothing to do.
    let due = tx.fetch_all(TAKE, params![]).await?;
    let due: Vec<String> = due.iter().map(|row| row.get("name")).collect::<Result<_, _>>()?;
    if due.is_empty() {
        return Ok(0);
    }
    let is_due = |work: &str| due.iter().any(|name| name == work);
    let mut changed = 0;
    if is_due("seal_secrets") {
        changed += seal_first_version(&mut tx, keys).await?;
    }
    if is_due("seal_secrets") || is_due("clean_secrets") {
        changed += clean(&mut tx, keys).await?;
    }
    if is_due("rewrite_audit_log") {
        rewrite_audit_log(&mut tx).await?;
    }
    tx.commit().await?;
    Ok(changed)
}

/// The statements that give tables new files. The commit of a `TRUNCATE` deletes the old file, with
/// everything that was ever in it. The query planner's statistics have samples of the old texts too.
macro_rules! rewritten {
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

/// What only version 0.1.0 stored in plain text.
async fn seal_first_version(tx: &mut Tx, keys: &Keys) -> Result<u64, StoreError> {
    let changed = addresses::channels(tx, keys).await?
        + texts::targets(tx).await?
        + monitors::parts(tx, keys).await?;
    rewrite(tx, changed, rewritten!("channels", "deliveries", "assignment_set_parts")).await
}

/// What later versions did too. This can run twice without harm.
async fn clean(tx: &mut Tx, keys: &Keys) -> Result<u64, StoreError> {
    let specs = monitors::present(tx, keys).await? + monitors::revisions(tx, keys).await?;
    let audited = texts::audited_steps(tx).await?;
    let jobs = addresses::jobs(tx, keys).await?;
    let subscribers = addresses::subscribers(tx, keys).await?;
    let (results, copies) =
        (results::messages(tx).await?, texts::messages(tx, redact_cut_message).await?);
    let of_copies = rewritten!("region_states", "incidents", "incident_events", "deliveries");
    Ok(rewrite(tx, specs, rewritten!("monitors", "monitor_revisions")).await?
        + rewrite(tx, audited, rewritten!("audit_log")).await?
        + rewrite(tx, jobs, rewritten!("heartbeats", "heartbeat_reports")).await?
        + rewrite(tx, subscribers, rewritten!("status_subscribers")).await?
        + rewrite(tx, results, rewritten!("checks", "segments")).await?
        + rewrite(tx, copies, of_copies).await?)
}

/// Discards the old versions of audit entries that a PostgreSQL migration has scrubbed.
async fn rewrite_audit_log(tx: &mut Tx) -> Result<(), StoreError> {
    for sql in rewritten!("audit_log") {
        tx.execute(sql, params![]).await?;
    }
    Ok(())
}

/// Runs the statements of [`rewritten!`] if they are needed. Returns `changed`.
async fn rewrite(
    tx: &mut Tx,
    changed: u64,
    statements: &[&'static str],
) -> Result<u64, StoreError> {
    if changed > 0 && tx.dialect() == Dialect::Postgres {
        for sql in statements {
            tx.execute(sql, params![]).await?;
        }
    }
    Ok(changed)
}
