//! Tests that leftover data from deleted SQLite rows is overwritten without affecting live data or
//! concurrent writers.

use hyperverge_control_base::clock;
use hyperverge_control_store::{OverwriteProgress, Store, params};
use hyperverge_test_servers::legacy_db::LegacyDatabase;
use sqlx::sqlite::SqliteAutoVacuum;
use std::time::Duration;
use uuid::Uuid;

const OVERWRITE_BUDGET: Duration = Duration::from_millis(20);

/// Inserts rows with random keys until the overwrite finishes, and returns the number of rows
/// inserted.
async fn write_during_overwrite(store: &Store, other_writer: &mut LegacyDatabase) -> u64 {
    const INSERT: &str = "INSERT INTO written VALUES ($1, $2)";
    let mut written = 0;
    let overwrite =
        async { while !store.overwrite_unused(OVERWRITE_BUDGET).await.unwrap().is_done {} };
    tokio::pin!(overwrite);
    loop {
        let write = async {
            let mut tx = store.begin().await.unwrap();
            let key = clock::new_id::<Uuid>().as_bytes().iter().rev().copied().collect::<Vec<u8>>();
            tx.execute(INSERT, params![key, "w".repeat(200)]).await.unwrap();
            tx.commit().await.unwrap();
            other_writer
                .execute("INSERT INTO written VALUES (randomblob(16), hex(randomblob(99)))")
                .await;
        };
        tokio::select! {
            biased;
            () = &mut overwrite => return written,
            () = write => written += 2,
        }
    }
}

#[tokio::test]
async fn deleted_data_is_overwritten_during_concurrent_writes() {
    for (page_size, vacuum) in [
        (512, SqliteAutoVacuum::None),
        (4_096, SqliteAutoVacuum::None),
        (4_096, SqliteAutoVacuum::Incremental),
        (65_536, SqliteAutoVacuum::None),
    ] {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("a.db");
        let mut fixture = LegacyDatabase::create(file.clone(), page_size, vacuum, 20).await;
        let rows = fixture.rows().await;
        let locations = fixture.secret_locations().await;
        for location in ["free", "leaf", "overflow", "log"] {
            assert!(locations.contains(location), "{page_size} {vacuum:?}: {locations:?}");
        }
        fixture.execute("CREATE TABLE written (key BLOB PRIMARY KEY, value TEXT)").await;

        let store = Store::open(&format!("sqlite://{}", file.display())).await.unwrap();
        let rows_written = write_during_overwrite(&store, &mut fixture).await;
        let second_run = store.overwrite_unused(OVERWRITE_BUDGET).await.unwrap();
        assert_eq!(second_run, OverwriteProgress { is_done: true, ..OverwriteProgress::default() });
        store.close().await;

        assert!(rows_written > 0);
        assert_eq!(
            fixture.secret_locations().await.len(),
            0,
            "{:?}",
            fixture.secret_locations().await
        );
        assert_eq!(fixture.query_string("PRAGMA integrity_check").await, "ok");
        assert!(fixture.rows().await == rows, "{page_size} {vacuum:?}: rows have changed");
    }
}
