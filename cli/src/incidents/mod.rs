//! `hyperverge incidents`: one file for each command, with the one that undoes it.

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
    /// List the newest incidents.
    List(list::Options),
    /// Show an incident.
    Show(One),
    /// List every decision about an incident, in order.
    Timeline(One),
    /// Acknowledge an incident, which shows others that you take care of it.
    Ack(One),
    /// Undo an acknowledgement, so that reminders and escalation go on.
    Unack(One),
    /// Suppress the notifications of an incident for a time.
    Silence(silence::Options),
    /// End the silence of an incident.
    Unsilence(One),
    /// Show the next escalation and the next reminder.
    Next(One),
    /// Resolve a flapping incident now, if its monitor is up.
    Resolve(One),
    /// Write a comment into the timeline of an incident.
    Comment(comment::Options),
    /// Explain why an incident opened, who was notified, and why it resolved.
    Explain(One),
    /// Show a failed check with its answer, beside a check of a healthy region.
    Evidence(One),
    /// Print a post-mortem as Markdown, for you to complete.
    PostMortem(One),
}

/// One incident.
#[derive(Debug, clap::Args)]
pub struct One {
    #[command(flatten)]
    incident: named::Named,
    #[command(flatten)]
    output: Output,
}

/// Runs the command that was typed.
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
