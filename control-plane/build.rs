//! Embeds the migrations and the built console, each as a list of file names and contents.
//!
//! Without `console/dist`, the control plane says how to build it. `HYPERVERGE_CONSOLE=required` refuses
//! to go on then, for packages and images.

use std::fmt::Write;
use std::path::{Path, PathBuf};
use std::{env, fs, io};

const CONSOLE: &str = "console";
const DIST: &str = "console/dist";
const MIGRATIONS: &str = "../migrations";

fn main() -> io::Result<()> {
    let package = PathBuf::from(env::var("CARGO_MANIFEST_DIR").map_err(io::Error::other)?);
    println!("cargo::rerun-if-changed={MIGRATIONS}");
    for dialect in ["sqlite", "postgres"] {
        let folder = package.join(MIGRATIONS).join(dialect);
        let mut files = list(&folder)?;
        files.retain(|file| file.extension().is_some_and(|extension| extension == "sql"));
        embed(dialect, "include_str", &folder, &files)?;
    }

    let dist = package.join(DIST);
    // Cargo takes a missing path for a changed one, and would build the control plane on every call.
    println!("cargo::rerun-if-changed={}", if dist.is_dir() { DIST } else { CONSOLE });
    println!("cargo::rerun-if-env-changed=HYPERVERGE_CONSOLE");
    let files = if dist.join("index.html").is_file() { list(&dist)? } else { Vec::new() };
    if files.is_empty() && env::var("HYPERVERGE_CONSOLE").is_ok_and(|value| value == "required") {
        println!("cargo::error=the console is not built; run scripts/console");
    }
    embed("console", "include_bytes", &dist, &files)
}

/// Writes `NAME.rs`: a slice with each file's path below `root`, and its content by the macro `include`.
fn embed(name: &str, include: &str, root: &Path, files: &[PathBuf]) -> io::Result<()> {
    let mut code = String::from("&[");
    for file in files {
        let path = file.strip_prefix(root).map_err(io::Error::other)?.to_string_lossy();
        writeln!(code, "({path:?}, {include}!({:?})),", file.to_string_lossy())
            .map_err(io::Error::other)?;
    }
    code.push(']');
    let out = PathBuf::from(env::var("OUT_DIR").map_err(io::Error::other)?);
    fs::write(out.join(format!("{name}.rs")), code)
}

/// All files below `folder`, sorted.
fn list(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        match path.is_dir() {
            true => files.extend(list(&path)?),
            false => files.push(path),
        }
    }
    files.sort();
    Ok(files)
}
