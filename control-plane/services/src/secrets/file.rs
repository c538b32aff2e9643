//! Reads secrets from files on the control plane's host.

use super::SecretReadError;
use crate::limits::MAX_SECRET_FILE_BYTES;
use std::fs::{File, canonicalize};
use std::io::{Error, Read};

/// Reads the secret file at `path`.
///
/// If `allowed_paths` is set, symlinks must not resolve outside those paths. Kubernetes secret
/// mounts are fine, because their symlinks stay in the same directory.
pub(super) async fn read(
    path: String,
    allowed_paths: Option<Vec<String>>,
) -> Result<String, SecretReadError> {
    let task = tokio::task::spawn_blocking(move || {
        let resolved_path = canonicalize(path)?;
        let is_within = |directory: &String| {
            canonicalize(directory).is_ok_and(|root| resolved_path.starts_with(root))
        };
        if allowed_paths.is_some_and(|paths| !paths.iter().any(is_within)) {
            return Err(Error::other(
                "the path is a symlink to a file outside the allowed directory",
            ));
        }

        // Check the file type first, because opening a named pipe could block forever.
        let metadata = resolved_path.metadata()?;
        if !metadata.is_file() || metadata.len() > MAX_SECRET_FILE_BYTES {
            return Err(Error::other(format!(
                "the path must be a regular file of at most {MAX_SECRET_FILE_BYTES} bytes"
            )));
        }

        hyperverge_platform::text::read(File::open(resolved_path)?.take(MAX_SECRET_FILE_BYTES))
    });
    task.await.map_err(SecretReadError::io)?.map_err(SecretReadError::io)
}
