//! The `hyperverge incidents` commands. Each module implements one command, along with its inverse
//! if it has one.

mod ack;
mod comment;
mod evidence;
mod explain;
mod follow_ups;
mod list;
mod named;
mod post_mortem;
mod resolve;
mod show;
mod silence;
mod timeline;

use crate::session::Output;
use anyhow::Result;
use clap::Subcommand;

/// Commands for incidents.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// List the latest incidents.
    List(list::Options),
    /// Show an incident.
    Show(One),
    /// List every decision about an incident, in order.
    Timeline(One),
    /// Acknowledge an incident to show that you are working on it.
    Ack(One),
    /// Undo an acknowledgement, resuming reminders and escalation.
    Unack(One),
    /// Temporarily suppress an incident's notifications.
    Silence(silence::Options),
    /// End an incident's silence.
    Unsilence(One),
    /// Show the next escalation and the next reminder.
    Next(One),
    /// Resolve a flapping incident now, if its monitor is up.
    Resolve(One),
    /// Add a comment to an incident's timeline.
    Comment(comment::Options),
    /// Explain why an incident opened, who was notified, and why it resolved.
    Explain(One),
    /// Compare a failed check and its response with a check from a healthy region.
    Evidence(One),
    /// Print a draft post-mortem in Markdown.
    PostMortem(One),
}

/// Arguments for commands that act on a single incident.
#[derive(Debug, clap::Args)]
pub struct One {
    #[command(flatten)]
    incident: named::Named,
    #[command(flatten)]
    output: Output,
}

/// Runs the selected subcommand.
pub async fn run(command: Command) -> Result<()> {
    match command {
        Command::List(options) => list::run(options).await,
        Command::Show(one) => show::run(one).await,
        Command::Timeline(one) => timeline::run(one).await,
        Command::Ack(one) => ack::run(one).await,
        Command::Unack(one) => ack::undo(one).await,
        Command::Silence(options) => silence::run(options).await,
        Command::Unsilence(one) => silence::end(one).await,
        Command::Next(one) => follow_ups::run(one).await,
        Command::Resolve(one) => resolve::run(one).await,
        Command::Comment(options) => comment::run(options).await,
        Command::Explain(one) => explain::run(one).await,
        Command::Evidence(one) => evidence::run(one).await,
        Command::PostMortem(one) => post_mortem::run(one).await,
    }
}
