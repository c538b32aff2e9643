//! Stores session tokens in a file that only the current user can read.
//!
//! A refresh token is single-use, and reusing it revokes the session. Before refreshing, a process
//! therefore locks the file and checks whether another process has already refreshed.

use rustix::fs::{FlockOperation, flock};
use serde::{Deserialize, Serialize};
use std::fs::{File, OpenOptions};
use std::io::{self, Write};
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
    /// Uses `$XDG_CONFIG_HOME/hyperverge/session.json`, falling back to `~/.config` if the variable
    /// is unset.
    pub fn for_current_user() -> io::Result<Self> {
        let non_empty_var = |name| std::env::var_os(name).filter(|value| !value.is_empty());
        let config = non_empty_var("XDG_CONFIG_HOME")
            .map(PathBuf::from)
            .or_else(|| non_empty_var("HOME").map(|home| PathBuf::from(home).join(".config")))
            .ok_or_else(|| io::Error::other("neither XDG_CONFIG_HOME nor HOME is set"))?;
        Ok(Self::new(config.join("hyperverge").join("session.json")))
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
            std::fs::DirBuilder::new().recursive(true).mode(0o700).create(dir)?;
        }
        let temp_path = self.path.with_extension("new");
        let mut file = open_private(&temp_path)?;
        file.set_len(0)?;
        file.write_all(&serde_json::to_vec_pretty(tokens)?)?;
        file.sync_all()?;
        std::fs::rename(&temp_path, &self.path)
    }

    /// Takes an exclusive lock, which is held until the returned file is dropped.
    pub(super) fn lock(&self) -> io::Result<File> {
        let file = open_private(&self.path.with_extension("lock"))?;
        flock(&file, FlockOperation::LockExclusive)?;
        Ok(file)
    }
}

fn open_private(path: &Path) -> io::Result<File> {
    OpenOptions::new().write(true).create(true).truncate(false).mode(0o600).open(path)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::PermissionsExt;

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
        };

        file.save(&tokens).expect("saved");
        tokens.access_token = "b".into();
        file.save(&tokens).expect("saved again");
        let loaded = file.load().expect("no error").expect("signed in");
        assert_eq!(
            (loaded.access_token.as_str(), loaded.url.as_str()),
            ("b", "http://127.0.0.1:1")
        );
        let mode = std::fs::metadata(file.path()).expect("a file").permissions().mode();
        assert_eq!(mode & 0o777, 0o600);
        assert!(!format!("{loaded:?}").contains("ann"));
    }
}
