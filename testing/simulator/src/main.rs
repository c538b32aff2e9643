//! Entry point of `hyperverge-sim`, which parses the arguments, runs the command and reports any
//! error. The commands are defined in the library's `command` module.

use clap::Parser;
use hyperverge_sim::command::Arguments;
use std::io::Write;
use std::process::ExitCode;

/// Uses mimalloc, because a simulation makes many small, short-lived allocations.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    let arguments = Arguments::parse();
    let mut out = std::io::stdout().lock();
    match arguments.run(&mut out) {
        Ok(outcome) => outcome.exit_code(),
        Err(error) => {
            writeln!(std::io::stderr(), "hyperverge-sim: {error}").ok();
            error.exit_code()
        }
    }
}
