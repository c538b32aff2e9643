//! The `hyperverge deliveries` commands.

use super::{Newest, find};
use crate::client::{Page, Pages};
use crate::print::{self, optional, row};
use crate::session::{Output, client, typed, with_query};
use anyhow::Result;
use clap::Subcommand;
use hyperverge_api_types::Channel;
use serde::Deserialize;

/// Commands for deliveries.
#[derive(Debug, Subcommand)]
pub enum DeliveriesCommand {
    /// List the latest notifications and their delivery status for each recipient.
    List {
        /// Filter by channel.
        #[arg(long, value_name = "NAME")]
        channel: Option<String>,
        /// Filter by state: pending, delivered, dead, discarded or superseded.
        #[arg(long)]
        state: Option<String>,
        /// Only include notifications since this time, in RFC 3339 format.
        #[arg(long, value_name = "TIME")]
        since: Option<String>,
        #[command(flatten)]
        newest: Newest,
        #[command(flatten)]
        output: Output,
    },
}

/// The delivery fields shown in the table.
#[derive(Deserialize)]
struct Delivery {
    created_at: String,
    channel_id: String,
    recipient: String,
    subject: String,
    kind: String,
    state: String,
    attempts: u32,
    last_error: Option<String>,
}

const HEAD: &[&str] =
    &["TIME", "CHANNEL", "RECIPIENT", "SUBJECT", "KIND", "STATE", "ATTEMPTS", "LAST ERROR"];

impl DeliveriesCommand {
    pub(crate) async fn run(self) -> Result<()> {
        let Self::List { channel, state, since, newest, output } = self;
        let client = client()?;
        let channel = match channel {
            Some(named) => Some(find::<Channel>(&client, &named).await?),
            None => None,
        };

        let filters = [("channel", channel), ("state", state), ("since", since)];
        let answer = newest.read(&client, &with_query("deliveries", filters)).await?;
        if output.printed(&answer) {
            return Ok(());
        }

        let channels = Pages::of(&client, "channels").all::<Page<Channel>, Channel>().await?;
        let row = |one: &Delivery| {
            let channel = channels.iter().find(|channel| channel.id.to_string() == one.channel_id);
            let channel = channel.map_or("a deleted channel", |channel| &channel.name);
            let Delivery { created_at, recipient, subject, kind, state, attempts, .. } = one;
            let error = optional(&one.last_error);
            row![created_at, channel, recipient, subject, kind, state, attempts, error]
        };
        let page: Page<Delivery> = typed(&answer)?;
        print::table(HEAD, &page.items.iter().map(row).collect::<Vec<_>>());
        Ok(())
    }
}
