//! The PostgreSQL database that receives a copy.
//!
//! An `unfinished_copy` table exists until the copy has been verified, which prevents control
//! planes from starting.

use super::schema::{self, quote_identifier};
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
    conn: PgConnection,
}

impl Target {
    /// Connects to the database without modifying it.
    pub async fn connect(urls: &str) -> Result<Self, StoreError> {
        let servers = postgres_urls::parse_servers(urls).map_err(StoreError::Open)?;
        let options = writable_postgres(&servers).await;
        let options =
            options.map_err(|message| StoreError::NoWritableServer(message.to_string()))?;
        let mut conn = options.connect().await?;
        sqlx::raw_sql("SET statement_timeout = 0").execute(&mut conn).await?;
        Ok(Self { options, conn })
    }

    /// Returns `true` if the database already contains a usable installation.
    pub async fn is_installed(&mut self) -> sqlx::Result<bool> {
        const HAS_COMPLETE_SCHEMA: &str = "SELECT to_regclass('organisations') IS NOT NULL
            AND to_regclass('unfinished_copy') IS NULL";
        const HAS_ORGANISATIONS: &str = "SELECT EXISTS (SELECT 1 FROM organisations)";
        Ok(sqlx::query_scalar(HAS_COMPLETE_SCHEMA).fetch_one(&mut self.conn).await?
            && sqlx::query_scalar(HAS_ORGANISATIONS).fetch_one(&mut self.conn).await?)
    }

    /// Returns the database's encoding and whether the current user may create tables.
    pub async fn encoding_and_create_privilege(&mut self) -> sqlx::Result<(String, bool)> {
        const SQL: &str = "SELECT current_setting('server_encoding'),
            COALESCE(has_schema_privilege(current_schema(), 'CREATE'), FALSE)";
        sqlx::query_as(SQL).fetch_one(&mut self.conn).await
    }

    /// Runs the migrations and marks the database as an unfinished copy.
    pub async fn start_copy(&mut self) -> Result<(), StoreError> {
        const SQL: &str = "CREATE TABLE IF NOT EXISTS unfinished_copy ()";
        migrations::run(&self.options).await?;
        sqlx::raw_sql(SQL).execute(&mut self.conn).await?;
        Ok(())
    }

    /// Returns the schemas of the named tables that exist, in dependency order.
    pub async fn tables(&mut self, names: &[String]) -> sqlx::Result<Vec<TableSchema>> {
        schema::load_tables(&mut self.conn, names).await
    }

    pub async fn checksum(&mut self, table: &TableSchema) -> sqlx::Result<Checksum> {
        let mut checksum = Checksum::default();
        let mut stored_rows = sqlx::query(table.select_all_sql()).fetch(&mut self.conn);
        while let Some(row) = stored_rows.try_next().await? {
            checksum.add(&rows::encode_postgres_row(&row)?);
        }
        Ok(checksum)
    }

    /// Replaces a table's rows in one transaction, and truncates any tables that reference it.
    ///
    /// Calls `on_progress` with the number of rows copied so far. Returns the checksum of the
    /// source rows.
    pub async fn copy_table(
        &mut self,
        source: &mut Source,
        table: &TableSchema,
        mut on_progress: impl FnMut(u64),
    ) -> sqlx::Result<Checksum> {
        let name = quote_identifier(&table.name);
        let columns = table.column_list("");
        let mut tx = self.conn.begin().await?;
        sqlx::raw_sql(AssertSqlSafe(format!("TRUNCATE {name} CASCADE"))).execute(&mut *tx).await?;

        let statement = format!("COPY {name} ({columns}) FROM STDIN (FORMAT binary)");
        let mut copy = tx.copy_in_raw(&statement).await?;
        let mut buffer = rows::HEADER.to_vec();
        let mut checksum = Checksum::default();
        let mut source_rows = source.encoded_rows(table);
        while let Some(row) = source_rows.try_next().await? {
            checksum.add(&row);
            buffer.extend(row);
            if buffer.len() >= COPY_MESSAGE_BYTES {
                copy.send(std::mem::take(&mut buffer)).await?;
                on_progress(checksum.row_count);
            }
        }

        buffer.extend(rows::TRAILER);
        copy.send(buffer).await?;
        copy.finish().await?;
        tx.commit().await?;
        Ok(checksum)
    }

    /// Advances the table's sequences past the copied values, and updates planner statistics.
    pub async fn finalise_table(&mut self, table: &TableSchema) -> sqlx::Result<()> {
        let name = quote_identifier(&table.name);
        for (column, ..) in table.columns.iter().filter(|(.., has_sequence)| *has_sequence) {
            let sql = AssertSqlSafe(format!(
                "SELECT setval(pg_get_serial_sequence($1, $2), MAX({})) FROM {name}",
                quote_identifier(column)
            ));
            sqlx::query(sql).bind(&name).bind(column).execute(&mut self.conn).await?;
        }
        let analyse_sql = AssertSqlSafe(format!("ANALYZE {name}"));
        sqlx::raw_sql(analyse_sql).execute(&mut self.conn).await.map(drop)
    }

    /// Marks the copy as complete, so that control planes can use the database.
    pub async fn finish(mut self) -> sqlx::Result<()> {
        sqlx::raw_sql("DROP TABLE unfinished_copy").execute(&mut self.conn).await?;
        self.conn.close().await
    }
}
