//! Embeds the compiled web console in the binary.
//!
//! If `console/dist` is missing, the control plane shows build instructions instead. Packages and
//! images set `HYPERVERGE_CONSOLE=required` to make that a build error.

mod embed;

use embed::{embed, list_files};
use std::path::PathBuf;
use std::{env, io};

const CONSOLE_DIR: &str = "console";
const DIST_DIR: &str = "console/dist";

fn main() -> io::Result<()> {
    let manifest_dir = PathBuf::from(env::var("CARGO_MANIFEST_DIR").map_err(io::Error::other)?);
    let dist = manifest_dir.join(DIST_DIR);
    // Only watch a path that exists. Cargo treats a missing path as changed, and would rebuild the
    // control plane every time.
    println!("cargo::rerun-if-changed={}", if dist.is_dir() { DIST_DIR } else { CONSOLE_DIR });
    println!("cargo::rerun-if-env-changed=HYPERVERGE_CONSOLE");

    let files = if dist.join("index.html").is_file() { list_files(&dist)? } else { Vec::new() };
    if files.is_empty() && env::var("HYPERVERGE_CONSOLE").is_ok_and(|value| value == "required") {
        println!("cargo::error=the console is not built; run scripts/console");
    }
    embed("console", "include_bytes", &dist, &files)
}
