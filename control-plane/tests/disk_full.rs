//! SQLite recovers from a full disk.
//!
//! This test has its own binary because it limits the file size for the whole process.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use hyperverge_control_base::clock;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_store::{Store, StoreError, leases};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tokio::signal::unix::{SignalKind, signal};

/// Performs a small write transaction, like those of the background tasks.
async fn write(store: &Store) -> Result<(), StoreError> {
    let mut tx = store.begin().await?;
    leases::acquire(&mut tx, OrganisationId::nil(), "test", clock::new_id(), TimeDelta::ZERO)
        .await?;
    tx.commit().await
}

/// Sets the maximum size of any file written by this process.
fn set_file_size_limit(bytes: Option<u64>) {
    let maximum = getrlimit(Resource::Fsize).maximum;
    setrlimit(Resource::Fsize, Rlimit { current: bytes, maximum }).unwrap();
}

#[tokio::test]
async fn sqlite_writes_resume_after_disk_full() {
    // Without a handler, the first write past the limit would terminate the process.
    let _sigxfsz_handler = signal(SignalKind::from_raw(libc::SIGXFSZ)).unwrap();
    let dir = tempfile::tempdir().unwrap();
    let store = Store::open(&format!("sqlite://{}/a.db", dir.path().display())).await.unwrap();
    write(&store).await.unwrap();

    set_file_size_limit(Some(1));
    for _ in 0..3 {
        let error = write(&store).await.unwrap_err();
        assert!(error.is_unavailable(), "{error:?}");
    }
    set_file_size_limit(None);
    write(&store).await.unwrap();
    store.close().await;
}
