//! Read-only access to the SQLite database being copied.

use super::schema::quote_identifier;
use super::{Checksum, TableSchema, rows};
use crate::migrator;
use futures_util::{Stream, StreamExt, TryStreamExt};
use sqlx::sqlite::SqliteConnectOptions;
use sqlx::{AssertSqlSafe, ConnectOptions, SqliteConnection};
use std::path::Path;

#[derive(Debug)]
pub struct Source(SqliteConnection);

impl Source {
    pub async fn open(file: &Path) -> sqlx::Result<Self> {
        SqliteConnectOptions::new().filename(file).read_only(true).connect().await.map(Self)
    }

    /// Returns `true` if the database's applied migrations exactly match this binary's.
    pub async fn has_current_schema(&mut self) -> sqlx::Result<bool> {
        const SQL: &str = "SELECT version FROM _sqlx_migrations ORDER BY version";
        let applied_versions: Vec<i64> = sqlx::query_scalar(SQL).fetch_all(&mut self.0).await?;
        Ok(migrator::sqlite().iter().map(|migration| migration.version).eq(applied_versions))
    }

    /// Returns a counter that changes whenever another process writes to the database.
    pub async fn data_version(&mut self) -> sqlx::Result<i64> {
        sqlx::query_scalar("PRAGMA data_version").fetch_one(&mut self.0).await
    }

    pub async fn table_names(&mut self) -> sqlx::Result<Vec<String>> {
        const SQL: &str = "SELECT name FROM sqlite_schema
            WHERE type = 'table' AND name NOT GLOB 'sqlite_*' AND name <> '_sqlx_migrations'";
        sqlx::query_scalar(SQL).fetch_all(&mut self.0).await
    }

    pub async fn count(&mut self, table: &TableSchema) -> sqlx::Result<u64> {
        let sql = AssertSqlSafe(format!("SELECT COUNT(*) FROM {}", quote_identifier(&table.name)));
        sqlx::query_scalar(sql).fetch_one(&mut self.0).await
    }

    pub async fn checksum(&mut self, table: &TableSchema) -> sqlx::Result<Checksum> {
        let mut rows = self.encoded_rows(table);
        let mut checksum = Checksum::default();
        while let Some(row) = rows.try_next().await? {
            checksum.add(&row);
        }
        Ok(checksum)
    }

    pub(super) fn encoded_rows(
        &mut self,
        table: &TableSchema,
    ) -> impl Stream<Item = sqlx::Result<Vec<u8>>> + Unpin {
        sqlx::query(table.select_all_sql())
            .fetch(&mut self.0)
            .map(|row| rows::encode_sqlite_row(table, &row?))
    }
}
