//! Reads the environment variables that configure the tests. A missing variable is an error,
//! because a silently skipped test would always pass.

use anyhow::{Context, Result};
use hyperverge_cli::fleet::Binaries;
use std::io::Write;
use std::path::{Path, PathBuf};

/// Returns the environment variable `name`, or an error that explains how to set it.
pub fn required_env(name: &str) -> Result<String> {
    std::env::var(name)
        .with_context(|| format!("{name} is not set; `scripts/test-environment` sets it"))
}

/// Returns the binaries under test.
pub(crate) fn binaries() -> Result<Binaries> {
    Binaries::in_dir(Path::new(&required_env("HYPERVERGE_TEST_BIN_DIR")?))
}

/// Returns the path to the Python interpreter that has the receivers' libraries.
pub(crate) fn python() -> Result<PathBuf> {
    required_env("HYPERVERGE_TEST_PYTHON").map(PathBuf::from)
}

/// Returns the path to a tool installed in the tests' Python environment.
pub fn python_tool(name: &str) -> Result<PathBuf> {
    Ok(python()?.with_file_name(name))
}

/// Writes a line to the test's output.
pub fn print_line(line: &str) {
    writeln!(std::io::stderr(), "{line}").ok();
}
