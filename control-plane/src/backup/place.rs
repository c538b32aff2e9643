//! Moves files into their place: complete, synced, and readable by the service.
//!
//! Nothing is deleted. Earlier files are kept beside the new ones as `….before-restore-<time>`.

use super::{BackupError, io_error};
use hyperverge_control_base::keys::KeyFile;
use rustix::fs::statvfs;
use sqlx::sqlite::SqliteConnectOptions;
use std::fs::{self, DirBuilder, File, OpenOptions, TryLockError};
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, PermissionsExt, chown};
use std::path::{Path, PathBuf};
use std::str::FromStr;

/// The file of a `sqlite:` URL.
pub(super) fn sqlite_file(url: &str) -> Option<PathBuf> {
    let options =
        url.starts_with("sqlite:").then(|| SqliteConnectOptions::from_str(url).ok())??;
    Some(options.get_filename().to_owned())
}

/// `path` with `ending` appended to its name.
pub(super) fn beside(path: &Path, ending: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(ending);
    PathBuf::from(name)
}

/// The folder of `path`.
fn parent(path: &Path) -> &Path {
    path.parent().filter(|dir| !dir.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

pub(super) fn sync_parent(path: &Path) -> Result<(), BackupError> {
    let dir = parent(path);
    File::open(dir).and_then(|dir| dir.sync_all()).map_err(io_error(dir))
}

/// Locks the folder while the returned file is open. Fails if another restore works there.
pub(super) fn lock_parent(path: &Path) -> Result<File, BackupError> {
    let dir = parent(path);
    let handle = File::open(dir).map_err(io_error(dir))?;
    match handle.try_lock() {
        Ok(()) => Ok(handle),
        Err(TryLockError::WouldBlock) => Err(BackupError::Refused(format!(
            "another restore is running in {} at this moment",
            dir.display()
        ))),
        Err(TryLockError::Error(source)) => Err(io_error(dir)(source)),
    }
}

/// Fails if the disk has too little space.
pub(super) fn require_space(path: &Path, needed: u64) -> Result<(), BackupError> {
    let dir = parent(path);
    let disk = statvfs(dir).map_err(|error| io_error(dir)(error.into()))?;
    let free = disk.f_bavail.saturating_mul(disk.f_frsize);
    if free < needed {
        return Err(BackupError::Space { dir: dir.to_owned(), needed, free });
    }
    Ok(())
}

/// Creates the folder for `path`, readable only by its owner.
pub(super) fn make_parent(path: &Path) -> Result<(), BackupError> {
    let dir = parent(path);
    if dir.exists() {
        return Ok(());
    }
    make_parent(dir)?;
    DirBuilder::new().mode(0o700).create(dir).map_err(io_error(dir))?;
    give(dir)
}

/// If root created `path`, gives it to the owner of its folder, because the service runs as that
/// user.
pub(super) fn give(path: &Path) -> Result<(), BackupError> {
    give_as(path, parent(path))
}

/// If root created `path`, gives it to the owner of `like`.
pub(super) fn give_as(path: &Path, like: &Path) -> Result<(), BackupError> {
    if !rustix::process::geteuid().is_root() {
        return Ok(());
    }
    let owner = fs::metadata(like).map_err(io_error(like))?;
    chown(path, Some(owner.uid()), Some(owner.gid())).map_err(io_error(path))
}

/// Those of `files` that exist in `dir` with another text.
pub(super) fn different<'a>(dir: &Path, files: &'a [KeyFile]) -> Vec<&'a KeyFile> {
    let differs = |file: &&KeyFile| match fs::read_to_string(dir.join(file.name)) {
        Ok(text) => text.trim() != file.text.trim(),
        Err(_) => dir.join(file.name).exists(),
    };
    files.iter().filter(differs).collect()
}

/// Puts the key files into `dir`. Existing ones with another text are kept in the folder `aside`.
pub(super) fn put_keys(dir: &Path, files: &[KeyFile], aside: &str) -> Result<(), BackupError> {
    for file in different(dir, files) {
        let old = dir.join(file.name);
        let kept = dir.join(aside).join(file.name);
        make_parent(&kept)?;
        if !kept.exists() {
            fs::hard_link(&old, &kept)
                .or_else(|_| fs::copy(&old, &kept).map(drop))
                .map_err(io_error(&kept))?;
        }
    }
    write_keys(dir, files)
}

/// Replaces these key files in `dir`, each by one rename.
pub(crate) fn write_keys(dir: &Path, files: &[KeyFile]) -> Result<(), BackupError> {
    make_parent(&dir.join("key"))?;
    for file in files {
        let path = dir.join(file.name);
        let draft = beside(&path, ".draft");
        fs::remove_file(&draft).ok();
        let write = || {
            let mut options = OpenOptions::new();
            let mut new = options.write(true).create_new(true).mode(file.mode).open(&draft)?;
            new.write_all(file.text.as_bytes())?;
            new.set_permissions(fs::Permissions::from_mode(file.mode))?;
            new.sync_all()
        };
        write().map_err(io_error(&draft))?;
        give(&draft)?;
        fs::rename(&draft, &path).map_err(io_error(&path))?;
    }
    sync_parent(&dir.join("key"))
}

/// Replaces the SQLite file `old` by `new`, and keeps it as `aside`. At every moment, one of the
/// two is in place.
pub(super) fn put_database(new: &Path, old: &Path, aside: &Path) -> Result<(), BackupError> {
    if old.exists() {
        let linked = fs::hard_link(old, aside).or_else(|error| match error.kind() {
            io::ErrorKind::AlreadyExists => Err(error),
            // Not every file system has hard links.
            _ => fs::rename(old, aside),
        });
        linked.map_err(io_error(aside))?;
    }
    // A damaged database may have left these files, which must not be applied to the new one.
    for ending in ["-wal", "-shm", "-journal"] {
        let left = beside(old, ending);
        if left.exists() {
            fs::rename(&left, beside(aside, ending)).map_err(io_error(&left))?;
        }
    }
    fs::rename(new, old).map_err(io_error(old))?;
    sync_parent(old)
}
