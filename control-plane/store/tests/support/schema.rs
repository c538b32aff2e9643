//! Reads the schema of a database.

use hyperverge_control_store::{Dialect, Store, params};

const SQLITE_COLUMNS: &str = "SELECT m.name AS table_name, p.name AS column_name
    FROM sqlite_master m JOIN pragma_table_info(m.name) p
    WHERE m.type = 'table' AND m.name NOT LIKE 'sqlite_%' AND m.name NOT LIKE '_sqlx%' ORDER BY 1, 2";

const POSTGRES_COLUMNS: &str = "SELECT CAST(table_name AS TEXT) AS table_name, CAST(column_name AS TEXT) AS column_name
    FROM information_schema.columns WHERE table_schema = 'public' AND table_name NOT LIKE '\\_sqlx%' ORDER BY 1, 2";

pub(crate) async fn list_columns(store: &Store) -> Vec<(String, String)> {
    let sql = match store.dialect() {
        Dialect::Sqlite => SQLITE_COLUMNS,
        Dialect::Postgres => POSTGRES_COLUMNS,
    };
    let rows = store.read().await.unwrap().fetch_all(sql, params![]).await.unwrap();
    let mut columns: Vec<_> = rows
        .iter()
        .map(|row| (row.get("table_name").unwrap(), row.get("column_name").unwrap()))
        .collect();
    columns.sort();
    columns
}
