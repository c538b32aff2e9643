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
    pub fn of_user() -> io::Result<Self> {
        let set = |name| std::env::var_os(name).filter(|value| !value.is_empty());
        let config = set("XDG_CONFIG_HOME")
            .map(PathBuf::from)
            .or_else(|| set("HOME").map(|home| PathBuf::from(home).join(".config")))
            .ok_or_else(|| io::Error::other("neither XDG_CONFIG_HOME nor HOME is set"))?;
        Ok(Self::at(config.join("hyperverge").join("session.json")))
    }

    pub fn at(path: PathBuf) -> Self {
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
        if let Some(folder) = self.path.parent() {
            std::fs::DirBuilder::new().recursive(true).mode(0o700).create(folder)?;
        }
        let new = self.path.with_extension("new");
        let mut file = private(&new)?;
        file.set_len(0)?;
        file.write_all(&serde_json::to_vec_pretty(tokens)?)?;
        file.sync_all()?;
        std::fs::rename(&new, &self.path)
    }

    /// Takes an exclusive lock, which is held until the returned file is dropped.
    pub(super) fn lock(&self) -> io::Result<File> {
        let file = private(&self.path.with_extension("lock"))?;
        flock(&file, FlockOperation::LockExclusive)?;
        Ok(file)
    }
}

fn private(path: &Path) -> io::Result<File> {
    OpenOptions::new().write(true).create(true).truncate(false).mode(0o600).open(path)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::PermissionsExt;

    #[test]
    fn what_is_kept_is_read_again_and_by_nobody_else() {
        let folder = tempfile::tempdir().expect("a folder");
        let file = TokenFile::at(folder.path().join("new").join("session.json"));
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
        let read = file.load().expect("no error").expect("signed in");
        assert_eq!((read.access_token.as_str(), read.url.as_str()), ("b", "http://127.0.0.1:1"));
        let mode = std::fs::metadata(file.path()).expect("a file").permissions().mode();
        assert_eq!(mode & 0o777, 0o600);
        assert!(!format!("{read:?}").contains("ann"));
    }
}
