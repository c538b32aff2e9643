//! The `hyperverge monitors` commands, each implemented in its own module.

mod clone;
mod definition;
mod explain;
pub(crate) mod flags;
mod label;
mod new_key;
mod references;
mod results;
mod reviews;
mod revisions;
mod selector;
mod show;
pub(crate) mod target;

use crate::check::{exit_code, request_and_print};
use crate::client::Monitor;
use crate::paths;
use crate::resource::{Selection, StandardVerbs, set_enabled};
use crate::session::{Output, client};
use anyhow::Result;
use clap::Subcommand;
use serde_json::json;
use std::process::ExitCode;

pub(crate) use crate::resource::LabelFilter;
pub(crate) use selector::MonitorSelector;

/// Commands for monitors.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    #[command(flatten)]
    Standard(StandardVerbs<Monitor>),
    /// Pause monitors by name or label.
    #[command(args = [Selection::label_arg(), Selection::all_arg()])]
    Pause(Selection),
    /// Resume paused monitors by name or label.
    #[command(args = [Selection::label_arg(), Selection::all_arg()])]
    Resume(Selection),
    /// Add or remove the labels of a monitor, or of all monitors with a given label.
    #[command(arg = Selection::label_arg(), mut_arg("names", label::describe_arguments))]
    Label(label::Options),
    /// List a monitor's latest check results.
    Results(results::Options),
    /// Show who changed a monitor, and what they changed.
    Changes(revisions::ChangesOptions),
    /// Undo a monitor's latest change, or restore an earlier revision.
    Revert(revisions::RevertOptions),
    /// List the certificates and domains that expire soon.
    Expiring(reviews::ExpiringOptions),
    /// List the monitors that alerted most often, by default in the last seven days.
    Top(reviews::TopOptions),
    /// Copy a monitor. Secrets are copied too, as long as they are sent to the same host.
    Clone(clone::Options),
    /// List the status pages, maintenance windows, silences and monitors that refer to a monitor.
    References {
        #[command(flatten)]
        monitors: MonitorSelector,
        #[command(flatten)]
        output: Output,
    },
    /// Run a monitor now, once from each region. Exits with code 8 unless it is up.
    Check {
        #[command(flatten)]
        monitors: MonitorSelector,
        #[command(flatten)]
        output: Output,
    },
    /// Run a TCP traceroute to the target from each region.
    Trace {
        #[command(flatten)]
        monitors: MonitorSelector,
        #[command(flatten)]
        output: Output,
    },
    /// Generate and print a new ping URL for a heartbeat monitor. The old URL stops working
    /// immediately.
    NewKey {
        /// Name or ID of the monitor.
        monitor: String,
        #[command(flatten)]
        output: Output,
    },
    /// Explain a monitor's state at a given time, and why notifications were or weren't sent.
    Explain(explain::Options),
}

/// Runs the selected subcommand.
pub(crate) async fn run(command: Command) -> Result<ExitCode> {
    match command {
        Command::Standard(verb) => verb.run().await,
        Command::Pause(selection) => set_enabled::<Monitor>(selection, false).await,
        Command::Resume(selection) => set_enabled::<Monitor>(selection, true).await,
        Command::Label(options) => label::run(options).await,
        Command::Results(options) => results::run(options).await,
        Command::Changes(options) => revisions::list(options).await,
        Command::Revert(options) => revisions::revert(options).await,
        Command::Expiring(options) => reviews::list_expiring(options).await,
        Command::Top(options) => reviews::list_top(options).await,
        Command::Clone(options) => clone::run(options).await,
        Command::References { monitors, output } => {
            let client = client()?;
            monitors
                .run_each(&client, output, async |id| references::run(&client, id, output).await)
                .await
        }
        Command::Check { monitors, output } => return check(&monitors, output).await,
        Command::Trace { monitors, output } => {
            let client = client()?;
            monitors
                .run_each(&client, output, async |id| paths::trace(&client, id, output).await)
                .await
        }
        Command::NewKey { monitor, output } => new_key::run(&monitor, output).await,
        Command::Explain(options) => explain::run(options).await,
    }?;
    Ok(ExitCode::SUCCESS)
}

async fn check(monitors: &MonitorSelector, output: Output) -> Result<ExitCode> {
    let client = client()?;
    let mut are_all_up = true;
    let run_check = async |id: &str| {
        let path = format!("monitors/{id}/check");
        are_all_up &=
            request_and_print(&client, &path, &json!({}), output).await? == ExitCode::SUCCESS;
        Ok(())
    };
    monitors.run_each(&client, output, run_check).await?;
    Ok(exit_code(are_all_up))
}
