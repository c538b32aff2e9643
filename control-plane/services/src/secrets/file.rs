//! Reads secrets from files on the control plane's host.

use super::SecretReadError;
use crate::limits::SECRET_FILE_BYTES;
use std::fs::{File, canonicalize};
use std::io::{Error, Read};

/// Reads the secret file at `path`.
///
/// If `allowed_paths` is set, symlinks must not resolve outside those paths. Kubernetes secret
/// mounts are fine, because their symlinks stay in the same directory.
pub(super) async fn read(
    path: String,
    granted: Option<Vec<String>>,
) -> Result<String, SecretReadError> {
    let reading = tokio::task::spawn_blocking(move || {
        let real = canonicalize(path)?;
        let is_within = |folder: &String| canonicalize(folder).is_ok_and(|it| real.starts_with(it));
        if granted.is_some_and(|granted| !granted.iter().any(is_within)) {
            return Err(Error::other("a link leads out of the allowed folder"));
        }

        // Check the file type first, because opening a named pipe could block forever.
        let metadata = real.metadata()?;
        if !metadata.is_file() || metadata.len() > SECRET_FILE_BYTES {
            return Err(Error::other(format!(
                "it must be a file of at most {SECRET_FILE_BYTES} bytes"
            )));
        }

        let mut text = String::new();
        File::open(real)?.take(SECRET_FILE_BYTES).read_to_string(&mut text)?;
        Ok(text)
    });
    reading.await.map_err(SecretReadError::io)?.map_err(SecretReadError::io)
}
