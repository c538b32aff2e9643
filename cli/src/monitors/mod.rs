//! `hyperverge monitors`: one file for each command.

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
    /// List the newest checks of a monitor.
    Results(results::Options),
    /// Create a monitor.
    Create(change::Create),
    /// Copy a monitor. The copy keeps its secrets while they go to the same host.
    Clone(clone::Options),
    /// Change a monitor.
    Edit(change::Edit),
    /// Stop checking a monitor for now.
    Pause { monitor: String },
    /// Check a paused monitor again.
    Resume { monitor: String },
    /// List the status pages, maintenance windows, silences and monitors that name a monitor.
    References {
        monitor: String,
        #[command(flatten)]
        output: Output,
    },
    /// Delete a monitor. Its results and incidents stay.
    Delete { monitor: String },
    /// Check a monitor now, once from each region. Exits with 8 unless it is up.
    Check {
        monitor: String,
        #[command(flatten)]
        output: Output,
    },
    /// Trace the route to the target by TCP, from each region.
    Trace {
        monitor: String,
        #[command(flatten)]
        output: Output,
    },
    /// Give a heartbeat monitor a new address, and print it. The old one stops working at once.
    NewKey {
        monitor: String,
        #[command(flatten)]
        output: Output,
    },
    /// Explain the state of a monitor at a time, and why people were notified or not.
    Explain(explain::Options),
}

/// Runs the command that was typed.
pub async fn run(command: Command) -> Result<ExitCode> {
    match command {
        Command::List(options) => list::run(options).await,
        Command::Show(options) => show::run(options).await,
        Command::Results(options) => results::run(options).await,
        Command::Create(options) => change::create(options).await,
        Command::Clone(options) => clone::run(options).await,
        Command::Edit(options) => change::edit(options).await,
        Command::Pause { monitor } => change::enable(&monitor, false).await,
        Command::Resume { monitor } => change::enable(&monitor, true).await,
        Command::References { monitor, output } => references::run(&monitor, output).await,
        Command::Delete { monitor } => change::delete(&monitor).await,
        Command::Check { monitor, output } => return change::check(&monitor, output).await,
        Command::Trace { monitor, output } => crate::paths::trace(&monitor, output).await,
        Command::NewKey { monitor, output } => new_key::run(&monitor, output).await,
        Command::Explain(options) => explain::run(options).await,
    }?;
    Ok(ExitCode::SUCCESS)
}
