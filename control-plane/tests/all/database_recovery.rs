//! Tests that the store works without temporary files and that a stuck process is detected. See
//! also `tests/disk_full.rs`.

use hyperverge_control_plane::server;
use hyperverge_control_store::{Store, params};
use std::time::Duration;

#[cfg(target_os = "linux")]
#[tokio::test]
async fn sqlite_does_not_create_temporary_files() {
    let dir = tempfile::tempdir().unwrap();
    let store = Store::open(&format!("sqlite://{}/a.db", dir.path().display())).await.unwrap();
    let mut tx = store.begin().await.unwrap();
    let insert = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 5000)
        INSERT INTO key_fingerprints SELECT i, hex(randomblob(100)), 0 FROM n";
    tx.execute(insert, params![]).await.unwrap();

    // This update could fail on any row, which forces SQLite to keep a statement journal.
    let update = "UPDATE key_fingerprints SET name = name || 'x', fingerprint = fingerprint || 'x'";
    tx.execute(update, params![]).await.unwrap();

    let descriptors = std::fs::read_dir("/proc/self/fd").unwrap();
    let open_files: Vec<_> =
        descriptors.filter_map(|file| std::fs::read_link(file.ok()?.path()).ok()).collect();
    let temp_file = open_files.iter().find(|file| file.to_string_lossy().contains("etilqs_"));
    assert_eq!(temp_file, None);
    tx.commit().await.unwrap();
    store.close().await;
}

#[tokio::test]
async fn failing_writes_require_restart_only_if_new_connection_works() {
    let dir = tempfile::tempdir().unwrap();
    let store = Store::open(&format!("sqlite://{}/a.db", dir.path().display())).await.unwrap();
    let detector = server::StuckDetector::default();
    let mut failing_since = None;
    detector.check(&store, &mut failing_since, Duration::ZERO).await;
    assert!(!detector.is_stuck());

    store.close().await;
    detector.check(&store, &mut failing_since, Duration::from_secs(3_600)).await;
    assert!(!detector.is_stuck(), "it has not failed for long");
    detector.check(&store, &mut failing_since, Duration::ZERO).await;
    assert!(detector.is_stuck());

    std::fs::remove_dir_all(dir.path()).unwrap();
    let detector = server::StuckDetector::default();
    let mut failing_since = None;
    detector.check(&store, &mut failing_since, Duration::ZERO).await;
    assert!(!detector.is_stuck(), "a restart does not bring the disk back");
}
