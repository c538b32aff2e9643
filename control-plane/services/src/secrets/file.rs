//! Reads a secret from a file of the control plane's host.

use super::SecretReadError;
use crate::limits::SECRET_FILE_BYTES;
use std::fs::{File, canonicalize};
use std::io::{Error, Read};

/// With `granted` paths, no link may lead out of them. Kubernetes' links stay within their folder.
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
        // Opening a pipe would wait for ever.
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
