//! Key files: created at the first start, and readable only by their owner.
//!
//! A file is written under another name, synced and linked into place. So after a crash there is a
//! complete key or none. If two processes start together, one of them creates the key and both use
//! it. The public half of the assignment key has its own file (`assignment.pub`), the only one that
//! a process with just the role `api` opens.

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

/// Why a key cannot be used.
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

/// What to do about a missing key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Absent {
    /// The installation is new, so create the key.
    Make,
    /// The installation already has keys, and a new one would not match them.
    Refuse,
}

/// Reads the keys that `settings` contain or name. `with_assignment` is false for a process that
/// does not sign assignments. It opens only the public half.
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

/// Reads one kind as [`open`] does, and creates nothing. Returns the fingerprints.
pub fn examine(
    settings: &Settings,
    kind: KeyKind,
    with_assignment: bool,
) -> Result<Vec<String>, KeyFileError> {
    let ring = ring(settings, kind, with_assignment, Absent::Refuse)?;
    Ok(ring.keys.into_iter().map(|key| key.fingerprint).collect())
}

/// The private keys of one kind, from the settings or from their file.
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

/// Writes a complete new file, or keeps the one that another process created first.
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

/// Writes a key, readable only by its owner. Replaces an existing file.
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
