//! Reads key files, creating them with owner-only permissions on first start.
//!
//! Each file is written under a temporary name, synced and then hard-linked into place, so a crash
//! never leaves a partial key. If two processes start concurrently, one creates the key and both
//! use it.
//!
//! The public assignment key is stored separately in `assignment.pub`, so that an API-only process
//! never has to read the private assignment key.

use super::kind::parse_hex_keys;
use super::ring::{Key, KeyRing};
use super::{KeyFile, KeyKind, Keys, Seed};
use crate::clock;
use crate::settings::{Secret, Settings};
use hyperverge_protocol::identity;
use rand::RngExt;
use sha2::{Digest, Sha256};
use std::fs::{self, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};

/// An error that occurred while loading or creating a key.
#[derive(Debug, thiserror::Error)]
pub enum KeyFileError {
    #[error("key file {}", .path.display())]
    Io {
        path: PathBuf,
        #[source]
        source: io::Error,
    },
    #[error(
        "key file {}: permissions are too open (mode {mode:o}); run `chmod 600` on the file",
        .path.display()
    )]
    Permissions { path: PathBuf, mode: u32 },
    #[error(
        "key file {}: not found. Check `--data` and `keys.dir`. If the path is correct, copy the \
         file from another control plane, or restore a backup. If the key is lost, run \
         `hyperverge-control-plane keys reset`", .0.display()
    )]
    Missing(PathBuf),
    #[error("{location}: {rule}")]
    Format { location: String, rule: &'static str },
}

pub(super) const PUBLIC_KEY_FILE: &str = "assignment.pub";
const INVALID_PUBLIC_KEY_MESSAGE: &str = "must be an Ed25519 public key (64 hexadecimal digits)";

/// Determines what happens when a key file is missing.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OnMissingKey {
    /// Generate the key. Used for a new installation.
    Create,
    /// Return an error. Used for an existing installation, which would not recognise a new key.
    Fail,
}

/// Loads all keys, either inline from `settings` or from the key directory.
///
/// If `signs_assignments` is `false`, only the public part of the assignment key is loaded.
pub fn load(
    settings: &Settings,
    signs_assignments: bool,
    on_missing: OnMissingKey,
) -> Result<Keys, KeyFileError> {
    let load_kind = |kind| load_ring(settings, kind, signs_assignments, on_missing);
    let [link, assignment, session, wrapping] = KeyKind::ALL;
    let link = load_kind(link)?;
    let session = load_kind(session)?;
    let wrapping = load_kind(wrapping)?;
    let keys = Keys::new([link, load_kind(assignment)?, session, wrapping]);

    let dir = settings.keys_dir();
    if !assignment.is_inline(&settings.keys) && !dir.join(PUBLIC_KEY_FILE).exists() {
        let seeds = read_seeds(settings, assignment)?;
        create_if_absent(
            &dir.join(PUBLIC_KEY_FILE),
            &KeyFile::for_public_keys(&seeds).text,
            0o644,
        )?;
    }
    Ok(keys)
}

/// Returns the fingerprints of one kind of key. Unlike [`load`], this never creates files.
pub fn load_fingerprints(
    settings: &Settings,
    kind: KeyKind,
    signs_assignments: bool,
) -> Result<Vec<String>, KeyFileError> {
    let ring = load_ring(settings, kind, signs_assignments, OnMissingKey::Fail)?;
    Ok(ring.keys.into_iter().map(|key| key.fingerprint).collect())
}

/// Reads the private keys of one kind from the settings or from the key file.
pub fn read_seeds(settings: &Settings, kind: KeyKind) -> Result<Vec<Seed>, KeyFileError> {
    let key_settings = &settings.keys;
    if kind == KeyKind::Session && !key_settings.jwt_secret.is_empty() {
        return Ok(vec![derive_session_seed(&key_settings.jwt_secret)]);
    }

    let path = settings.keys_dir().join(kind.file_name());
    let (location, text) = if kind.is_inline(key_settings) {
        (format!("keys.{kind}"), kind.inline_value(key_settings).expose().to_owned())
    } else {
        (path.display().to_string(), read_private_file(path)?)
    };
    kind.parse(&text).ok_or(KeyFileError::Format { location, rule: kind.format_hint() })
}

fn load_ring(
    settings: &Settings,
    kind: KeyKind,
    signs_assignments: bool,
    on_missing: OnMissingKey,
) -> Result<KeyRing, KeyFileError> {
    if kind == KeyKind::Assignment && !signs_assignments {
        return public_assignment_keys(settings).map(KeyRing::new);
    }

    let dir = settings.keys_dir();
    if on_missing == OnMissingKey::Create
        && !kind.is_inline(&settings.keys)
        && !dir.join(kind.file_name()).exists()
    {
        create_private_dir(&dir)?;
        create_if_absent(
            &dir.join(kind.file_name()),
            &kind.encode(&[clock::rng().random()]),
            0o600,
        )?;
    }
    Ok(KeyRing::from_seeds(kind, &read_seeds(settings, kind)?))
}

fn public_assignment_keys(settings: &Settings) -> Result<Vec<Key>, KeyFileError> {
    let kind = KeyKind::Assignment;
    let path = settings.keys_dir().join(PUBLIC_KEY_FILE);
    let format_error = |rule| KeyFileError::Format { location: path.display().to_string(), rule };
    if path.exists() && !kind.is_inline(&settings.keys) {
        let text = fs::read_to_string(&path).map_err(|error| io_error(&path, error))?;
        let keys = parse_hex_keys(&text).and_then(|raw| identity::public_keys(&raw));
        return Ok(keys
            .ok_or(format_error(INVALID_PUBLIC_KEY_MESSAGE))?
            .into_iter()
            .map(Key::from_public_key)
            .collect());
    }

    let seeds = read_seeds(settings, kind).map_err(|error| match error {
        KeyFileError::Missing(_) => format_error(
            "is missing: start a control plane with the scheduler role first, or copy the file \
             from its host",
        ),
        other => other,
    })?;
    Ok(seeds.into_iter().map(|seed| Key { seed: None, ..Key::from_seed(kind, seed) }).collect())
}

fn read_private_file(path: PathBuf) -> Result<String, KeyFileError> {
    if !path.exists() {
        return Err(KeyFileError::Missing(path));
    }
    let mode = fs::metadata(&path).map_err(|e| io_error(&path, e))?.permissions().mode() & 0o777;
    if mode & 0o077 != 0 {
        return Err(KeyFileError::Permissions { path, mode });
    }
    fs::read_to_string(&path).map_err(|error| io_error(&path, error))
}

fn derive_session_seed(secret: &Secret) -> Seed {
    let mut hash = Sha256::new();
    hash.update(b"hyperverge session key\0");
    hash.update(secret.expose());
    hash.finalize().into()
}

/// Atomically creates a file. If another process creates it first, the existing file is kept.
fn create_if_absent(path: &Path, text: &str, mode: u32) -> Result<(), KeyFileError> {
    let temp_path = path.with_extension(format!("draft-{}", std::process::id()));
    let write = || -> io::Result<()> {
        let mut file = OpenOptions::new()
            .write(true)
            .create(true)
            .truncate(true)
            .mode(mode)
            .open(&temp_path)?;
        file.write_all(text.as_bytes())?;
        file.sync_all()?;
        let link_result = fs::hard_link(&temp_path, path);
        fs::remove_file(&temp_path)?;
        match link_result {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
            other => other?,
        }
        fs::File::open(path.parent().unwrap_or(Path::new(".")))?.sync_all()
    };
    write().map_err(|source| io_error(path, source))
}

fn create_private_dir(dir: &Path) -> Result<(), KeyFileError> {
    let result = fs::DirBuilder::new().recursive(true).mode(0o700).create(dir);
    result.map_err(|source| io_error(dir, source))
}

/// Writes a key file with owner-only permissions, replacing any existing file.
pub(super) fn write_key_file(path: &Path, text: &str) -> Result<(), KeyFileError> {
    create_private_dir(path.parent().unwrap_or(Path::new(".")))?;
    match fs::remove_file(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(io_error(path, error)),
        _ => create_if_absent(path, text, 0o600),
    }
}

pub(super) fn io_error(path: &Path, source: io::Error) -> KeyFileError {
    KeyFileError::Io { path: path.to_owned(), source }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn settings(dir: &Path) -> Settings {
        let mut settings = Settings::default();
        settings.keys.dir = dir.join("keys").display().to_string();
        settings
    }

    #[test]
    fn keys_are_created_once_with_owner_only_permissions() {
        let dir = tempfile::tempdir().unwrap();
        let settings = settings(dir.path());
        let created_keys = load(&settings, true, OnMissingKey::Create).unwrap();
        let reloaded_keys = load(&settings, true, OnMissingKey::Fail).unwrap();
        assert_eq!(created_keys.all_fingerprints(), reloaded_keys.all_fingerprints());
        for file in ["link.pem", "assignment.pem", "session.pem", "wrapping.key"] {
            let path = dir.path().join("keys").join(file);
            assert_eq!(fs::metadata(path).unwrap().permissions().mode() & 0o777, 0o600, "{file}");
        }

        fs::remove_file(dir.path().join("keys/session.pem")).unwrap();
        let result = load(&settings, true, OnMissingKey::Fail);
        assert!(
            matches!(result, Err(KeyFileError::Missing(path)) if path.ends_with("session.pem"))
        );

        let world_readable = fs::Permissions::from_mode(0o644);
        fs::set_permissions(dir.path().join("keys/link.pem"), world_readable).unwrap();
        assert!(matches!(
            load(&settings, true, OnMissingKey::Create),
            Err(KeyFileError::Permissions { .. })
        ));
    }

    #[test]
    fn api_only_process_needs_no_private_assignment_key() {
        let dir = tempfile::tempdir().unwrap();
        let settings = settings(dir.path());
        let error = load(&settings, false, OnMissingKey::Create).unwrap_err().to_string();
        assert!(error.contains("assignment.pub") && error.contains("scheduler"), "{error}");
        let full_keys = load(&settings, true, OnMissingKey::Create).unwrap();
        fs::remove_file(dir.path().join("keys/assignment.pem")).unwrap();
        let api_keys = load(&settings, false, OnMissingKey::Create).unwrap();
        assert!(api_keys.assignment_key(&api_keys.all_fingerprints()).is_none());
        assert_eq!(api_keys.enrolment_keys().assignment, full_keys.enrolment_keys().assignment);
        assert!(!dir.path().join("keys/assignment.pem").exists());
    }

    #[test]
    fn keys_in_config_override_key_files_and_are_validated() {
        let dir = tempfile::tempdir().unwrap();
        let mut settings = settings(dir.path());
        settings.keys.link = Secret::new(hex::encode([7; 32]));
        settings.keys.jwt_secret = Secret::new("a secret of at least thirty-two bytes");
        let keys = load(&settings, true, OnMissingKey::Create).unwrap();
        assert_eq!(keys.link_key().to_bytes(), [7; 32]);
        assert!(!dir.path().join("keys/link.pem").exists());
        assert!(!dir.path().join("keys/session.pem").exists());

        settings.keys.link = Secret::new("nonsense");
        let error = load(&settings, true, OnMissingKey::Create).unwrap_err().to_string();
        assert!(error.starts_with("keys.link: must be an ed25519"), "{error}");
    }
}
