//! Creates the agent's private directories, and reads its state files.

use std::fs::{DirBuilder, File};
use std::io::{self, Read};
use std::os::unix::fs::{DirBuilderExt, PermissionsExt};
use std::path::Path;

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
    fn directory_is_private_and_reads_are_bounded() {
        let dir = tempfile::tempdir().expect("a directory");
        let nested_dir = dir.path().join("a/b");
        create_private_dir(&nested_dir).expect("made");
        assert_eq!(nested_dir.metadata().expect("there").permissions().mode() & 0o777, 0o700);

        let path = nested_dir.join("f.json");
        assert_eq!(read(&path, 10).expect("absent"), None);
        std::fs::write(&path, b"two").expect("written");
        assert_eq!(read(&path, 10).expect("there").as_deref(), Some(&b"two"[..]));
        assert!(read(&path, 2).is_err(), "over the limit");
    }
}
