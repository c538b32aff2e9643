//! Embeds the SQL migrations in the crate.

#[path = "../embed.rs"]
mod embed;

use embed::{embed, list_files};
use std::path::PathBuf;
use std::{env, io};

const MIGRATIONS_DIR: &str = "../../migrations";

fn main() -> io::Result<()> {
    let manifest_dir = PathBuf::from(env::var("CARGO_MANIFEST_DIR").map_err(io::Error::other)?);
    println!("cargo::rerun-if-changed={MIGRATIONS_DIR}");
    for dialect in ["sqlite", "postgres"] {
        let dir = manifest_dir.join(MIGRATIONS_DIR).join(dialect);
        let mut files = list_files(&dir)?;
        files.retain(|file| file.extension().is_some_and(|extension| extension == "sql"));
        embed(dialect, "include_str", &dir, &files)?;
    }
    Ok(())
}
