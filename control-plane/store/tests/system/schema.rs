//! Checks that the SQLite and PostgreSQL migrations produce the same schema.

use crate::support::schema::columns;
use hyperverge_test_servers::back_ends::{on_postgres, sqlite_store};

#[tokio::test]
async fn the_two_schemas_have_the_same_columns() {
    let dir = tempfile::tempdir().unwrap();
    let sqlite = columns(&sqlite_store(dir.path()).await).await;
    let postgres = on_postgres(async |store| columns(&store).await).await;

    assert!(sqlite.iter().any(|(table, _)| table == "results"));
    assert_eq!(sqlite, postgres);
}
