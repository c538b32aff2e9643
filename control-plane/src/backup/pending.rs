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
    finished: bool,
    _lock: WriteLock,
}

impl PendingBackup {
    pub(super) fn create(final_path: &Path) -> Result<Self, BackupError> {
        let temp_path = files::with_suffix(final_path, ".incomplete");
        // Create the file first, so that an error about the directory mentions it and not the lock.
        open_private(&temp_path)?;
        let lock = WriteLock::acquire(final_path)?;

        let final_path = final_path.to_owned();
        let pending_backup = Self { temp_path, final_path, finished: false, _lock: lock };
        // Discard any data left by an interrupted backup.
        fs::remove_file(files::with_suffix(&pending_backup.temp_path, "-journal")).ok();
        let handle = open_private(&pending_backup.temp_path)?;
        handle.set_len(0).map_err(io_error(&pending_backup.temp_path))?;
        Ok(pending_backup)
    }

    /// Syncs the file and gives it its final name.
    pub(super) fn finish(mut self, overwrite: bool) -> Result<u64, BackupError> {
        let handle = OpenOptions::new().write(true).open(&self.temp_path);
        // Close the file before renaming it, because SMB servers can't rename an open file.
        let metadata = handle.and_then(|handle| handle.sync_all().and_then(|()| handle.metadata()));
        let bytes = metadata.map_err(io_error(&self.temp_path))?.len();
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

/// A lock on a separate file, because on SMB a lock on the backup itself would block SQLite's
/// writes. Dropping it deletes that file.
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
            Err(TryLockError::Error(error)) if files::is_unsupported(&error) => {
                Ok(Self { path, _handle: handle })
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
