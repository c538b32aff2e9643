//! Database transactions. A transaction is rolled back if it is dropped without calling
//! [`Tx::commit`].

use super::job_spool::{JobSpool, SpoolIndex};
use super::profile::Profile;
use super::{Dialect, Row, StoreError, Value, postgres, sqlite};
use futures_util::future::BoxFuture;
use hyperverge_control_base::clock;
use hyperverge_control_core::time::Timestamp;
use std::time::Instant;

/// An open SQLite or PostgreSQL transaction.
#[derive(Debug)]
pub struct Tx {
    pub(super) kind: TxKind,
    profile: Option<Box<Profile>>,
    /// The pings that are waiting for SQLite's write lock. `None` on PostgreSQL.
    pub(super) job_spool: Option<Box<SpoolIndex>>,
}

#[derive(Debug)]
pub(super) enum TxKind {
    Sqlite(sqlite::Transaction),
    Postgres(postgres::Transaction),
}

impl Tx {
    pub(super) fn new(kind: TxKind) -> Self {
        Self { kind, profile: None, job_spool: None }
    }

    pub(super) fn with_job_spool(mut self, spool: JobSpool) -> Self {
        self.job_spool = Some(Box::new(SpoolIndex::new(spool)));
        self
    }

    pub(super) fn with_profile(mut self, profile: Option<Box<Profile>>) -> Self {
        self.profile = profile;
        self.profile.iter_mut().for_each(|profile| profile.mark_started());
        self
    }

    /// Records a completed statement if profiling is enabled.
    pub(super) fn profile_statement(&mut self, sql: &'static str, rows: u64, started_at: Instant) {
        self.profile.iter_mut().for_each(|profile| profile.record_statement(sql, rows, started_at));
    }

    /// Returns the SQL dialect of the underlying database.
    pub fn dialect(&self) -> Dialect {
        match self.kind {
            TxKind::Sqlite(_) => Dialect::Sqlite,
            TxKind::Postgres(_) => Dialect::Postgres,
        }
    }

    /// Executes a statement and returns the number of rows affected.
    pub fn execute(
        &mut self,
        sql: &'static str,
        params: Vec<Value>,
    ) -> BoxFuture<'_, Result<u64, StoreError>> {
        Box::pin(async move {
            let started_at = clock::monotonic();
            let rows = match &mut self.kind {
                TxKind::Sqlite(tx) => tx.execute(sql, params).await?,
                TxKind::Postgres(tx) => tx.execute(sql, params).await?,
            };
            self.profile_statement(sql, rows, started_at);
            Ok(rows)
        })
    }

    /// Runs a query and returns all rows. No limit is applied, so the query must include its own
    /// `LIMIT`.
    pub async fn fetch_all(
        &mut self,
        sql: &'static str,
        params: Vec<Value>,
    ) -> Result<Vec<Row>, StoreError> {
        let mut rows = Vec::new();
        self.fetch(sql, params, &mut |row| rows.push(row)).await?;
        Ok(rows)
    }

    fn fetch<'a>(
        &'a mut self,
        sql: &'static str,
        params: Vec<Value>,
        on_row: &'a mut (dyn FnMut(Row) + Send),
    ) -> BoxFuture<'a, Result<(), StoreError>> {
        Box::pin(async move {
            let started_at = clock::monotonic();
            let mut row_count = 0;
            let mut count_and_forward = |row: Row| {
                row_count += 1;
                on_row(row);
            };
            match &mut self.kind {
                TxKind::Sqlite(tx) => tx.fetch(sql, params, &mut count_and_forward).await?,
                TxKind::Postgres(tx) => tx.fetch(sql, params, &mut count_and_forward).await?,
            }
            self.profile_statement(sql, row_count, started_at);
            Ok(())
        })
    }

    /// Like [`Self::fetch_all`], but converts each row as it arrives, which saves memory for large
    /// result sets.
    pub async fn fetch_as<T: Send>(
        &mut self,
        sql: &'static str,
        params: Vec<Value>,
        mut parse_row: impl FnMut(&Row) -> Result<T, StoreError> + Send,
    ) -> Result<Vec<T>, StoreError> {
        let mut results = Vec::new();
        self.fetch(sql, params, &mut |row| results.push(parse_row(&row))).await?;
        results.into_iter().collect()
    }

    /// Runs a query that returns at most one row.
    pub async fn fetch_optional(
        &mut self,
        sql: &'static str,
        params: Vec<Value>,
    ) -> Result<Option<Row>, StoreError> {
        Ok(self.fetch_all(sql, params).await?.into_iter().next())
    }

    /// Like [`Self::fetch_optional`], but converts the row.
    pub async fn fetch_optional_as<T>(
        &mut self,
        sql: &'static str,
        params: Vec<Value>,
        parse_row: impl FnOnce(&Row) -> Result<T, StoreError> + Send,
    ) -> Result<Option<T>, StoreError> {
        self.fetch_optional(sql, params).await?.as_ref().map(parse_row).transpose()
    }

    /// Returns the current database time. Unlike SQL's `now()`, it advances during a transaction.
    pub async fn now(&mut self) -> Result<Timestamp, StoreError> {
        if self.dialect() == Dialect::Sqlite {
            // SQLite runs in this process and uses the same clock.
            return Ok(clock::wall());
        }
        let rows = self.fetch_all(postgres::NOW, Vec::new()).await?;
        rows.first().ok_or(StoreError::Database(sqlx::Error::RowNotFound))?.get("now")
    }

    /// Chooses between a plain and a row-locking query.
    ///
    /// Returns `locking_sql` on PostgreSQL. Returns `plain_sql` on SQLite, where the single writer
    /// already has exclusive access.
    pub fn for_update<'a>(&self, plain_sql: &'a str, locking_sql: &'a str) -> &'a str {
        match self.dialect() {
            Dialect::Sqlite => plain_sql,
            Dialect::Postgres => locking_sql,
        }
    }

    /// Commits the transaction.
    ///
    /// On error, nothing was committed, unless the connection broke during the commit. In that case
    /// the caller must check the outcome.
    pub fn commit(self) -> BoxFuture<'static, Result<(), StoreError>> {
        Box::pin(async move {
            let Self { kind, profile, .. } = self;
            let started_at = clock::monotonic();
            match kind {
                TxKind::Sqlite(tx) => tx.commit().await?,
                TxKind::Postgres(tx) => tx.commit().await?,
            }
            if let Some(mut profile) = profile {
                profile.record_statement("COMMIT", 0, started_at);
            }
            Ok(())
        })
    }
}
