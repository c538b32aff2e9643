//! The PostgreSQL database that receives a copy.
//!
//! An `unfinished_copy` table exists until the copy has been verified, which prevents control
//! planes from starting.

use super::schema::{self, quoted};
use super::{Checksum, Source, TableSchema, rows};
use crate::limits::COPY_MESSAGE_BYTES;
use crate::postgres::migrations;
use crate::{StoreError, writable_postgres};
use futures_util::TryStreamExt;
use hyperverge_control_base::settings::postgres_urls;
use sqlx::postgres::PgConnectOptions;
use sqlx::{AssertSqlSafe, ConnectOptions, Connection, PgConnection};

#[derive(Debug)]
pub struct Target {
    options: PgConnectOptions,
    server: PgConnection,
}

impl Target {
    /// Connects to the database without modifying it.
    pub async fn connect(urls: &str) -> Result<Self, StoreError> {
        let servers = postgres_urls::servers(urls).map_err(StoreError::Open)?;
        let options = writable_postgres(&servers).await;
        let options = options.map_err(|why| StoreError::NoServer(why.to_string()))?;
        let mut server = options.connect().await?;
        sqlx::raw_sql("SET statement_timeout = 0").execute(&mut server).await?;
        Ok(Self { options, server })
    }

    /// Returns `true` if the database already contains a usable installation.
    pub async fn is_installed(&mut self) -> sqlx::Result<bool> {
        const TABLES: &str = "SELECT to_regclass('organisations') IS NOT NULL
            AND to_regclass('unfinished_copy') IS NULL";
        const ROWS: &str = "SELECT EXISTS (SELECT 1 FROM organisations)";
        Ok(sqlx::query_scalar(TABLES).fetch_one(&mut self.server).await?
            && sqlx::query_scalar(ROWS).fetch_one(&mut self.server).await?)
    }

    /// Returns the database's encoding and whether the current user may create tables.
    pub async fn properties(&mut self) -> sqlx::Result<(String, bool)> {
        const SQL: &str = "SELECT current_setting('server_encoding'),
            COALESCE(has_schema_privilege(current_schema(), 'CREATE'), FALSE)";
        sqlx::query_as(SQL).fetch_one(&mut self.server).await
    }

    /// Runs the migrations and marks the database as an unfinished copy.
    pub async fn begin(&mut self) -> Result<(), StoreError> {
        const SQL: &str = "CREATE TABLE IF NOT EXISTS unfinished_copy ()";
        migrations::run(&self.options).await?;
        sqlx::raw_sql(SQL).execute(&mut self.server).await?;
        Ok(())
    }

    /// Returns the schemas of the named tables that exist, in dependency order.
    pub async fn tables(&mut self, names: &[String]) -> sqlx::Result<Vec<TableSchema>> {
        schema::tables(&mut self.server, names).await
    }

    pub async fn checksum(&mut self, table: &TableSchema) -> sqlx::Result<Checksum> {
        let mut checksum = Checksum::default();
        let mut stored = sqlx::query(table.select()).fetch(&mut self.server);
        while let Some(row) = stored.try_next().await? {
            checksum.add(&rows::of_postgres(&row)?);
        }
        Ok(checksum)
    }

    /// Replaces a table's rows in one transaction, and truncates any tables that reference it.
    ///
    /// Calls `on_progress` with the number of rows copied so far. Returns the checksum of the
    /// source rows.
    pub async fn copy(
        &mut self,
        source: &mut Source,
        table: &TableSchema,
        mut progress: impl FnMut(u64),
    ) -> sqlx::Result<Checksum> {
        let (name, columns) = (quoted(&table.name), table.column_list(""));
        let mut tx = self.server.begin().await?;
        sqlx::raw_sql(AssertSqlSafe(format!("TRUNCATE {name} CASCADE"))).execute(&mut *tx).await?;

        let statement = format!("COPY {name} ({columns}) FROM STDIN (FORMAT binary)");
        let mut copy = tx.copy_in_raw(&statement).await?;
        let (mut message, mut checksum) = (rows::HEADER.to_vec(), Checksum::default());
        let mut read = source.rows(table);
        while let Some(row) = read.try_next().await? {
            checksum.add(&row);
            message.extend(row);
            if message.len() >= COPY_MESSAGE_BYTES {
                copy.send(std::mem::take(&mut message)).await?;
                progress(checksum.rows);
            }
        }

        message.extend(rows::TRAILER);
        copy.send(message).await?;
        copy.finish().await?;
        tx.commit().await?;
        Ok(checksum)
    }

    /// Advances the table's sequences past the copied values, and updates planner statistics.
    pub async fn prepare(&mut self, table: &TableSchema) -> sqlx::Result<()> {
        let name = quoted(&table.name);
        for (column, ..) in table.columns.iter().filter(|(.., is_numbered)| *is_numbered) {
            let sql = AssertSqlSafe(format!(
                "SELECT setval(pg_get_serial_sequence($1, $2), MAX({})) FROM {name}",
                quoted(column)
            ));
            sqlx::query(sql).bind(&name).bind(column).execute(&mut self.server).await?;
        }
        let analyse = AssertSqlSafe(format!("ANALYZE {name}"));
        sqlx::raw_sql(analyse).execute(&mut self.server).await.map(drop)
    }

    /// Marks the copy as complete, so that control planes can use the database.
    pub async fn finish(mut self) -> sqlx::Result<()> {
        sqlx::raw_sql("DROP TABLE unfinished_copy").execute(&mut self.server).await?;
        self.server.close().await
    }
}
