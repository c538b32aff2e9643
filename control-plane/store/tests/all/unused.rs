//! Tests that leftover data from deleted SQLite rows is overwritten without affecting live data or
//! concurrent writers.

use hyperverge_control_base::clock;
use hyperverge_control_store::{Overwritten, Store, params};
use hyperverge_test_servers::remains::Remains;
use sqlx::sqlite::SqliteAutoVacuum;
use std::time::Duration;
use uuid::Uuid;

const PIECE: Duration = Duration::from_millis(20);

/// Inserts rows with random keys until the overwrite finishes, and returns the number of rows
/// inserted.
async fn write_meanwhile(store: &Store, others: &mut Remains) -> u64 {
    const INSERT: &str = "INSERT INTO written VALUES ($1, $2)";
    let mut written = 0;
    let work = async { while !store.overwrite_unused(PIECE).await.unwrap().is_done {} };
    tokio::pin!(work);
    loop {
        let write = async {
            let mut tx = store.begin().await.unwrap();
            let key = clock::new_id::<Uuid>().as_bytes().iter().rev().copied().collect::<Vec<u8>>();
            tx.execute(INSERT, params![key, "w".repeat(200)]).await.unwrap();
            tx.commit().await.unwrap();
            others.run("INSERT INTO written VALUES (randomblob(16), hex(randomblob(99)))").await;
        };
        tokio::select! {
            biased;
            () = &mut work => return written,
            () = write => written += 2,
        }
    }
}

#[tokio::test]
async fn remains_of_deleted_rows_are_overwritten_while_others_write() {
    for (page_size, vacuum) in [
        (512, SqliteAutoVacuum::None),
        (4_096, SqliteAutoVacuum::None),
        (4_096, SqliteAutoVacuum::Incremental),
        (65_536, SqliteAutoVacuum::None),
    ] {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("a.db");
        let mut remains = Remains::plant(file.clone(), page_size, vacuum, 20).await;
        let rows = remains.rows().await;
        let places = remains.places().await;
        for place in ["free", "leaf", "overflow", "log"] {
            assert!(places.contains(place), "{page_size} {vacuum:?}: {places:?}");
        }
        remains.run("CREATE TABLE written (key BLOB PRIMARY KEY, value TEXT)").await;

        let store = Store::open(&format!("sqlite://{}", file.display())).await.unwrap();
        let written = write_meanwhile(&store, &mut remains).await;
        let again = store.overwrite_unused(PIECE).await.unwrap();
        assert_eq!(again, Overwritten { is_done: true, ..Overwritten::default() });
        store.close().await;

        assert!(written > 0);
        assert_eq!(remains.places().await.len(), 0, "{:?}", remains.places().await);
        assert_eq!(remains.text("PRAGMA integrity_check").await, "ok");
        assert!(remains.rows().await == rows, "{page_size} {vacuum:?}: rows have changed");
    }
}
