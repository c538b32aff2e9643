//! The temporary file of a running backup, and the lock that keeps other backups out of it.

use super::{BackupError, files, io_error};
use std::fs::{self, File, OpenOptions, TryLockError};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

pub(super) const LOCK_SUFFIX: &str = ".write-lock";

/// A backup file that is still being written. Dropping it deletes the file, which is only left
/// behind if the process is killed.
pub(super) struct PendingBackup {
    pub(super) temp_path: PathBuf,
    final_path: PathBuf,
    handle: File,
    finished: bool,
    _lock: WriteLock,
}

impl PendingBackup {
    pub(super) fn create(final_path: &Path) -> Result<Self, BackupError> {
        let temp_path = files::with_suffix(final_path, ".incomplete");
        let handle = open_private(&temp_path)?;
        let lock = WriteLock::acquire(final_path)?;
        if !is_still_at(&handle, &temp_path) {
            return Err(BackupError::ConcurrentBackup(final_path.to_owned()));
        }

        let final_path = final_path.to_owned();
        let pending_backup = Self { temp_path, final_path, handle, finished: false, _lock: lock };
        // Discard any data left by an interrupted backup.
        fs::remove_file(files::with_suffix(&pending_backup.temp_path, "-journal")).ok();
        pending_backup.handle.set_len(0).map_err(io_error(&pending_backup.temp_path))?;
        Ok(pending_backup)
    }

    /// Syncs the file and gives it its final name.
    pub(super) fn finish(mut self, overwrite: bool) -> Result<u64, BackupError> {
        self.handle.sync_all().map_err(io_error(&self.temp_path))?;
        let bytes = self.handle.metadata().map_err(io_error(&self.temp_path))?.len();
        if !overwrite && self.final_path.exists() {
            return Err(BackupError::AlreadyExists(self.final_path.clone()));
        }
        fs::rename(&self.temp_path, &self.final_path).map_err(io_error(&self.final_path))?;
        self.finished = true;
        files::sync_parent(&self.final_path)?;
        Ok(bytes)
    }
}

impl Drop for PendingBackup {
    fn drop(&mut self) {
        if !self.finished {
            // Errors can be ignored, because the file name marks any leftover as incomplete.
            fs::remove_file(&self.temp_path).ok();
            fs::remove_file(files::with_suffix(&self.temp_path, "-journal")).ok();
        }
    }
}

/// A lock on a separate file, because on NFS, SMB and macOS a lock on the backup itself would
/// conflict with SQLite's locks. Dropping it deletes that file.
struct WriteLock {
    path: PathBuf,
    _handle: File,
}

impl WriteLock {
    fn acquire(backup: &Path) -> Result<Self, BackupError> {
        let path = files::with_suffix(backup, LOCK_SUFFIX);
        let handle = open_private(&path)?;
        match handle.try_lock() {
            Ok(()) if is_still_at(&handle, &path) => Ok(Self { path, _handle: handle }),
            Ok(()) | Err(TryLockError::WouldBlock) => {
                Err(BackupError::ConcurrentBackup(backup.to_owned()))
            }
            Err(TryLockError::Error(source)) => Err(BackupError::Io { path, source }),
        }
    }
}

impl Drop for WriteLock {
    fn drop(&mut self) {
        fs::remove_file(&self.path).ok();
    }
}

fn open_private(path: &Path) -> Result<File, BackupError> {
    let mut options = OpenOptions::new();
    options.write(true).create(true).truncate(false).mode(0o600).open(path).map_err(io_error(path))
}

/// Returns `false` if another backup has renamed or deleted the file since it was opened.
fn is_still_at(handle: &File, path: &Path) -> bool {
    match (handle.metadata(), fs::metadata(path)) {
        (Ok(opened), Ok(on_disk)) => opened.ino() == on_disk.ino(),
        _ => false,
    }
}
