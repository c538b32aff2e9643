//! The `hyperverge monitors` commands, each implemented in its own module.

mod change;
mod clone;
mod explain;
mod labels;
mod list;
mod new_key;
mod references;
mod results;
mod show;

use crate::session::Output;
use anyhow::Result;
use clap::Subcommand;
use std::process::ExitCode;

pub(crate) use labels::LabelFilter;

/// Commands for monitors.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// List monitors with their verdicts.
    List(list::Options),
    /// Show a monitor's verdict, its state in each region, and its settings.
    Show(show::Options),
    /// List a monitor's latest check results.
    Results(results::Options),
    /// Create a monitor.
    Create(change::CreateArgs),
    /// Copy a monitor. Secrets are copied too, as long as they are sent to the same host.
    Clone(clone::Options),
    /// Edit a monitor.
    Edit(change::EditArgs),
    /// Pause a monitor's checks.
    Pause { monitor: String },
    /// Resume a paused monitor.
    Resume { monitor: String },
    /// List the status pages, maintenance windows, silences and monitors that refer to a monitor.
    References {
        monitor: String,
        #[command(flatten)]
        output: Output,
    },
    /// Delete a monitor. Its results and incidents are kept.
    Delete { monitor: String },
    /// Run a monitor now, once from each region. Exits with code 8 unless it is up.
    Check {
        monitor: String,
        #[command(flatten)]
        output: Output,
    },
    /// Run a TCP traceroute to the target from each region.
    Trace {
        monitor: String,
        #[command(flatten)]
        output: Output,
    },
    /// Generate and print a new ping URL for a heartbeat monitor. The old URL stops working
    /// immediately.
    NewKey {
        monitor: String,
        #[command(flatten)]
        output: Output,
    },
    /// Explain a monitor's state at a given time, and why notifications were or weren't sent.
    Explain(explain::Options),
}

/// Runs the selected subcommand.
pub async fn run(command: Command) -> Result<ExitCode> {
    match command {
        Command::List(options) => list::run(options).await,
        Command::Show(options) => show::run(options).await,
        Command::Results(options) => results::run(options).await,
        Command::Create(options) => change::create(options).await,
        Command::Clone(options) => clone::run(options).await,
        Command::Edit(options) => change::edit(options).await,
        Command::Pause { monitor } => change::set_enabled(&monitor, false).await,
        Command::Resume { monitor } => change::set_enabled(&monitor, true).await,
        Command::References { monitor, output } => references::run(&monitor, output).await,
        Command::Delete { monitor } => change::delete(&monitor).await,
        Command::Check { monitor, output } => return change::check(&monitor, output).await,
        Command::Trace { monitor, output } => crate::paths::trace(&monitor, output).await,
        Command::NewKey { monitor, output } => new_key::run(&monitor, output).await,
        Command::Explain(options) => explain::run(options).await,
    }?;
    Ok(ExitCode::SUCCESS)
}
