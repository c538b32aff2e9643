//! Offline rotation of the wrapping key, used by `rotate-wrapping-key`.
//!
//! The rotation writes the new key to `wrapping.key.next`, re-encrypts all secrets in one
//! transaction, and then renames the file to `wrapping.key`. The same transaction stores the new
//! fingerprint, so after a crash the database shows which file is valid.
//! `known_keys::finish_pending_rotation` then completes the rotation at the next start.

use super::files::{KeyFileError, io_error, write_key_file};
use super::kind::parse_hex_key;
use super::{KeyKind, Keys};
use crate::settings::Settings;
use rand::RngExt;
use std::fs;
use std::path::{Path, PathBuf};

const NEXT_KEY_FILE: &str = "wrapping.key.next";

/// A new wrapping key that has been written to disk but is not yet in use.
pub struct StagedWrappingKey {
    key: [u8; 32],
    path: PathBuf,
}

impl StagedWrappingKey {
    /// Generates a key and writes it to the key directory.
    pub fn generate(settings: &Settings) -> Result<Self, KeyFileError> {
        let path = settings.keys_dir().join(NEXT_KEY_FILE);
        let key: [u8; 32] = crate::clock::rng().random();
        // Overwriting an existing file is safe: if that key had been in use, the last start would
        // have renamed it.
        write_key_file(&path, &hex::encode(key))?;
        Ok(Self { key, path })
    }

    /// Returns the key left behind by an interrupted rotation, if any.
    pub fn find(settings: &Settings) -> Result<Option<Self>, KeyFileError> {
        let path = settings.keys_dir().join(NEXT_KEY_FILE);
        match fs::read_to_string(&path) {
            Ok(text) => Ok(parse_hex_key(&text).map(|key| Self { key, path })),
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(io_error(&path, error)),
        }
    }

    /// Returns the key's fingerprint, in the format stored in `key_fingerprints`.
    pub fn fingerprint(&self) -> String {
        KeyKind::Wrapping.fingerprint(&self.key)
    }

    /// Returns the path of the staged key file.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Returns a copy of `keys` that uses this wrapping key.
    pub fn apply_to(&self, keys: &Keys) -> Keys {
        keys.with_keys(KeyKind::Wrapping, self.key, &[])
    }

    /// Renames the staged key to `wrapping.key`.
    ///
    /// Returns `false` if the wrapping key is set inline, in which case the operator must update
    /// the configuration.
    pub fn install(&self, settings: &Settings) -> Result<bool, KeyFileError> {
        if !settings.keys.wrapping.is_empty() {
            return Ok(false);
        }

        let destination = settings.keys_dir().join("wrapping.key");
        match fs::rename(&self.path, &destination) {
            // Another control plane that shares this directory has already renamed the file.
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => {}
            result => result.map_err(|error| io_error(&destination, error))?,
        }

        let dir = settings.keys_dir();
        fs::File::open(&dir)
            .and_then(|dir| dir.sync_all())
            .map_err(|error| io_error(&dir, error))?;
        Ok(true)
    }
}

impl std::fmt::Debug for StagedWrappingKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("StagedWrappingKey").field("path", &self.path).finish_non_exhaustive()
    }
}
