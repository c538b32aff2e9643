//! The `hyperverge failed-notifications` commands.

use crate::check::exit_code;
use crate::client::Client;
use crate::print::{self, display_or_empty, row};
use crate::resource::{
    Definition, Resource, ResourceArg, StandardVerbs, Verb, find_by_name, run_action,
};
use crate::session::{client, decode_and_warn};
use anyhow::Result;
use clap::Subcommand;
use hyperverge_api_types::{DeadLetter, ResendRequest, ResendResult};
use serde_json::{Value, json};
use std::process::ExitCode;

impl Resource for DeadLetter {
    const PATH: &str = "dead-letters";
    const TYPE_NAME: &str = "failed notification";
    const LIST_COMMAND: &str = "failed-notifications list";
    const COLUMNS: &[&str] = &["ID", "CHANNEL", "RECIPIENT", "SUMMARY", "LAST ERROR"];
    const DEFINITION: Definition = Definition {
        verbs: &[
            (Verb::List, "List notifications that could not be delivered"),
            (Verb::Show, "Show a failed notification"),
        ],
        ..Definition::DEFAULT
    };
    crate::resource::identified_by!(id, id);

    fn row(&self) -> Vec<String> {
        row![
            self.id,
            self.channel,
            self.recipient,
            self.summary,
            display_or_empty(&self.last_error)
        ]
    }

    /// Searches the list, because the API has no endpoint for a single failed notification.
    async fn fetch(client: &Client, name: &str) -> Result<Value> {
        Ok(json!(find_by_name::<Self>(client, name).await?))
    }
}

/// Commands for dead letters.
#[derive(Debug, Subcommand)]
pub(crate) enum DeadLettersCommand {
    #[command(flatten)]
    Standard(StandardVerbs<DeadLetter>),
    /// Resend a notification.
    Resend(ResourceArg),
    /// Resend all failed notifications.
    ResendAll {
        /// Only resend notifications for this channel.
        #[arg(long)]
        channel: Option<String>,
    },
    /// Discard a notification.
    #[command(visible_alias = "delete")]
    Discard(ResourceArg),
}

impl DeadLettersCommand {
    pub(crate) async fn run(self) -> Result<ExitCode> {
        match self {
            Self::Standard(verb) => verb.run().await?,
            Self::Resend(ResourceArg { name_or_id }) => {
                let client = client()?;
                let path = DeadLetter::resolve_path(&client, &name_or_id).await?;
                let response = client.post(&format!("{path}/replay"), &json!({})).await?;
                let DeadLetter { state, last_error, .. } = decode_and_warn(&response)?;
                let outcome = if last_error.is_some() { "failed" } else { &state };
                print::line(&format!("{name_or_id}: resent, {outcome}"));
                return Ok(exit_code(last_error.is_none()));
            }
            Self::ResendAll { channel } => {
                let body = ResendRequest { channel, from: None, to: None };
                let response = client()?.post("dead-letters/replay", &body).await?;
                let ResendResult { replayed, delivered, failed, .. } = decode_and_warn(&response)?;
                print::line(&format!("{replayed} resent: {delivered} delivered, {failed} failed"));
                return Ok(exit_code(failed == 0));
            }
            Self::Discard(selector) => {
                run_action::<DeadLetter>(&selector, Some("discard"), "discarded").await?;
            }
        }
        Ok(ExitCode::SUCCESS)
    }
}
