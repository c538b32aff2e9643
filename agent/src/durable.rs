//! Atomic, crash-safe writes for small files.
//!
//! Data is written to a temporary file, which is synced and renamed into place. The directory is
//! then synced too.

use std::fs::{DirBuilder, File, OpenOptions};
use std::io::{self, Read, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt, PermissionsExt};
use std::path::Path;
use std::sync::{Mutex, PoisonError};

/// Serialises writes, because concurrent writes to one path would share a temporary file.
static WRITE_LOCK: Mutex<()> = Mutex::new(());

/// Atomically replaces the contents of `path`. The file is only readable by its owner.
pub fn replace(path: &Path, bytes: &[u8]) -> io::Result<()> {
    replace_with(path, &mut |file| file.write_all(bytes))
}

/// Like [`replace`], but streams the contents through a callback.
pub fn replace_with(
    path: &Path,
    write: &mut dyn FnMut(&mut File) -> io::Result<()>,
) -> io::Result<()> {
    let _guard = WRITE_LOCK.lock().unwrap_or_else(PoisonError::into_inner);
    let temp_path = path.with_extension("new");
    // Never reuse a leftover file, because it would keep its owner and permissions.
    std::fs::remove_file(&temp_path).ok();
    let mut file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(&temp_path)?;
    write(&mut file)?;
    file.sync_all()?;
    std::fs::rename(&temp_path, path)?;
    sync_parent(path)
}

/// Makes a new, renamed or deleted file durable by syncing its directory.
pub fn sync_parent(path: &Path) -> io::Result<()> {
    match path.parent() {
        Some(parent) if !parent.as_os_str().is_empty() => File::open(parent)?.sync_all(),
        _ => Ok(()),
    }
}

/// Creates a directory that only its owner can access, or tightens an existing directory's
/// permissions. A volume that belongs to another user can't be tightened, but everything that the
/// agent creates in it is private.
pub fn create_private_dir(path: &Path) -> io::Result<()> {
    if !path.is_dir() {
        DirBuilder::new().recursive(true).mode(0o700).create(path)?;
    }
    let mode = path.metadata()?.permissions().mode();
    if mode & 0o077 == 0 {
        return Ok(());
    }
    match std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o700)) {
        Err(error) if error.kind() == io::ErrorKind::PermissionDenied => Ok(()),
        result => result,
    }
}

/// Reads a file, returning `None` if it doesn't exist. Fails if it is larger than `limit` bytes.
pub fn read(path: &Path, limit: u64) -> io::Result<Option<Vec<u8>>> {
    let file = match File::open(path) {
        Ok(file) => file,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(error),
    };
    let mut bytes = Vec::new();
    file.take(limit + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > limit {
        let message = format!("{} is larger than {limit} bytes", path.display());
        return Err(io::Error::new(io::ErrorKind::InvalidData, message));
    }
    Ok(Some(bytes))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn atomic_write_sets_private_mode_and_removes_temp_file() {
        let dir = tempfile::tempdir().expect("a directory");
        let nested_dir = dir.path().join("a/b");
        create_private_dir(&nested_dir).expect("made");
        let path = nested_dir.join("f.json");
        assert_eq!(read(&path, 10).expect("absent"), None);
        replace(&path, b"one").expect("written");
        replace(&path, b"two").expect("written");
        assert_eq!(read(&path, 10).expect("there").as_deref(), Some(&b"two"[..]));
        assert!(read(&path, 2).is_err(), "over the limit");
        let mode = |path: &Path| path.metadata().expect("there").permissions().mode() & 0o777;
        assert_eq!((mode(&path), mode(&nested_dir)), (0o600, 0o700));
        assert_eq!(
            std::fs::read_dir(&nested_dir).expect("listed").count(),
            1,
            "nothing left beside"
        );
    }

    #[test]
    fn concurrent_atomic_writes_to_same_file_succeed() {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("f.json");
        std::thread::scope(|scope| {
            let write = || (0..50).try_for_each(|_| replace(&path, b"whole"));
            let writers = [(); 4].map(|()| scope.spawn(write));
            for writer in writers {
                writer.join().expect("ended").expect("written");
            }
        });
        assert_eq!(read(&path, 10).expect("there").as_deref(), Some(&b"whole"[..]));
    }
}
