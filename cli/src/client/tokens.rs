//! Stores session tokens in a file that only the current user can read.
//!
//! A refresh token is single-use, and reusing it revokes the session. Before refreshing, a process
//! therefore locks the file and checks whether another process has already refreshed.

use hyperverge_platform::{atomic_file, directories};
use hyperverge_trust::Fingerprint;
use serde::{Deserialize, Serialize};
use std::ffi::OsString;
use std::fs::{DirBuilder, File, OpenOptions};
use std::io;
#[cfg(unix)]
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

/// The session saved by signing in.
#[derive(Clone, Serialize, Deserialize)]
pub struct Tokens {
    /// URL of the control plane.
    pub url: String,
    pub email: String,
    pub access_token: String,
    pub refresh_token: String,
    /// Absolute path of the CA file that was used to sign in.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ca_file: Option<PathBuf>,
    /// Fingerprint of the certificate that the user chose to trust.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fingerprint: Option<String>,
}

impl Tokens {
    pub(crate) fn pin(&self) -> Option<Fingerprint> {
        self.fingerprint.as_ref()?.parse().ok()
    }
}

impl std::fmt::Debug for Tokens {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Tokens").field("url", &self.url).finish_non_exhaustive()
    }
}

/// The file that stores the session tokens, readable only by the current user.
#[derive(Debug, Clone)]
pub struct TokenFile {
    path: PathBuf,
}

impl TokenFile {
    /// Uses `hyperverge/session.json` in the user's configuration directory. Without a writable
    /// home, as in a read-only container, uses a private temporary directory instead.
    pub fn for_current_user() -> io::Result<Self> {
        let in_dir = |dir: PathBuf| Self::new(dir.join("hyperverge").join("session.json"));
        let file = config_dir(std::env::consts::OS, std::env::var_os).map(in_dir);
        #[cfg(unix)]
        if let Ok(file) = &file
            && let Some(dir) = file.path.ancestors().skip(1).take(2).find(|dir| dir.exists())
        {
            // With `sudo -E`, this directory belongs to another user.
            hyperverge_platform::ownership::watch(dir);
        }
        // An explicit directory keeps sessions apart, so it must not fall back to a common one.
        let is_explicit = std::env::var_os("XDG_CONFIG_HOME").is_some_and(|dir| !dir.is_empty());
        if is_explicit || file.as_ref().is_ok_and(Self::is_usable) {
            return file;
        }
        directories::private_temp_dir().map(in_dir).map_or(file, Ok)
    }

    /// Returns `true` if the file exists or can be created.
    fn is_usable(&self) -> bool {
        let nearest = self.path.ancestors().find(|path| path.exists());
        nearest.is_none_or(|path| path == self.path || directories::is_writable(path))
    }

    pub fn new(path: PathBuf) -> Self {
        Self { path }
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Reads the tokens, or returns `None` if the user isn't signed in.
    pub fn load(&self) -> io::Result<Option<Tokens>> {
        match std::fs::read(&self.path) {
            Ok(bytes) => Ok(Some(serde_json::from_slice(&bytes)?)),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Writes `tokens` atomically.
    pub fn save(&self, tokens: &Tokens) -> io::Result<()> {
        if let Some(dir) = self.path.parent() {
            create_private_dir(dir)?;
        }
        atomic_file::replace(&self.path, &serde_json::to_vec_pretty(tokens)?)
    }

    /// Moves the session to another file.
    pub(crate) fn move_to(&self, destination: &Self) -> io::Result<()> {
        let _lock = self.lock()?;
        if let Some(dir) = destination.path.parent() {
            create_private_dir(dir)?;
        }
        std::fs::rename(&self.path, &destination.path)
    }

    /// Takes an exclusive lock, which is held until the returned file is dropped.
    pub(super) fn lock(&self) -> io::Result<File> {
        let file = open_private(&self.path.with_extension("lock"))?;
        file.lock()?;
        Ok(file)
    }
}

/// Returns `$XDG_CONFIG_HOME` if it is set, and otherwise `~/.config`, or `%LOCALAPPDATA%` on
/// Windows. `%APPDATA%` is unsuitable because it roams, which would copy a single-use refresh token
/// to other machines.
fn config_dir(os: &str, env_var: impl Fn(&'static str) -> Option<OsString>) -> io::Result<PathBuf> {
    let env_path = |name| env_var(name).filter(|value| !value.is_empty()).map(PathBuf::from);
    let (variable, subdirectory) =
        if os == "windows" { ("LOCALAPPDATA", "") } else { ("HOME", ".config") };
    env_path("XDG_CONFIG_HOME")
        .or_else(|| Some(env_path(variable)?.join(subdirectory)))
        .ok_or_else(|| io::Error::other(format!("neither XDG_CONFIG_HOME nor {variable} is set")))
}

fn create_private_dir(path: &Path) -> io::Result<()> {
    let mut builder = DirBuilder::new();
    #[cfg(unix)]
    builder.mode(0o700);
    builder.recursive(true).create(path)
}

/// On Windows, the file inherits the permissions of the user's profile directory.
fn open_private(path: &Path) -> io::Result<File> {
    let mut options = OpenOptions::new();
    #[cfg(unix)]
    options.mode(0o600);
    options.write(true).create(true).truncate(false).open(path)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs::TryLockError;

    #[test]
    fn config_dir_follows_platform_conventions() {
        for (os, xdg_config_home, expected) in [
            ("linux", "", "HOME/.config"),
            ("macos", "", "HOME/.config"),
            ("windows", "", "LOCALAPPDATA"),
            ("linux", "custom", "custom"),
            ("windows", "custom", "custom"),
        ] {
            let env_var = |name| match name {
                "XDG_CONFIG_HOME" => Some(OsString::from(xdg_config_home)),
                _ => Some(OsString::from(name)),
            };
            assert_eq!(config_dir(os, env_var).unwrap(), Path::new(expected), "{os}");
        }
        assert!(config_dir("windows", |_| None).unwrap_err().to_string().contains("LOCALAPPDATA"));
    }

    #[test]
    fn lock_is_exclusive() {
        let dir = tempfile::tempdir().unwrap();
        let _guard = TokenFile::new(dir.path().join("session.json")).lock().unwrap();
        let other = File::open(dir.path().join("session.lock")).unwrap();
        assert!(matches!(other.try_lock_shared(), Err(TryLockError::WouldBlock)));
    }

    #[test]
    fn tokens_round_trip_with_owner_only_permissions() {
        let dir = tempfile::tempdir().expect("a folder");
        let file = TokenFile::new(dir.path().join("new").join("session.json"));
        assert!(file.load().expect("no error").is_none());
        let mut tokens = Tokens {
            url: "http://127.0.0.1:1".into(),
            email: "ann@example.com".into(),
            access_token: "a-long-token".into(),
            refresh_token: "r".into(),
            ca_file: Some("ca.pem".into()),
            fingerprint: None,
        };

        file.save(&tokens).expect("saved");
        tokens.access_token = "b".into();
        file.save(&tokens).expect("saved again");
        let loaded = file.load().expect("no error").expect("signed in");
        assert_eq!(
            (loaded.access_token.as_str(), loaded.url.as_str()),
            ("b", "http://127.0.0.1:1")
        );
        assert_eq!(loaded.ca_file, tokens.ca_file);
        #[cfg(unix)]
        {
            use std::os::unix::fs::PermissionsExt;
            let mode = std::fs::metadata(file.path()).expect("a file").permissions().mode();
            assert_eq!(mode & 0o777, 0o600);
        }
        assert!(!format!("{loaded:?}").contains("ann"));
    }
}
