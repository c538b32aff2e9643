//! Tests that the store works without temporary files and that a stuck process is detected. See
//! also `tests/disk_full.rs`.

use hyperverge_control_plane::server;
use hyperverge_control_store::{Store, params};
use std::time::Duration;

#[tokio::test]
async fn sqlite_needs_no_temporary_files() {
    let dir = tempfile::tempdir().unwrap();
    let store = Store::open(&format!("sqlite://{}/a.db", dir.path().display())).await.unwrap();
    let mut tx = store.begin().await.unwrap();
    let rows = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 5000)
        INSERT INTO key_fingerprints SELECT i, hex(randomblob(100)), 0 FROM n";
    tx.execute(rows, params![]).await.unwrap();

    // This update could fail on any row, which forces SQLite to keep a statement journal.
    let update = "UPDATE key_fingerprints SET name = name || 'x', fingerprint = fingerprint || 'x'";
    tx.execute(update, params![]).await.unwrap();

    let open = std::fs::read_dir("/proc/self/fd").unwrap();
    let open: Vec<_> = open.filter_map(|file| std::fs::read_link(file.ok()?.path()).ok()).collect();
    let temporary = open.iter().find(|file| file.to_string_lossy().contains("etilqs_"));
    assert_eq!(temporary, None);
    tx.commit().await.unwrap();
    store.close().await;
}

#[tokio::test]
async fn a_process_is_stuck_only_if_others_can_write() {
    let dir = tempfile::tempdir().unwrap();
    let store = Store::open(&format!("sqlite://{}/a.db", dir.path().display())).await.unwrap();
    let (stuck, mut failing) = (server::Stuck::default(), None);
    stuck.check(&store, &mut failing, Duration::ZERO).await;
    assert!(!stuck.is_stuck());

    store.close().await;
    stuck.check(&store, &mut failing, Duration::from_secs(3_600)).await;
    assert!(!stuck.is_stuck(), "it has not failed for long");
    stuck.check(&store, &mut failing, Duration::ZERO).await;
    assert!(stuck.is_stuck());

    std::fs::remove_dir_all(dir.path()).unwrap();
    let (gone, mut failing) = (server::Stuck::default(), None);
    gone.check(&store, &mut failing, Duration::ZERO).await;
    assert!(!gone.is_stuck(), "a restart does not bring the disk back");
}
