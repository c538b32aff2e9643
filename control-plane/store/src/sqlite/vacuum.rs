//! Erases the remains of deleted rows, by rebuilding the database file with `VACUUM` and then
//! truncating the write-ahead log (WAL).
//!
//! An upgrade that removes plain-text secrets requests a vacuum by adding a row to `upkeep`. `VACUUM`
//! is an ordinary transaction and the row is deleted last, so an interrupted vacuum loses no data
//! and runs again.

use super::{BUSY_TIMEOUT, Database};
use crate::limits::{VACUUM_DISK_RESERVE_BYTES, WAL_TRUNCATE_TIMEOUT};
use crate::size::free_disk_space;
use crate::{Dialect, StoreError, Tx, params};
use sqlx::{AssertSqlSafe, ConnectOptions, Connection, SqliteConnection};
use std::path::Path;
use std::time::Duration;

const TASK_NAME: &str = "overwrite_unused";

// The stored values of `upkeep.position`.
const REQUESTED: i64 = 0;
/// Distinct from `REQUESTED`, so that a request made during a vacuum isn't lost.
const STARTED: i64 = 1;
/// Only the WAL remains to be truncated.
const REBUILT: i64 = 4 << 32;

/// The reason why a vacuum didn't finish. No data is lost, and any request stays pending.
#[derive(Debug, thiserror::Error)]
pub enum VacuumError {
    #[error("rebuilding {} MiB of data would block writes for too long", to_mib(*.data_bytes))]
    TooLarge { data_bytes: i64 },
    #[error(
        "rebuilding the database needs {} MiB of free space on its disk, which has {} MiB",
        to_mib(*.needed_bytes),
        to_mib(*.free_bytes)
    )]
    DiskSpace { needed_bytes: i64, free_bytes: i64 },
    #[error("another connection, such as a backup, is using the write-ahead log")]
    WalInUse,
    #[error(transparent)]
    Store(#[from] StoreError),
}

impl From<sqlx::Error> for VacuumError {
    fn from(error: sqlx::Error) -> Self {
        Self::Store(error.into())
    }
}

fn to_mib(bytes: i64) -> String {
    format!("{:.1}", bytes as f64 / (1024.0 * 1024.0))
}

/// Requests a vacuum. Does nothing on PostgreSQL.
pub(crate) async fn request_vacuum(tx: &mut Tx) -> Result<(), StoreError> {
    const SQL: &str = "INSERT INTO upkeep (name, position) VALUES ($1, $2)
        ON CONFLICT (name) DO UPDATE SET position = $2";
    if tx.dialect() == Dialect::Sqlite {
        tx.execute(SQL, params![TASK_NAME, REQUESTED]).await?;
    }
    Ok(())
}

/// Withdraws the request that the migrations make, because a new file has nothing to erase.
pub(super) async fn skip_for_new_file(connection: &mut SqliteConnection) -> sqlx::Result<()> {
    delete_request(connection, REQUESTED).await
}

impl Database {
    /// Returns the progress of the requested vacuum, or `None` if there is no request.
    pub(crate) async fn vacuum_position(&self) -> Result<Option<i64>, StoreError> {
        let query = sqlx::query_scalar("SELECT position FROM upkeep WHERE name = $1");
        Ok(query.bind(TASK_NAME).fetch_optional(&self.readers).await?)
    }

    pub(crate) async fn vacuum(&self, max_data_bytes: i64) -> Result<(), VacuumError> {
        let position = self.vacuum_position().await?.unwrap_or(REQUESTED);

        // Use a separate connection, so that neither its settings nor a failure affect the writer.
        let options = (*self.writer.connect_options()).clone().disable_statement_logging();
        let file = options.get_filename().canonicalize().map_err(sqlx::Error::Io)?;
        let _guard = self.acquire_write_lock().await?;
        let mut connection = options.connect().await?;

        let outcome = resume(&mut connection, &file, position, max_data_bytes).await;
        if matches!(outcome, Err(VacuumError::Store(_))) {
            // Release the disk space that the unfinished copy occupies.
            truncate_wal(&mut connection).await.ok();
        }
        connection.close().await?;
        outcome
    }
}

/// Runs the steps that remain at `position`.
async fn resume(
    connection: &mut SqliteConnection,
    file: &Path,
    position: i64,
    max_data_bytes: i64,
) -> Result<(), VacuumError> {
    const SELECT_DATA_BYTES: &str = "SELECT (page_count - freelist_count) * page_size
        FROM pragma_page_count, pragma_freelist_count, pragma_page_size";

    if position != REBUILT {
        // An interrupted vacuum leaves a large WAL, which would count against the free space.
        truncate_wal(connection).await?;
        let data_bytes = sqlx::query_scalar(SELECT_DATA_BYTES).fetch_one(&mut *connection).await?;
        check_limits(data_bytes, max_data_bytes, free_disk_space(file))?;

        advance(connection, position, STARTED).await?;
        rebuild(connection, file).await?;
        advance(connection, STARTED, REBUILT).await?;
    }

    if !truncate_wal(connection).await? {
        return Err(VacuumError::WalInUse);
    }
    delete_request(connection, REBUILT).await?;
    Ok(())
}

/// Checks the limits on time and disk space. `free_bytes` is `None` if it is unknown.
fn check_limits(
    data_bytes: i64,
    max_data_bytes: i64,
    free_bytes: Option<i64>,
) -> Result<(), VacuumError> {
    if data_bytes > max_data_bytes {
        return Err(VacuumError::TooLarge { data_bytes });
    }

    // SQLite copies the data to a temporary file and then to the WAL, which adds page headers.
    let needed_bytes = 2 * data_bytes + data_bytes / 50 + VACUUM_DISK_RESERVE_BYTES;
    match free_bytes {
        Some(free_bytes) if free_bytes < needed_bytes => {
            Err(VacuumError::DiskSpace { needed_bytes, free_bytes })
        }
        _ => Ok(()),
    }
}

/// Runs `VACUUM` with its temporary copy next to the database. The copy may not fit in memory, and a
/// container may have no other writable directory.
async fn rebuild(connection: &mut SqliteConnection, file: &Path) -> sqlx::Result<()> {
    let directory = file.parent().unwrap_or(file).to_string_lossy().replace('\'', "''");
    let sql =
        format!("PRAGMA temp_store = FILE; PRAGMA temp_store_directory = '{directory}'; VACUUM");
    sqlx::query(AssertSqlSafe(sql)).execute(connection).await.map(drop)
}

/// Moves the WAL's pages to the database file and empties the WAL. Returns `false` if another
/// connection is still using it.
async fn truncate_wal(connection: &mut SqliteConnection) -> sqlx::Result<bool> {
    set_busy_timeout(connection, WAL_TRUNCATE_TIMEOUT).await?;
    let truncate = sqlx::query_scalar("PRAGMA wal_checkpoint(TRUNCATE)");
    let is_busy: i64 = truncate.fetch_one(&mut *connection).await?;
    set_busy_timeout(connection, BUSY_TIMEOUT).await?;
    Ok(is_busy == 0)
}

async fn set_busy_timeout(
    connection: &mut SqliteConnection,
    timeout: Duration,
) -> sqlx::Result<()> {
    let sql = format!("PRAGMA busy_timeout = {}", timeout.as_millis());
    sqlx::query(AssertSqlSafe(sql)).persistent(false).execute(connection).await.map(drop)
}

async fn advance(connection: &mut SqliteConnection, from: i64, to: i64) -> sqlx::Result<()> {
    let query = sqlx::query("UPDATE upkeep SET position = $3 WHERE name = $1 AND position = $2");
    query.bind(TASK_NAME).bind(from).bind(to).execute(connection).await.map(drop)
}

async fn delete_request(connection: &mut SqliteConnection, position: i64) -> sqlx::Result<()> {
    let query = sqlx::query("DELETE FROM upkeep WHERE name = $1 AND position = $2");
    query.bind(TASK_NAME).bind(position).execute(connection).await.map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: i64 = 1024 * 1024;

    #[test]
    fn vacuum_needs_space_for_two_copies_and_a_reserve() {
        let check = |free_bytes| check_limits(100 * MIB, i64::MAX, free_bytes);
        assert_eq!(
            check(Some(200 * MIB)).unwrap_err().to_string(),
            "rebuilding the database needs 210.0 MiB of free space on its disk, which has 200.0 MiB"
        );
        assert!(check(Some(210 * MIB)).is_ok());
        assert!(check(None).is_ok());
    }
}
