//! Reads the arguments, runs the command, and prints an error if it fails.

use clap::Parser;
use hyperverge_cli::command::Arguments;
use hyperverge_cli::print::{complete, failure};
use std::process::ExitCode;

#[tokio::main]
async fn main() -> ExitCode {
    let arguments = Arguments::parse();
    // This fails if a provider is installed already, which does no harm.
    rustls::crypto::ring::default_provider().install_default().ok();
    match arguments.run().await.and_then(|code| complete().map(|()| code)) {
        Ok(code) => code,
        Err(error) => failure(&error),
    }
}
