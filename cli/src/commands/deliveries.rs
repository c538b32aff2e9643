//! The `hyperverge deliveries` commands.

use super::limit::{LimitArgs, note_if_truncated};
use crate::client::{Page, Paginator};
use crate::print::{self, display_or_empty, row};
use crate::resource::Resource;
use crate::session::{Output, client, decode_response, with_query};
use crate::times;
use anyhow::Result;
use clap::Subcommand;
use hyperverge_api_types::Channel;
use serde::Deserialize;
use serde_json::json;

/// Commands for deliveries.
#[derive(Debug, Subcommand)]
pub(crate) enum DeliveriesCommand {
    /// List the latest notifications and their delivery status for each recipient.
    List {
        /// Filter by channel.
        #[arg(long, value_name = "NAME")]
        channel: Option<String>,
        /// Filter by state: pending, delivered, dead (failed), discarded or superseded.
        #[arg(long)]
        state: Option<String>,
        /// Only include notifications since this time, such as 2027-01-31 or 7d.
        #[arg(long, value_name = "TIME", value_parser = times::expand_past)]
        since: Option<String>,
        #[command(flatten)]
        limit: LimitArgs,
        #[command(flatten)]
        output: Output,
    },
}

/// The delivery fields shown in the table.
#[derive(Deserialize)]
struct Delivery {
    created_at: String,
    settled_at: Option<String>,
    channel_id: String,
    recipient: String,
    subject: String,
    kind: String,
    #[serde(default)]
    handover: bool,
    state: String,
    attempts: u32,
    last_error: Option<String>,
}

const COLUMNS: &[&str] =
    &["TIME", "CHANNEL", "RECIPIENT", "SUBJECT", "KIND", "STATE", "ATTEMPTS", "LAST ERROR"];

impl DeliveriesCommand {
    pub(crate) async fn run(self) -> Result<()> {
        let Self::List { channel, state, since, limit, output } = self;
        let client = client()?;
        let channel = match channel {
            Some(name) => Some(Channel::resolve_id(&client, &name).await?),
            None => None,
        };

        let filters = [("channel", channel), ("state", state), ("since", since)];
        let fetched = limit.fetch(&client, &with_query("deliveries", filters)).await?;
        let response = json!({ "items": fetched.items });
        if output.print_if_structured(&response) {
            note_if_truncated(&fetched);
            return Ok(());
        }

        let channels = Paginator::new(&client, "channels").fetch_all::<Channel>().await?;
        let row = |delivery: &Delivery| {
            let channel =
                channels.iter().find(|channel| channel.id.to_string() == delivery.channel_id);
            let channel = channel.map_or("a deleted channel", |channel| &channel.name);
            let Delivery { recipient, subject, state, attempts, .. } = delivery;
            let time = delivery.settled_at.as_ref().unwrap_or(&delivery.created_at);
            let kind = if delivery.handover { "handover" } else { &delivery.kind };
            let error = display_or_empty(&delivery.last_error);
            row![time, channel, recipient, subject, kind, state, attempts, error]
        };
        let page: Page<Delivery> = decode_response(&response)?;
        print::table(COLUMNS, &page.items.iter().map(row).collect::<Vec<_>>());
        note_if_truncated(&fetched);
        Ok(())
    }
}
