//! Searches a directory's files for a string, to check what could be read from a lost disk.

use anyhow::{Context, Result};
use std::fs;
use std::path::{Path, PathBuf};

/// Searches `dir` recursively. Returns the number of files searched and the paths of those
/// containing `text`.
pub fn find_files_containing(dir: &Path, text: &str) -> Result<(usize, Vec<PathBuf>)> {
    let mut file_count = 0;
    let mut matches = Vec::new();
    let entries = fs::read_dir(dir).with_context(|| dir.display().to_string())?;
    for entry in entries {
        let path = entry?.path();
        if path.is_dir() {
            let (nested_count, nested_matches) = find_files_containing(&path, text)?;
            file_count += nested_count;
            matches.extend(nested_matches);
            continue;
        }
        // Skip unreadable files, because a temporary file may already have been deleted.
        let Ok(content) = fs::read(&path) else { continue };
        file_count += 1;
        if String::from_utf8_lossy(&content).contains(text) {
            matches.push(path);
        }
    }
    Ok((file_count, matches))
}
