//! Tests that erasing deleted data from the database file resumes after SIGKILL.

use crate::support::program::{Place, Program};
use hyperverge_test_servers::remains::Remains;
use rustix::process::Signal;
use sqlx::sqlite::SqliteAutoVacuum;
use std::time::Duration;

/// Guards against hangs. This is generous because a busy machine needs over a minute.
const PATIENCE: Duration = Duration::from_secs(240);

/// Returns the progress of the erasure, or `None` once it has finished. Returns 0 before the first
/// startup creates the table.
async fn position(remains: &mut Remains) -> Option<i64> {
    let sql = "SELECT position FROM upkeep WHERE name = 'overwrite_unused'";
    sqlx::query_scalar(sql).fetch_optional(&mut remains.connection).await.unwrap_or(Some(0))
}

async fn wait_until(remains: &mut Remains, is_there: impl Fn(Option<i64>) -> bool) -> Option<i64> {
    let mut rounds = tokio::time::interval(Duration::from_millis(5));
    let there = async {
        loop {
            let position = position(remains).await;
            if is_there(position) {
                return position;
            }
            rounds.tick().await;
        }
    };
    tokio::time::timeout(PATIENCE, there).await.expect("it gets there in time")
}

#[tokio::test]
async fn a_killed_process_goes_on_where_it_was() {
    let place = Place::new();
    let file = place.path().join("cp.db");
    let mut remains = Remains::plant(file, 512, SqliteAutoVacuum::None, 300).await;
    let rows = remains.rows().await;

    for _ in 0..2 {
        let before = position(&mut remains).await;
        let program = Program::spawn(place.command(&["serve"]));
        let killed = wait_until(&mut remains, |now| now > before || now.is_none()).await;
        program.signal(Signal::KILL);
        program.end();
        assert!(killed.is_some(), "it was done before it could be killed");
    }
    assert_ne!(remains.places().await.len(), 0);

    let program = place.serve(&[]);
    wait_until(&mut remains, |now| now.is_none()).await;
    program.signal(Signal::TERM);
    assert_eq!(program.end().0, Some(0));
    assert_eq!(remains.places().await.len(), 0, "{:?}", remains.places().await);
    assert_eq!(remains.text("PRAGMA integrity_check").await, "ok");
    assert!(remains.rows().await == rows, "rows have changed");
}
