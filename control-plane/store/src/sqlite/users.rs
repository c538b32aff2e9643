//! Detects other processes that have a SQLite database open.
//!
//! Every open connection holds a file lock, whose owner the kernel can report. Closing any
//! descriptor releases all of this process's locks on the file, so only run this check before
//! opening the database.

use crate::StoreError;
use crate::older::{SEALED, Wait};
use rustix::process::{Flock, FlockType, fcntl_getlk};
use sqlx::sqlite::{SqliteConnectOptions, SqliteConnection};
use sqlx::{ConnectOptions, Connection};
use std::fs::File;
use std::io;

/// Describes another process that holds a lock on `file`, if any. `file` must be open for writing.
pub fn user(file: &File) -> io::Result<Option<String>> {
    let lock = fcntl_getlk(file, &Flock::from(FlockType::WriteLock))?;
    let lock = lock.filter(|lock| lock.typ != FlockType::Unlocked);
    // The PID is unavailable if the process is in another container.
    Ok(lock.map(|lock| lock.pid.map_or("another process".into(), |pid| format!("process {pid}"))))
}

/// Waits until no control plane of an older version has the file open.
pub(super) async fn wait_for_older(options: &SqliteConnectOptions) -> Result<(), StoreError> {
    let path = options.get_filename();
    let failed = |error: io::Error| StoreError::Open(error.into());
    let mut wait = Wait::begin();
    while path.exists() && is_older(options).await? {
        let file = File::options().read(true).write(true).open(path).map_err(failed)?;
        let Some(who) = user(&file).map_err(failed)? else { return Ok(()) };
        drop(file);
        wait.on(format!("{who} uses {}", path.display())).await?;
    }
    Ok(())
}

/// Returns `true` if the database has a schema from before secrets were encrypted.
async fn is_older(options: &SqliteConnectOptions) -> Result<bool, StoreError> {
    const TABLES: &str = "SELECT COUNT(*) FROM sqlite_schema WHERE name = '_sqlx_migrations'";
    const VERSION: &str = "SELECT COALESCE(MAX(version), 0) FROM _sqlx_migrations";

    let options = options.clone().create_if_missing(false);
    let mut connection: SqliteConnection = options.connect().await.map_err(StoreError::Open)?;
    let tables: i64 = sqlx::query_scalar(TABLES).fetch_one(&mut connection).await?;
    let version: i64 = match tables {
        0 => 0,
        _ => sqlx::query_scalar(VERSION).fetch_one(&mut connection).await?,
    };
    connection.close().await?;
    Ok((1..SEALED).contains(&version))
}
