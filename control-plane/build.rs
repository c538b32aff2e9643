//! Embeds the migrations and the built console.
//!
//! Without `console/dist`, the control plane says how to build it. `HYPERVERGE_CONSOLE=required` refuses
//! to go on then, for packages and images.

use std::fmt::Write;
use std::path::{Path, PathBuf};
use std::{env, fs, io};

const CONSOLE: &str = "console";
const DIST: &str = "console/dist";

fn main() -> io::Result<()> {
    println!("cargo::rerun-if-changed=../migrations");
    println!("cargo::rerun-if-env-changed=HYPERVERGE_CONSOLE");
    let root = PathBuf::from(env::var("CARGO_MANIFEST_DIR").map_err(io::Error::other)?).join(DIST);
    // Cargo takes a missing path for a changed one, and would build the control plane on every call.
    println!("cargo::rerun-if-changed={}", if root.is_dir() { DIST } else { CONSOLE });
    let mut files = Vec::new();
    if root.join("index.html").is_file() {
        list(&root, &mut files)?;
    } else if env::var("HYPERVERGE_CONSOLE").is_ok_and(|value| value == "required") {
        println!("cargo::error=the console is not built; run scripts/console");
    }
    files.sort();
    let mut code = String::from("&[");
    for file in &files {
        let name = file.strip_prefix(&root).map_err(io::Error::other)?;
        writeln!(
            code,
            "({:?}, include_bytes!({:?})),",
            name.to_string_lossy(),
            file.to_string_lossy()
        )
        .map_err(io::Error::other)?;
    }
    code.push(']');
    let out = PathBuf::from(env::var("OUT_DIR").map_err(io::Error::other)?);
    fs::write(out.join("console.rs"), code)
}

fn list(folder: &Path, files: &mut Vec<PathBuf>) -> io::Result<()> {
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        match path.is_dir() {
            true => list(&path, files)?,
            false => files.push(path),
        }
    }
    Ok(())
}
