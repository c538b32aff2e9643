//! Detects other processes that have a SQLite database open.
//!
//! Every open connection holds a file lock, whose owner the kernel can report. Closing any
//! descriptor releases all of this process's locks on the file, so only run this check before
//! opening the database.

use crate::StoreError;
use crate::migrator::outdated_sqlite_version;
use crate::older::{MINIMUM_SCHEMA_VERSION, UpgradeWaiter};
use rustix::process::{Flock, FlockType, fcntl_getlk};
use sqlx::sqlite::SqliteConnectOptions;
use std::fs::File;
use std::io;
use std::path::Path;

/// Describes another process that holds a lock on `file`, if any. `file` must be open for writing.
pub fn find_lock_holder(file: &File) -> io::Result<Option<String>> {
    let lock = fcntl_getlk(file, &Flock::from(FlockType::WriteLock))?;
    let lock = lock.filter(|lock| lock.typ != FlockType::Unlocked);
    // The PID is unavailable if the process is in another container.
    Ok(lock.map(|lock| lock.pid.map_or("another process".into(), |pid| format!("process {pid}"))))
}

/// Waits until no control plane before the minimum version has the file open.
pub(super) async fn wait_for_older_processes(
    options: &SqliteConnectOptions,
) -> Result<(), StoreError> {
    let path = options.get_filename();
    let open_error = |error: io::Error| StoreError::Open(error.into());
    let mut waiter = UpgradeWaiter::new();
    while predates_minimum_version(path).await? {
        let file = File::options().read(true).write(true).open(path).map_err(open_error)?;
        let Some(holder) = find_lock_holder(&file).map_err(open_error)? else { return Ok(()) };
        drop(file);
        waiter.wait_for(format!("{holder} is using {}", path.display())).await?;
    }
    Ok(())
}

/// Returns `true` if the database has a schema from before the minimum version.
async fn predates_minimum_version(file: &Path) -> Result<bool, StoreError> {
    let version = outdated_sqlite_version(file).await.map_err(StoreError::Open)?;
    Ok(version.is_some_and(|version| version < MINIMUM_SCHEMA_VERSION))
}
