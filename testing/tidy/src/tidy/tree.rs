//! An in-memory snapshot of the repository's text files.
//!
//! The files are read once, so that rules don't depend on the machine and are easy to test. Binary
//! files and files ignored by git are excluded.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, ensure};

/// Files larger than this are treated as data and are not checked.
const MAX_TEXT_FILE_BYTES: u64 = 4 * 1024 * 1024;

/// File contents, keyed by `/`-separated paths relative to the repository root.
#[derive(Debug, Default)]
pub(crate) struct Tree {
    files: BTreeMap<String, String>,
    /// All file and directory paths, including those of binary files.
    paths: BTreeSet<String>,
}

impl Tree {
    /// Reads all tracked files, and all untracked files that git doesn't ignore.
    pub(crate) fn read(root: &Path) -> Result<Self> {
        let output = Command::new("git")
            .args(["ls-files", "-z", "--cached", "--others", "--exclude-standard"])
            .current_dir(root)
            .output()
            .context("git lists the files of the tree")?;
        ensure!(
            output.status.success(),
            "git ls-files: {}",
            String::from_utf8_lossy(&output.stderr)
        );

        let mut tree = Self::default();
        for path in String::from_utf8(output.stdout)?.split_terminator('\0') {
            let full_path = root.join(path);
            // Skip deleted files, which git still lists until the deletion is committed.
            let Ok(metadata) = full_path.metadata() else { continue };
            if !metadata.is_file() {
                continue;
            }
            tree.add_path(path);
            if metadata.len() <= MAX_TEXT_FILE_BYTES {
                let bytes = std::fs::read(&full_path).with_context(|| format!("read {path}"))?;
                if let Ok(text) = String::from_utf8(bytes) {
                    tree.files.insert(path.to_owned(), text);
                }
            }
        }
        Ok(tree)
    }

    #[cfg(test)]
    pub(crate) fn from_files(files: &[(&str, &str)]) -> Self {
        let mut tree = Self::default();
        for (path, text) in files {
            tree.add_path(path);
            tree.files.insert((*path).to_owned(), (*text).to_owned());
        }
        tree
    }

    fn add_path(&mut self, path: &str) {
        let parents = path.match_indices('/').map(|(end, _)| &path[..end]);
        self.paths.extend(parents.map(str::to_owned));
        self.paths.insert(path.to_owned());
    }

    pub(crate) fn len(&self) -> usize {
        self.files.len()
    }

    pub(crate) fn contents(&self, path: &str) -> Option<&str> {
        self.files.get(path).map(String::as_str)
    }

    /// Returns `true` if a file or directory exists at `path`.
    pub(super) fn exists(&self, path: &str) -> bool {
        self.paths.contains(path.trim_end_matches('/'))
    }

    /// Returns `true` if a file or directory called `name` exists anywhere in the tree.
    pub(super) fn exists_somewhere(&self, name: &str) -> bool {
        let name = name.trim_end_matches('/');
        self.paths.iter().any(|path| file_name(path) == name)
    }

    /// Iterates over the paths and contents of the files under `dir`, in path order. An empty `dir`
    /// means the root.
    pub(crate) fn files_under<'a>(
        &'a self,
        dir: &'a str,
    ) -> impl Iterator<Item = (&'a str, &'a str)> {
        self.files
            .iter()
            .filter(move |(path, _)| dir.is_empty() || is_under(path, dir))
            .map(|(path, text)| (path.as_str(), text.as_str()))
    }

    /// Iterates over the files with the given extension.
    pub(super) fn with_extension<'a>(
        &'a self,
        extension: &'a str,
    ) -> impl Iterator<Item = (&'a str, &'a str)> {
        self.files_under("").filter(move |(path, _)| file_extension(path) == extension)
    }
}

/// Returns the file's extension, or an empty string if it has none.
pub(super) fn file_extension(path: &str) -> &str {
    file_name(path).rsplit_once('.').map_or("", |(_, extension)| extension)
}

pub(super) fn file_name(path: &str) -> &str {
    path.rsplit_once('/').map_or(path, |(_, name)| name)
}

fn is_under(path: &str, dir: &str) -> bool {
    path.strip_prefix(dir).is_some_and(|rest| rest.starts_with('/'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exists_returns_true_for_parent_directories() {
        let tree = Tree::from_files(&[("agent/core/src/lib.rs", "")]);
        assert!(tree.exists("agent/core/") && tree.exists("agent/core/src/lib.rs"));
        assert!(!tree.exists("agent/cor"));
    }

    #[test]
    fn directory_filter_ignores_siblings_with_same_prefix() {
        let tree = Tree::from_files(&[("agent/a.rs", ""), ("agents/b.rs", "")]);
        assert_eq!(
            tree.files_under("agent").map(|(path, _)| path).collect::<Vec<_>>(),
            ["agent/a.rs"]
        );
    }
}
