//! Finds the Git repository of files. Its name is their default source.

use anyhow::{Context, Result};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// The most paths that a request may name.
const PATHS: usize = 100;
/// Their bytes together.
const PATH_BYTES: usize = 8_192;

pub(super) fn name(paths: &[PathBuf]) -> Result<String> {
    let first = paths.first().map_or(Path::new("."), PathBuf::as_path);
    let name = repository(first).and_then(|folder| {
        of_remote(&config(&folder))
            .or_else(|| Some(folder.file_name()?.to_string_lossy().into_owned()))
    });
    name.context("these files are not in a Git repository; name their source with --source NAME")
}

/// The root of the Git repository that holds a file or folder.
pub(super) fn repository(path: &Path) -> Option<PathBuf> {
    let path = path.canonicalize().unwrap_or_else(|_| path.to_owned());
    path.ancestors().find(|folder| folder.join(".git").exists()).map(Path::to_owned)
}

/// The configuration of a repository. In a linked work tree, `.git` is a file that leads to it.
fn config(root: &Path) -> String {
    let read = |path: PathBuf| std::fs::read_to_string(path).unwrap_or_default();
    let link = read(root.join(".git"));
    let own = root.join(link.strip_prefix("gitdir:").map_or(".git", str::trim));
    read(own.join(read(own.join("commondir")).trim()).join("config"))
}

/// The paths from the root of their repository, which is `OWNER/NAME` of its remote, or `.`. So the
/// control plane can warn of two repositories with one name. Folders stand for too many files.
/// Empty if a path is in no repository.
pub(super) fn paths(given: &[PathBuf]) -> Vec<String> {
    let within = |path: &PathBuf| {
        let (root, path) = (repository(path)?, path.canonicalize().ok()?);
        let config = config(&root);
        let remote = remote(&config).map(|(owner, name)| Path::new(owner).join(name));
        Some(remote.unwrap_or_default().join(path.strip_prefix(root).ok()?).components().collect())
    };
    let mut paths: BTreeSet<PathBuf> =
        given.iter().map(within).collect::<Option<_>>().unwrap_or_default();
    let bytes = |path: &PathBuf| path.to_string_lossy().len().max(1);
    while paths.len() > PATHS || paths.iter().map(bytes).sum::<usize>() > PATH_BYTES {
        paths = paths.iter().map(|path| path.parent().unwrap_or(path).to_owned()).collect();
    }
    let text = |path: PathBuf| match path.to_string_lossy() {
        root if root.is_empty() => ".".to_owned(),
        path => path.into_owned(),
    };
    paths.into_iter().map(text).collect()
}

/// The last part of the first remote's address.
fn of_remote(config: &str) -> Option<String> {
    remote(config).map(|(_, name)| name.to_owned())
}

/// The last two parts of that address. A user or a password is never one of them.
fn remote(config: &str) -> Option<(&str, &str)> {
    let url = config.lines().find_map(|line| line.trim().strip_prefix("url = "))?;
    let mut parts = url.trim_end_matches('/').rsplit(['/', ':']);
    let last = parts.next()?;
    let name = last.strip_suffix(".git").unwrap_or(last);
    let owner = parts.next().and_then(|part| part.rsplit('@').next()).unwrap_or_default();
    (!name.is_empty()).then_some((owner, name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_repository_is_called_as_at_its_remote() {
        let config =
            |url: &str| format!("[core]\n\tbare = false\n[remote \"origin\"]\n\turl = {url}\n");
        for url in ["git@example.com:ops/monitoring.git", "https://example.com/ops/monitoring/"] {
            assert_eq!(of_remote(&config(url)).as_deref(), Some("monitoring"));
        }
        assert_eq!(of_remote("[core]"), None);
    }

    #[test]
    fn linked_work_tree_has_the_owner_and_name_of_its_repository() {
        let root = tempfile::tempdir().unwrap();
        for (file, text) in [
            ("main/.git/config", "url = https://git.example.com/shop/monitoring.git"),
            ("main/.git/worktrees/linked/commondir", "../..\n"),
            ("linked/.git", "gitdir: ../main/.git/worktrees/linked\n"),
        ] {
            let file = root.path().join(file);
            std::fs::create_dir_all(file.parent().unwrap()).unwrap();
            std::fs::write(file, text).unwrap();
        }
        let linked = [root.path().join("linked")];
        assert_eq!(name(&linked).unwrap(), "monitoring");
        assert_eq!(paths(&linked), ["shop/monitoring"]);
    }

    #[test]
    fn paths_begin_at_the_root_of_the_repository() {
        let root = tempfile::tempdir().unwrap();
        let team = root.path().join("teams/a");
        std::fs::create_dir_all(&team).unwrap();
        std::fs::create_dir(root.path().join(".git")).unwrap();
        assert_eq!(paths(&[team.join("../a/"), root.path().to_owned()]), [".", "teams/a"]);
        let files: Vec<_> = (0..=PATHS).map(|number| team.join(number.to_string())).collect();
        files.iter().for_each(|file| std::fs::write(file, "").unwrap());
        assert_eq!(paths(&files), ["teams/a"]);
        assert!(paths(&[team, "-".into()]).is_empty());
    }
}
