//! `hyperverge-peers` benchmarks the HyperVerge agent against other probers on the same machine.
//!
//! The agent is measured as shipped: it runs as a separate process on one core, enrols with a mock
//! control plane, checks a signed assignment set, and seals, spools and delivers its results. The
//! targets, the mock control plane and the load generators run on another core. The cost of a check
//! is the process's CPU time, as reported by the kernel, divided by the number of requests that the
//! target counted.
//!
//! Start with `cases`, which defines the benchmarks. To add a case, create a module there and
//! register it in `cases/mod.rs`. To add a prober, use `blackbox.rs` as a template.

mod agent;
mod baseline;
mod blackbox;
mod cases;
mod clock;
mod control_plane;
mod delay_server;
mod measure;
mod monitors;
mod nginx;
mod plugin;
mod process;
mod table;
mod tally;

use clap::{Parser, Subcommand};
use std::io::Write;
use std::path::PathBuf;
use std::process::ExitCode;

#[derive(Debug, Parser)]
#[command(name = "hyperverge-peers", about)]
struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Run benchmark cases and write the result tables. Requires two cores, and root for raw
    /// sockets.
    Campaign(cases::Arguments),
    /// Run a minimal baseline client until terminated.
    Floor(baseline::Arguments),
    /// Run a server that responds after known delays, until terminated.
    Known(delay_server::Arguments),
    /// Run a monitoring plugin in a loop until terminated.
    Plugin(plugin::Arguments),
}

fn main() -> ExitCode {
    let arguments = Arguments::parse();
    // This only fails if a provider is already installed, which is fine.
    let _installed = hyperverge_trust::crypto_provider().install_default();
    let result = match &arguments.command {
        Command::Campaign(arguments) => cases::run(arguments),
        Command::Floor(arguments) => baseline::run(arguments),
        Command::Known(arguments) => delay_server::run(arguments),
        Command::Plugin(arguments) => plugin::run(arguments),
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            print_line(&format!("error: {error:#}"));
            ExitCode::FAILURE
        }
    }
}

/// Prints a line, ignoring errors such as a closed standard output.
fn print_line(line: &str) {
    let _closed = writeln!(std::io::stdout(), "{line}");
}

/// Returns the directory that contains this binary, where working files are stored.
fn exe_dir() -> anyhow::Result<PathBuf> {
    let mut dir = std::env::current_exe()?;
    dir.pop();
    Ok(dir)
}
