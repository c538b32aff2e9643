//! The pooled connection of a transaction, and whether it can be used again.
//!
//! After some errors, nobody knows what a connection would do next. SQLite rolls back by itself
//! when the disk is full, a cancelled request leaves an answer unread, or a server disappears. So a
//! connection counts as broken while a statement runs, and afterwards unless the result clears it.
//! A broken connection is closed. Every other one is rolled back and returned to its pool.

use crate::limits::ROLLBACK;
use sqlx::pool::PoolConnection;
use sqlx::{Database, Executor};

/// A connection inside a transaction.
#[derive(Debug)]
pub(super) struct Held<DB: Database>
where
    for<'c> &'c mut DB::Connection: Executor<'c, Database = DB>,
{
    connection: Option<PoolConnection<DB>>,
    is_broken: bool,
}

impl<DB: Database> Held<DB>
where
    for<'c> &'c mut DB::Connection: Executor<'c, Database = DB>,
{
    /// Begins a transaction with `statement`.
    pub(super) async fn begin(
        connection: PoolConnection<DB>,
        statement: &'static str,
    ) -> Result<Self, sqlx::Error> {
        let mut held = Self { connection: Some(connection), is_broken: false };
        sqlx::raw_sql(statement).execute(held.connection()).await?;
        held.is_broken = false;
        Ok(held)
    }

    /// The connection for one statement. Pass the result to [`Self::settle`].
    pub(super) fn connection(&mut self) -> &mut DB::Connection {
        self.is_broken = true;
        self.connection.as_mut().expect("only the end of the transaction takes it")
    }

    /// Records the result of a statement. `is_usable` says whether the connection can continue
    /// after an error.
    pub(super) fn settle<T>(
        &mut self,
        outcome: Result<T, sqlx::Error>,
        is_usable: impl FnOnce(&sqlx::Error) -> bool,
    ) -> Result<T, sqlx::Error> {
        self.is_broken = outcome.as_ref().is_err_and(|error| !is_usable(error));
        outcome
    }

    /// Whether the connection will be closed instead of reused.
    pub(super) fn is_broken(&self) -> bool {
        self.is_broken
    }

    /// Commits the transaction.
    pub(super) async fn commit(mut self) -> Result<(), sqlx::Error> {
        sqlx::raw_sql("COMMIT").execute(self.connection()).await?;
        self.is_broken = false;
        // Return the connection to the pool without a rollback.
        drop(self.connection.take());
        Ok(())
    }
}

impl<DB: Database> Drop for Held<DB>
where
    for<'c> &'c mut DB::Connection: Executor<'c, Database = DB>,
{
    fn drop(&mut self) {
        let Some(mut connection) = self.connection.take() else { return };
        if self.is_broken {
            return connection.close_on_drop();
        }
        tokio::spawn(async move {
            let undone = sqlx::raw_sql("ROLLBACK").execute(&mut *connection);
            if !matches!(tokio::time::timeout(ROLLBACK, undone).await, Ok(Ok(_))) {
                connection.close_on_drop();
            }
        });
    }
}
