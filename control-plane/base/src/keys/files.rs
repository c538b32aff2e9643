//! Reads key files, creating them with owner-only permissions on first start.
//!
//! Each file is written under a temporary name, synced and then hard-linked into place, so a crash
//! never leaves a partial key. If two processes start concurrently, one creates the key and both
//! use it.
//!
//! The public assignment key is stored separately in `assignment.pub`, so that an API-only process
//! never has to read the private assignment key.

use super::kind::hexadecimal;
use super::ring::{Key, Ring};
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
    #[error("key file {}: others may read it (mode {mode:o}); it must be 0600", .path.display())]
    Permissions { path: PathBuf, mode: u32 },
    #[error(
        "key file {}: is missing, and this installation has keys already; \
         copy it from another control plane, or restore a backup. \
         If it is lost, run `hyperverge-control-plane keys reset`", .0.display()
    )]
    Missing(PathBuf),
    #[error("{place}: {rule}")]
    Format { place: String, rule: &'static str },
}

pub(super) const PUBLIC_FILE: &str = "assignment.pub";
const PUBLIC_RULE: &str = "must be an ed25519 public key, 64 hexadecimal digits";

/// Determines what happens when a key file is missing.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Absent {
    /// Generate the key. Used for a new installation.
    Make,
    /// Return an error. Used for an existing installation, which would not recognise a new key.
    Refuse,
}

/// Loads all keys, either inline from `settings` or from the key directory.
///
/// If `signs_assignments` is `false`, only the public part of the assignment key is loaded.
pub fn open(
    settings: &Settings,
    with_assignment: bool,
    absent: Absent,
) -> Result<Keys, KeyFileError> {
    let ring = |kind| ring(settings, kind, with_assignment, absent);
    let [link, assignment, session, wrapping] = KeyKind::ALL;
    let (link, session, wrapping) = (ring(link)?, ring(session)?, ring(wrapping)?);
    let keys = Keys::new([link, ring(assignment)?, session, wrapping]);

    let dir = settings.keys_dir();
    if !assignment.is_given(&settings.keys) && !dir.join(PUBLIC_FILE).exists() {
        let seeds = read(settings, assignment)?;
        create(&dir.join(PUBLIC_FILE), &KeyFile::public(&seeds).text, 0o644)?;
    }
    Ok(keys)
}

/// Returns the fingerprints of one kind of key. Unlike [`load`], this never creates files.
pub fn examine(
    settings: &Settings,
    kind: KeyKind,
    with_assignment: bool,
) -> Result<Vec<String>, KeyFileError> {
    let ring = ring(settings, kind, with_assignment, Absent::Refuse)?;
    Ok(ring.keys.into_iter().map(|key| key.fingerprint).collect())
}

/// Reads the private keys of one kind from the settings or from the key file.
pub fn read(settings: &Settings, kind: KeyKind) -> Result<Vec<Seed>, KeyFileError> {
    let given = &settings.keys;
    if kind == KeyKind::Session && !given.jwt_secret.is_empty() {
        return Ok(vec![derived(&given.jwt_secret)]);
    }

    let path = settings.keys_dir().join(kind.file());
    let (place, text) = match kind.is_given(given) {
        true => (format!("keys.{kind}"), kind.given(given).expose().to_owned()),
        false => (path.display().to_string(), read_private(path)?),
    };
    kind.parse(&text).ok_or(KeyFileError::Format { place, rule: kind.rule() })
}

fn ring(
    settings: &Settings,
    kind: KeyKind,
    with_assignment: bool,
    absent: Absent,
) -> Result<Ring, KeyFileError> {
    if kind == KeyKind::Assignment && !with_assignment {
        return public_assignment_keys(settings).map(Ring::new);
    }

    let dir = settings.keys_dir();
    if absent == Absent::Make && !kind.is_given(&settings.keys) && !dir.join(kind.file()).exists() {
        make_dir(&dir)?;
        create(&dir.join(kind.file()), &kind.text(&[clock::rng().random()]), 0o600)?;
    }
    Ok(Ring::of(kind, &read(settings, kind)?))
}

fn public_assignment_keys(settings: &Settings) -> Result<Vec<Key>, KeyFileError> {
    let (kind, path) = (KeyKind::Assignment, settings.keys_dir().join(PUBLIC_FILE));
    let wrong = |rule| KeyFileError::Format { place: path.display().to_string(), rule };
    if path.exists() && !kind.is_given(&settings.keys) {
        let text = fs::read_to_string(&path).map_err(|error| failed(&path, error))?;
        let keys = hexadecimal(&text).and_then(|raw| identity::public_keys(&raw));
        return Ok(keys.ok_or(wrong(PUBLIC_RULE))?.into_iter().map(Key::public).collect());
    }

    let seeds = read(settings, kind).map_err(|error| match error {
        KeyFileError::Missing(_) => wrong(
            "is missing: start a process with the role scheduler first, or copy the file from one",
        ),
        other => other,
    })?;
    Ok(seeds.into_iter().map(|seed| Key { seed: None, ..Key::private(kind, seed) }).collect())
}

fn read_private(path: PathBuf) -> Result<String, KeyFileError> {
    if !path.exists() {
        return Err(KeyFileError::Missing(path));
    }
    let mode = fs::metadata(&path).map_err(|e| failed(&path, e))?.permissions().mode() & 0o777;
    if mode & 0o077 != 0 {
        return Err(KeyFileError::Permissions { path, mode });
    }
    fs::read_to_string(&path).map_err(|error| failed(&path, error))
}

fn derived(secret: &Secret) -> Seed {
    let mut hash = Sha256::new();
    hash.update(b"hyperverge session key\0");
    hash.update(secret.expose());
    hash.finalize().into()
}

/// Atomically creates a file. If another process creates it first, the existing file is kept.
fn create(path: &Path, text: &str, mode: u32) -> Result<(), KeyFileError> {
    let draft = path.with_extension(format!("draft-{}", std::process::id()));
    let write = || -> io::Result<()> {
        let mut file =
            OpenOptions::new().write(true).create(true).truncate(true).mode(mode).open(&draft)?;
        file.write_all(text.as_bytes())?;
        file.sync_all()?;
        let linked = fs::hard_link(&draft, path);
        fs::remove_file(&draft)?;
        match linked {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
            other => other?,
        }
        fs::File::open(path.parent().unwrap_or(Path::new(".")))?.sync_all()
    };
    write().map_err(|source| failed(path, source))
}

fn make_dir(dir: &Path) -> Result<(), KeyFileError> {
    let made = fs::DirBuilder::new().recursive(true).mode(0o700).create(dir);
    made.map_err(|source| failed(dir, source))
}

/// Writes a key file with owner-only permissions, replacing any existing file.
pub(super) fn write_new(path: &Path, text: &str) -> Result<(), KeyFileError> {
    make_dir(path.parent().unwrap_or(Path::new(".")))?;
    match fs::remove_file(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(failed(path, error)),
        _ => create(path, text, 0o600),
    }
}

pub(super) fn failed(path: &Path, source: io::Error) -> KeyFileError {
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
    fn keys_are_made_once_and_only_the_owner_reads_them() {
        let dir = tempfile::tempdir().unwrap();
        let settings = settings(dir.path());
        let first = open(&settings, true, Absent::Make).unwrap();
        let second = open(&settings, true, Absent::Refuse).unwrap();
        assert_eq!(first.held(), second.held());
        for file in ["link.pem", "assignment.pem", "session.pem", "wrapping.key"] {
            let path = dir.path().join("keys").join(file);
            assert_eq!(fs::metadata(path).unwrap().permissions().mode() & 0o777, 0o600, "{file}");
        }

        fs::remove_file(dir.path().join("keys/session.pem")).unwrap();
        let missing = open(&settings, true, Absent::Refuse);
        assert!(
            matches!(missing, Err(KeyFileError::Missing(path)) if path.ends_with("session.pem"))
        );

        let open_to_all = fs::Permissions::from_mode(0o644);
        fs::set_permissions(dir.path().join("keys/link.pem"), open_to_all).unwrap();
        assert!(matches!(
            open(&settings, true, Absent::Make),
            Err(KeyFileError::Permissions { .. })
        ));
    }

    #[test]
    fn the_api_alone_needs_no_private_assignment_key() {
        let dir = tempfile::tempdir().unwrap();
        let settings = settings(dir.path());
        let error = open(&settings, false, Absent::Make).unwrap_err().to_string();
        assert!(error.contains("assignment.pub") && error.contains("scheduler"), "{error}");
        let whole = open(&settings, true, Absent::Make).unwrap();
        fs::remove_file(dir.path().join("keys/assignment.pem")).unwrap();
        let api = open(&settings, false, Absent::Make).unwrap();
        assert!(api.assignment(&api.held()).is_none());
        assert_eq!(api.for_token().assignment, whole.for_token().assignment);
        assert!(!dir.path().join("keys/assignment.pem").exists());
    }

    #[test]
    fn a_given_key_is_used_and_a_damaged_one_named() {
        let dir = tempfile::tempdir().unwrap();
        let mut settings = settings(dir.path());
        settings.keys.link = Secret::new(hex::encode([7; 32]));
        settings.keys.jwt_secret = Secret::new("a secret of at least thirty-two bytes");
        let keys = open(&settings, true, Absent::Make).unwrap();
        assert_eq!(keys.link().to_bytes(), [7; 32]);
        assert!(!dir.path().join("keys/link.pem").exists());
        assert!(!dir.path().join("keys/session.pem").exists());

        settings.keys.link = Secret::new("nonsense");
        let error = open(&settings, true, Absent::Make).unwrap_err().to_string();
        assert!(error.starts_with("keys.link: must be an ed25519"), "{error}");
    }
}
