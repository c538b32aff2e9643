//! Repository checks, run with `cargo xtask <command>`.
//!
//! The `tidy` command checks the source tree against the project's conventions. Start with
//! `tidy/mod.rs`, which lists the rules. The `references` command generates pages of the manual.
//! To add a command, add a module and a match arm in [`main`]. To add a rule, add a file to
//! `tidy/`.

#![expect(
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "a command line speaks to its terminal"
)]

mod references;
mod tidy;

use std::path::Path;
use std::process::ExitCode;

use anyhow::{Context, Result};

const USAGE: &str = "usage: cargo xtask tidy          check the repository's rules
       cargo xtask references    generate the settings, metrics and webhook field references";

fn main() -> ExitCode {
    let command = std::env::args().nth(1);
    let outcome = match command.as_deref() {
        Some("tidy") => run_tidy(),
        Some("references") => write_references(),
        _ => {
            eprintln!("{USAGE}");
            return ExitCode::from(2);
        }
    };
    outcome.unwrap_or_else(|error| {
        eprintln!("xtask: {error:#}");
        ExitCode::FAILURE
    })
}

fn repository_root() -> Result<&'static Path> {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .ancestors()
        .nth(2)
        .context("this crate must be two directories below the repository root")
}

fn write_references() -> Result<ExitCode> {
    let root = repository_root()?;
    for (path, page) in references::generate(&tidy::Tree::read(root)?)? {
        std::fs::write(root.join(&path), page).with_context(|| format!("write {path}"))?;
    }
    Ok(ExitCode::SUCCESS)
}

fn run_tidy() -> Result<ExitCode> {
    let tree = tidy::Tree::read(repository_root()?)?;
    let findings = tidy::check(&tree);
    for finding in &findings {
        eprintln!("{finding}");
    }
    if findings.is_empty() {
        println!("tidy: {} files, {} rules, nothing to say", tree.len(), tidy::RULES.len());
        return Ok(ExitCode::SUCCESS);
    }
    eprintln!("tidy: {} findings", findings.len());
    Ok(ExitCode::FAILURE)
}
