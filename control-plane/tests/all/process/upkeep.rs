//! Tests that erasing deleted data from the database file resumes after SIGKILL.

use crate::support::program::{ServerProcess, TestInstallation};
use hyperverge_test_servers::legacy_db::LegacyDatabase;
use rustix::process::Signal;
use sqlx::sqlite::SqliteAutoVacuum;
use std::time::Duration;

/// Guards against hangs. This is generous because a busy machine needs over a minute.
const WAIT_TIMEOUT: Duration = Duration::from_secs(240);

/// Returns the progress of the erasure, or `None` once it has finished. Returns 0 before the first
/// startup creates the table.
async fn erase_position(database: &mut LegacyDatabase) -> Option<i64> {
    let sql = "SELECT position FROM upkeep WHERE name = 'overwrite_unused'";
    sqlx::query_scalar(sql).fetch_optional(&mut database.connection).await.unwrap_or(Some(0))
}

async fn wait_until(
    database: &mut LegacyDatabase,
    condition: impl Fn(Option<i64>) -> bool,
) -> Option<i64> {
    let mut interval = tokio::time::interval(Duration::from_millis(5));
    let poll = async {
        loop {
            let position = erase_position(database).await;
            if condition(position) {
                return position;
            }
            interval.tick().await;
        }
    };
    tokio::time::timeout(WAIT_TIMEOUT, poll).await.expect("it gets there in time")
}

#[tokio::test]
async fn erasing_deleted_data_resumes_after_process_is_killed() {
    let installation = TestInstallation::new();
    let file = installation.path().join("cp.db");
    let mut database = LegacyDatabase::create(file, 512, SqliteAutoVacuum::None, 300).await;
    let rows = database.rows().await;

    for _ in 0..2 {
        let initial_position = erase_position(&mut database).await;
        let server = ServerProcess::spawn(installation.command(&["serve"]));
        let position_at_kill =
            wait_until(&mut database, |current| current > initial_position || current.is_none())
                .await;
        server.signal(Signal::KILL);
        server.wait_for_exit();
        assert!(position_at_kill.is_some(), "it was done before it could be killed");
    }
    assert_ne!(database.secret_locations().await.len(), 0);

    let server = installation.serve(&[]);
    wait_until(&mut database, |current| current.is_none()).await;
    server.signal(Signal::TERM);
    assert_eq!(server.wait_for_exit().0, Some(0));
    assert_eq!(
        database.secret_locations().await.len(),
        0,
        "{:?}",
        database.secret_locations().await
    );
    assert_eq!(database.query_string("PRAGMA integrity_check").await, "ok");
    assert!(database.rows().await == rows, "rows have changed");
}
