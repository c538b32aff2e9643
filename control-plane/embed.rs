//! Build script helper that embeds a directory as a list of file names and contents.

use std::fmt::Write;
use std::path::{Path, PathBuf};
use std::{env, fs, io};

/// Generates `{name}.rs`, containing a slice of each file's path relative to `root` and its
/// contents, loaded with `include_macro`.
pub(crate) fn embed(
    name: &str,
    include_macro: &str,
    root: &Path,
    files: &[PathBuf],
) -> io::Result<()> {
    let mut code = String::from("&[");
    for file in files {
        let path = file.strip_prefix(root).map_err(io::Error::other)?.to_string_lossy();
        writeln!(code, "({path:?}, {include_macro}!({:?})),", file.to_string_lossy())
            .map_err(io::Error::other)?;
    }
    code.push(']');
    let out_dir = PathBuf::from(env::var("OUT_DIR").map_err(io::Error::other)?);
    fs::write(out_dir.join(format!("{name}.rs")), code)
}

/// Lists the files in `dir` recursively, in sorted order.
pub(crate) fn list_files(dir: &Path) -> io::Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for entry in fs::read_dir(dir)? {
        let path = entry?.path();
        if path.is_dir() { files.extend(list_files(&path)?) } else { files.push(path) }
    }
    files.sort();
    Ok(files)
}
