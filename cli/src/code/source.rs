//! Finds the Git repository that contains the resource files. The repository's name is the default
//! source name.

use super::PlanArgs;
use super::remote::Remote;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// Stands for standard input, and for any path that may differ between runs of a job.
const UNNAMED_PATH: &str = "-";
/// Maximum number of paths in an apply request.
const MAX_PATHS: usize = 100;
/// Maximum combined length of the paths in an apply request.
const MAX_TOTAL_PATH_BYTES: usize = 8_192;

/// Returns the name of the source that manages the files, if there is one.
pub(super) fn name(files: &PlanArgs) -> Option<String> {
    files.source.clone().or_else(|| default_name(&files.paths.file))
}

fn default_name(paths: &[PathBuf]) -> Option<String> {
    first_repository(paths).and_then(|root| {
        let remote =
            Remote::from_repository(&root).and_then(|remote| remote.name().map(str::to_owned));
        remote.or_else(|| Some(root.file_name()?.to_string_lossy().into_owned()))
    })
}

/// Returns the remote's path, which distinguishes repositories that have the same name.
pub(super) fn remote_path(paths: &[PathBuf]) -> Option<String> {
    Remote::from_repository(&first_repository(paths)?)?.path()
}

fn first_repository(paths: &[PathBuf]) -> Option<PathBuf> {
    repository_root(paths.first().map_or(Path::new("."), PathBuf::as_path))
}

/// Returns the root of the Git repository that contains `path`.
pub(super) fn repository_root(path: &Path) -> Option<PathBuf> {
    let path = path.canonicalize().unwrap_or_else(|_| path.to_owned());
    path.ancestors().find(|dir| dir.join(".git").exists()).map(Path::to_owned)
}

/// Returns the paths relative to their repository root, which is written as `.`. Paths are
/// collapsed to their parent directories until they fit the request limits.
pub(super) fn relative_paths(inputs: &[PathBuf]) -> Vec<String> {
    let to_relative = |path: &PathBuf| relative_path(path).unwrap_or_else(|| UNNAMED_PATH.into());
    let mut paths = BTreeSet::from_iter(inputs.iter().map(to_relative));

    let path_len = |path: &PathBuf| path.to_string_lossy().len().max(1);
    while paths.len() > MAX_PATHS
        || paths.iter().map(path_len).sum::<usize>() > MAX_TOTAL_PATH_BYTES
    {
        paths = paths.iter().map(|path| path.parent().unwrap_or(path).to_owned()).collect();
    }

    let to_string = |path: PathBuf| match path.to_string_lossy() {
        root if root.is_empty() => ".".to_owned(),
        // The control plane compares paths from clients on different operating systems.
        path => path.replace(std::path::MAIN_SEPARATOR, "/"),
    };
    paths.into_iter().map(to_string).collect()
}

/// Outside a repository, as in a container's copy of one, paths are relative to the working
/// directory. That may be one job's directory instead of the root, so it is known by its name.
fn relative_path(path: &Path) -> Option<PathBuf> {
    let path = path.canonicalize().ok()?;
    if let Some(root) = repository_root(&path) {
        return Some(path.strip_prefix(root).ok()?.to_owned());
    }
    let relative = path.strip_prefix(Path::new(".").canonicalize().ok()?).ok()?;
    if relative.as_os_str().is_empty() {
        return path.file_name().map(PathBuf::from);
    }
    Some(relative.to_owned())
}

/// Returns the directory that stored paths are relative to.
pub(super) fn base_dir(inputs: &[PathBuf]) -> PathBuf {
    inputs.iter().find_map(|path| repository_root(path)).unwrap_or_else(|| ".".into())
}

/// Returns those of a source's `stored_paths` that have been moved or deleted in the repository of
/// `inputs`. In a sparse checkout, a missing path proves nothing.
pub(super) fn removed_paths(inputs: &[PathBuf], mut stored_paths: Vec<String>) -> Vec<String> {
    let root = base_dir(inputs);
    if root.join(".git/info/sparse-checkout").exists() {
        return Vec::new();
    }
    let mut total_bytes = 0;
    stored_paths
        .retain(|path| path != UNNAMED_PATH && matches!(root.join(path).try_exists(), Ok(false)));
    stored_paths.truncate(MAX_PATHS);
    stored_paths.retain(|path| {
        total_bytes += path.len();
        total_bytes <= MAX_TOTAL_PATH_BYTES
    });
    stored_paths
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn linked_worktree_uses_main_repository_remote() {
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
        let worktree_paths = [root.path().join("linked")];
        assert_eq!(default_name(&worktree_paths).unwrap(), "monitoring");
        assert_eq!(remote_path(&worktree_paths).unwrap(), "shop/monitoring");
    }

    #[test]
    fn paths_are_relative_to_repository_root() {
        let root = tempfile::tempdir().unwrap();
        let team = root.path().join("teams/a");
        std::fs::create_dir_all(&team).unwrap();
        std::fs::create_dir(root.path().join(".git")).unwrap();
        assert_eq!(relative_paths(&[team.join("../a/"), root.path().to_owned()]), [".", "teams/a"]);
        let files: Vec<_> = (0..=MAX_PATHS).map(|number| team.join(number.to_string())).collect();
        files.iter().for_each(|file| std::fs::write(file, "").unwrap());
        assert_eq!(relative_paths(&files), ["teams/a"]);
        assert_eq!(relative_paths(&[team, "-".into()]), ["-", "teams/a"]);
    }
}
