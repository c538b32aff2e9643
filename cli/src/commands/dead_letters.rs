//! The `hyperverge dead-letters` commands.

use super::{Resource, ResourceArg, list, run_action};
use crate::print::{self, display_or_empty, row};
use crate::session::{Output, client};
use anyhow::Result;
use clap::Subcommand;
use hyperverge_api_types::{DeadLetter, Page, ResendRequest, ResendResult};

impl Resource for DeadLetter {
    type List = Page<Self>;
    const PATH: &str = "dead-letters";
    const TYPE_NAME: &str = "dead letter";
    const COLUMNS: &[&str] = &["ID", "CHANNEL", "RECIPIENT", "SUMMARY", "LAST ERROR"];

    fn id(&self) -> String {
        self.id.to_string()
    }

    fn name(&self) -> String {
        self.id()
    }

    fn row(&self) -> Vec<String> {
        row![
            self.id,
            self.channel,
            self.recipient,
            self.summary,
            display_or_empty(&self.last_error)
        ]
    }
}

/// Commands for dead letters.
#[derive(Debug, Subcommand)]
pub enum DeadLettersCommand {
    /// List notifications that could not be delivered.
    List(Output),
    /// Resend a notification.
    Resend(ResourceArg),
    /// Resend all notifications.
    ResendAll {
        /// Only resend notifications for this channel.
        #[arg(long)]
        channel: Option<String>,
    },
    /// Discard a notification.
    Discard(ResourceArg),
}

impl DeadLettersCommand {
    pub(crate) async fn run(self) -> Result<()> {
        match self {
            Self::List(output) => list::<DeadLetter>(output).await,
            Self::Resend(selector) => {
                run_action::<DeadLetter>(&selector, Some("replay"), "resent").await
            }
            Self::ResendAll { channel } => {
                let body = ResendRequest { channel, from: None, to: None };
                let result: ResendResult = client()?.post("dead-letters/replay", &body).await?;
                print::line(&format!("{} resent", result.replayed));
                for name in result.disabled_channels {
                    print::line(&format!("The channel {name} is disabled. Enable it first"));
                }
                Ok(())
            }
            Self::Discard(selector) => {
                run_action::<DeadLetter>(&selector, Some("discard"), "discarded").await
            }
        }
    }
}
