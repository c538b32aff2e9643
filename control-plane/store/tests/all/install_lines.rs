//! Tests migration 0041, which removes the install commands that version 0.4.0 stored in the audit
//! log, because they contain enrolment tokens.

use crate::keys::random_keys;
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::{AuditEntryId, OrganisationId};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::audit::{self, Filter};
use hyperverge_control_store::{Dialect, Store, params, sealing};
use hyperverge_test_servers::back_ends::{execute, on_both_databases};
use serde_json::{Value, json};

const TOKEN: &str = "pl4nted-enrolment-token";
const ORGANISATION: OrganisationId = OrganisationId::from_u128(1);

const SQLITE_MIGRATION: &str =
    include_str!("../../../../migrations/sqlite/0041_install_lines_compatible.sql");
/// Wrapped in a `DO` block, because a prepared statement can't contain several commands.
const POSTGRES_MIGRATION: &str = concat!(
    "DO $migration$ BEGIN ",
    include_str!("../../../../migrations/postgres/0041_install_lines_compatible.sql"),
    " END $migration$"
);

/// Runs the cleanup that a control plane performs when it starts.
async fn run_startup_cleanup(store: &Store) {
    sealing::migrate_plaintext_secrets(store, &random_keys()).await.unwrap();
    if store.is_vacuum_requested().await.unwrap() {
        store.vacuum(i64::MAX).await.unwrap();
    }
}

/// Writes an audit entry the way version 0.4.0 does.
async fn insert_old_entry(store: &Store) {
    const SQL: &str = "INSERT INTO audit_log
        VALUES ($1, $2, 1, $2, 'ada', '', 'created', 'enrollment-token', '', 'eu-west', $3)";
    let install_command = format!("f=$(mktemp) && echo {TOKEN} | sh \"$f\"");
    let changes = json!({ "install_line": [null, install_command], "region": [null, "eu-west"] });

    let mut tx = store.begin().await.unwrap();
    tx.execute(SQL, params![ORGANISATION, clock::new_id::<AuditEntryId>(), changes.to_string()])
        .await
        .unwrap();
    tx.commit().await.unwrap();
}

async fn assert_one_scrubbed_entry(store: &Store) {
    let filter = Filter { to: Timestamp::MAX, ..Filter::default() };
    let mut tx = store.read().await.unwrap();
    let entries =
        audit::list_page(&mut tx, ORGANISATION, &filter, AuditEntryId::max(), 10).await.unwrap();

    let [entry] = entries.as_slice() else { panic!("expected one entry: {entries:?}") };
    assert_eq!((entry.actor.as_str(), entry.subject.as_str()), ("ada", "eu-west"));
    assert_eq!(Value::Object(entry.changes.clone()), json!({ "region": [null, "eu-west"] }));
}

/// Returns `true` if the token appears in SQLite's database file or write-ahead log, or in
/// PostgreSQL's data file for the audit log.
async fn is_token_on_disk(store: &Store) -> bool {
    const SQLITE_FILE: &str = "SELECT file FROM pragma_database_list WHERE name = 'main'";
    const POSTGRES_TABLE: &str =
        "SELECT pg_read_binary_file(pg_relation_filepath('audit_log')) AS bytes";
    let mut tx = store.begin().await.unwrap();
    let bytes: Vec<u8> = match store.dialect() {
        Dialect::Sqlite => {
            let row = tx.fetch_optional(SQLITE_FILE, params![]).await.unwrap().unwrap();
            let file: String = row.get("file").unwrap();
            [format!("{file}-wal"), file].map(|path| std::fs::read(path).unwrap()).concat()
        }
        Dialect::Postgres => {
            tx.execute("CHECKPOINT", params![]).await.unwrap();
            let row = tx.fetch_optional(POSTGRES_TABLE, params![]).await.unwrap().unwrap();
            row.get("bytes").unwrap()
        }
    };
    String::from_utf8_lossy(&bytes).contains(TOKEN)
}

#[tokio::test]
async fn migration_erases_tokens_from_audit_log_and_disk() {
    on_both_databases(async |store| {
        let migration = match store.dialect() {
            Dialect::Sqlite => SQLITE_MIGRATION,
            Dialect::Postgres => POSTGRES_MIGRATION,
        };
        // Run the cleanup queued by earlier migrations first, so that only the migration under test
        // can erase the token.
        run_startup_cleanup(&store).await;
        insert_old_entry(&store).await;
        assert!(is_token_on_disk(&store).await, "the test must be able to find the token");

        execute(&store, migration).await;
        assert_one_scrubbed_entry(&store).await;

        run_startup_cleanup(&store).await;
        assert_one_scrubbed_entry(&store).await;
        assert!(!is_token_on_disk(&store).await, "{:?} kept the token", store.dialect());
    })
    .await;
}
