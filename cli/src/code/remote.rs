//! Reads a Git repository's remote URL, which provides its name and distinguishes it from other
//! repositories with that name.

use std::path::{Path, PathBuf};

/// The URL of a Git remote.
pub(super) struct Remote(String);

impl Remote {
    /// Reads the first remote of the repository at `root`. Supports linked worktrees, where `.git`
    /// is a file that points to the Git directory.
    pub(super) fn from_repository(root: &Path) -> Option<Self> {
        let read = |path: PathBuf| std::fs::read_to_string(path).unwrap_or_default();
        let link = read(root.join(".git"));
        let git_dir = root.join(link.strip_prefix("gitdir:").map_or(".git", str::trim));
        let config = read(git_dir.join(read(git_dir.join("commondir")).trim()).join("config"));
        config.lines().find_map(|line| line.trim().strip_prefix("url = ")).map(Self::new)
    }

    fn new(url: &str) -> Self {
        let url = url.trim_end_matches('/');
        Self(url.strip_suffix(".git").unwrap_or(url).to_owned())
    }

    /// Returns the repository name, which is the last segment of the URL.
    pub(super) fn name(&self) -> Option<&str> {
        self.0.rsplit(['/', ':']).next().filter(|name| !name.is_empty())
    }

    /// Returns the repository path, such as `shop/monitoring`, which is the same for SSH and HTTPS
    /// and contains no credentials. The host is omitted, because mirrors and SSH aliases change it.
    pub(super) fn path(&self) -> Option<String> {
        let (_host, path) = match self.0.split_once("://") {
            Some((_, rest)) => rest.rsplit('@').next()?.split_once('/')?,
            // A relative path can't identify the repository, because it depends on the clone's
            // location.
            None if self.0.starts_with('.') => return None,
            None => self.0.split_once(':').unwrap_or(("", &self.0)),
        };

        // Strip segments that Azure DevOps and Bitbucket Server add for only one of SSH and HTTPS.
        let path = path.trim_start_matches('/').replace("/_git/", "/").to_lowercase();
        let rest = ["v3/", "scm/"].iter().find_map(|part| path.strip_prefix(part));
        let path = rest.filter(|rest| rest.contains('/')).unwrap_or(&path);
        (!path.is_empty()).then(|| path.to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn remote_url_formats_yield_same_name_and_path() {
        for url in [
            "git@example.com:shop/ops/monitoring.git",
            "ssh://git@example.com:7999/Shop/ops/monitoring.git",
            "https://ci:pass/word@example.com/shop/ops/monitoring/",
            "https://example.com/scm/shop/ops/monitoring.git",
            "https://dev.azure.com/shop/ops/_git/monitoring",
            "git@ssh.dev.azure.com:v3/shop/ops/monitoring",
            "/shop/ops/monitoring.git",
        ] {
            let remote = Remote::new(url);
            assert_eq!(remote.name(), Some("monitoring"), "{url}");
            assert_eq!(remote.path().as_deref(), Some("shop/ops/monitoring"), "{url}");
        }
        assert_eq!(Remote::new("../monitoring").path(), None);
    }
}
