//! Checks that the SQLite and PostgreSQL migrations produce the same schema.

use crate::support::schema::list_columns;
use hyperverge_test_servers::back_ends::{on_postgres, sqlite_store};

#[tokio::test]
async fn sqlite_and_postgres_schemas_have_same_columns() {
    let dir = tempfile::tempdir().unwrap();
    let sqlite = list_columns(&sqlite_store(dir.path()).await).await;
    let postgres = on_postgres(async |store| list_columns(&store).await).await;

    assert!(sqlite.iter().any(|(table, _)| table == "results"));
    assert_eq!(sqlite, postgres);
}
