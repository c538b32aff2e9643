//! Searches a directory's files for a string, to check what could be read from a lost disk.

use anyhow::{Context, Result};
use std::fs;
use std::path::{Path, PathBuf};

/// Searches `dir` recursively. Returns the number of files searched and the paths of those
/// containing `text`.
pub fn files_with(folder: &Path, text: &str) -> Result<(usize, Vec<PathBuf>)> {
    let (mut files, mut found) = (0, Vec::new());
    let entries = fs::read_dir(folder).with_context(|| folder.display().to_string())?;
    for entry in entries {
        let path = entry?.path();
        if path.is_dir() {
            let (more, inner) = files_with(&path, text)?;
            files += more;
            found.extend(inner);
            continue;
        }
        // Skip unreadable files, because a temporary file may already have been deleted.
        let Ok(content) = fs::read(&path) else { continue };
        files += 1;
        if String::from_utf8_lossy(&content).contains(text) {
            found.push(path);
        }
    }
    Ok((files, found))
}
