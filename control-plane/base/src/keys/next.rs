//! Replaces the wrapping key of a stopped installation, for `rotate-wrapping-key`.
//!
//! A rotation writes the new key to `wrapping.key.next`, encrypts everything again in one
//! transaction, and renames the file to `wrapping.key`. The transaction also stores the fingerprint
//! of the new key. So after a crash, the database shows which of the two files counts, and
//! `known_keys::after_rotation` finishes the rotation at the next start.

use super::files::{KeyFileError, failed, write_new};
use super::kind::thirty_two;
use super::{KeyKind, Keys};
use crate::settings::Settings;
use rand::RngExt;
use std::fs;
use std::path::{Path, PathBuf};

const NEXT: &str = "wrapping.key.next";

/// A new wrapping key that is written to its file and not yet in use.
pub struct NextKey {
    key: [u8; 32],
    path: PathBuf,
}

impl NextKey {
    /// Creates a key and writes it to the folder of the keys.
    pub fn make(settings: &Settings) -> Result<Self, KeyFileError> {
        let path = settings.keys_dir().join(NEXT);
        let key: [u8; 32] = crate::clock::rng().random();
        // An existing file was never in use. Otherwise the last start would have renamed it.
        write_new(&path, &hex::encode(key))?;
        Ok(Self { key, path })
    }

    /// The key that an interrupted rotation left.
    pub fn find(settings: &Settings) -> Result<Option<Self>, KeyFileError> {
        let path = settings.keys_dir().join(NEXT);
        match fs::read_to_string(&path) {
            Ok(text) => Ok(thirty_two(&text).map(|key| Self { key, path })),
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(failed(&path, error)),
        }
    }

    /// The fingerprint, as in `key_fingerprints`.
    pub fn fingerprint(&self) -> String {
        KeyKind::Wrapping.fingerprint(&self.key)
    }

    /// The file with the key.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// `keys` with this as their wrapping key.
    pub fn within(&self, keys: &Keys) -> Keys {
        keys.with(KeyKind::Wrapping, self.key, &[])
    }

    /// Makes this the installation's `wrapping.key`. Returns false if the configuration gives that
    /// key as text, because a person must change it there.
    pub fn put_in_place(&self, settings: &Settings) -> Result<bool, KeyFileError> {
        if !settings.keys.wrapping.is_empty() {
            return Ok(false);
        }
        let place = settings.keys_dir().join("wrapping.key");
        match fs::rename(&self.path, &place) {
            // Another control plane with the same folder was faster.
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => {}
            renamed => renamed.map_err(|error| failed(&place, error))?,
        }
        let dir = settings.keys_dir();
        fs::File::open(&dir).and_then(|dir| dir.sync_all()).map_err(|error| failed(&dir, error))?;
        Ok(true)
    }
}

impl std::fmt::Debug for NextKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("NextKey").field("path", &self.path).finish_non_exhaustive()
    }
}
