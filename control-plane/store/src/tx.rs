//! A transaction. If it is dropped without [`Tx::commit`], it is rolled back.

use super::{Dialect, Row, StoreError, Value, postgres, sqlite};
use futures_util::future::BoxFuture;

/// An open transaction on either database.
#[derive(Debug)]
pub struct Tx(pub(super) TxKind);

#[derive(Debug)]
pub(super) enum TxKind {
    Sqlite(sqlite::Transaction),
    Postgres(postgres::Transaction),
}

impl Tx {
    /// Which database this uses.
    pub fn dialect(&self) -> Dialect {
        match self.0 {
            TxKind::Sqlite(_) => Dialect::Sqlite,
            TxKind::Postgres(_) => Dialect::Postgres,
        }
    }

    /// Runs a statement. Returns how many rows it changed.
    pub fn execute(
        &mut self,
        sql: &'static str,
        params: Vec<Value>,
    ) -> BoxFuture<'_, Result<u64, StoreError>> {
        Box::pin(async move {
            match &mut self.0 {
                TxKind::Sqlite(tx) => tx.execute(sql, params).await,
                TxKind::Postgres(tx) => tx.execute(sql, params).await,
            }
        })
    }

    /// Runs a query and returns every row. The statement must have its own LIMIT.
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
        add: &'a mut (dyn FnMut(Row) + Send),
    ) -> BoxFuture<'a, Result<(), StoreError>> {
        Box::pin(async move {
            match &mut self.0 {
                TxKind::Sqlite(tx) => tx.fetch(sql, params, add).await,
                TxKind::Postgres(tx) => tx.fetch(sql, params, add).await,
            }
        })
    }

    /// Like [`Self::fetch_all`], for thousands of rows. It keeps only what `read` makes of each.
    pub async fn fetch_as<T: Send>(
        &mut self,
        sql: &'static str,
        params: Vec<Value>,
        mut read: impl FnMut(&Row) -> Result<T, StoreError> + Send,
    ) -> Result<Vec<T>, StoreError> {
        let mut found = Vec::new();
        self.fetch(sql, params, &mut |row| found.push(read(&row))).await?;
        found.into_iter().collect()
    }

    /// Runs a query that has one row or none.
    pub async fn fetch_optional(
        &mut self,
        sql: &'static str,
        params: Vec<Value>,
    ) -> Result<Option<Row>, StoreError> {
        Ok(self.fetch_all(sql, params).await?.into_iter().next())
    }

    /// The database's time, ms since the Unix epoch. It advances during a transaction.
    pub async fn now(&mut self) -> Result<i64, StoreError> {
        if self.dialect() == Dialect::Sqlite {
            // SQLite runs in this process and uses the same clock.
            return Ok(hyperverge_control_base::clock::wall_ms());
        }
        let rows = self.fetch_all(postgres::NOW, Vec::new()).await?;
        rows.first().ok_or(StoreError::Database(sqlx::Error::RowNotFound))?.get("now")
    }

    /// Returns `locking`, whose SELECT locks its rows until the commit. SQLite gets `plain`,
    /// because it has one writer, which has locked everything.
    pub fn for_update<'a>(&self, plain: &'a str, locking: &'a str) -> &'a str {
        match self.dialect() {
            Dialect::Sqlite => plain,
            Dialect::Postgres => locking,
        }
    }

    /// Commits the transaction. After an error nothing has changed, unless the connection broke
    /// during the commit. Then the caller must check.
    pub fn commit(self) -> BoxFuture<'static, Result<(), StoreError>> {
        Box::pin(async move {
            match self.0 {
                TxKind::Sqlite(tx) => tx.commit().await,
                TxKind::Postgres(tx) => tx.commit().await,
            }
        })
    }
}
