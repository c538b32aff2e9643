//! Embeds the SQL migrations in the crate.

#[path = "../embed.rs"]
mod embed;

use embed::{embed, list};
use std::path::PathBuf;
use std::{env, io};

const MIGRATIONS: &str = "../../migrations";

fn main() -> io::Result<()> {
    let package = PathBuf::from(env::var("CARGO_MANIFEST_DIR").map_err(io::Error::other)?);
    println!("cargo::rerun-if-changed={MIGRATIONS}");
    for dialect in ["sqlite", "postgres"] {
        let folder = package.join(MIGRATIONS).join(dialect);
        let mut files = list(&folder)?;
        files.retain(|file| file.extension().is_some_and(|extension| extension == "sql"));
        embed(dialect, "include_str", &folder, &files)?;
    }
    Ok(())
}
