//! The `hyperverge channels` commands.

use super::{ManagedListArgs, Resource, ResourceArg, resolve_id, run_action};
use crate::check::exit_code;
use crate::fields;
use crate::print::{self, display_or_empty, row};
use crate::session::{Output, client, decode_and_warn, decode_response, to_yaml, with_query};
use anyhow::Result;
use clap::Subcommand;
use hyperverge_api_types::{Channel, ChannelTest, NewSecret, Page};
use serde::Deserialize;
use serde_json::{Value, json};
use std::process::ExitCode;

impl Resource for Channel {
    type List = Page<Self>;
    const PATH: &str = "channels";
    const TYPE_NAME: &str = "channel";
    const COLUMNS: &[&str] = &["NAME", "KIND", "DEFAULT", "ENABLED", "FAILING SINCE", "REMINDS"];

    fn id(&self) -> String {
        self.id.to_string()
    }

    fn name(&self) -> String {
        self.name.clone()
    }

    fn row(&self) -> Vec<String> {
        row![
            self.name,
            self.kind,
            self.default,
            self.enabled,
            display_or_empty(&self.failing_since),
            display_or_empty(&self.remind_every)
        ]
    }
}

/// Commands for channels.
#[derive(Debug, Subcommand)]
pub enum ChannelsCommand {
    /// List all channels.
    List(ManagedListArgs),
    /// Show a channel, without its secrets.
    Show {
        #[command(flatten)]
        selector: ResourceArg,
        #[command(flatten)]
        output: Output,
    },
    /// Create a channel. For a webhook, print its signing secret.
    Create {
        name: String,
        /// Channel type, such as email, webhook or slack.
        #[arg(long = "type", alias = "kind", value_name = "KIND")]
        kind: String,
        /// Set any other field, such as config.to=ann@example.com or default=false.
        #[arg(long, value_name = "FIELD=VALUE")]
        set: Vec<String>,
        #[command(flatten)]
        output: Output,
    },
    /// Edit a channel.
    Edit {
        #[command(flatten)]
        selector: ResourceArg,
        /// Field to change, such as remind_every=1h. `remind_every=` restores the default.
        #[arg(long, value_name = "FIELD=VALUE", required = true)]
        set: Vec<String>,
        #[command(flatten)]
        output: Output,
    },
    /// Re-enable a disabled channel.
    Enable(ResourceArg),
    /// Disable a channel. Its notifications become dead letters.
    Disable(ResourceArg),
    /// Send a test message and print the result for each recipient. Exits with code 8 unless all
    /// accept it.
    Test {
        #[command(flatten)]
        selector: ResourceArg,
        #[command(flatten)]
        output: Output,
    },
    /// Generate and print a new signing secret for a webhook.
    NewSecret {
        #[command(flatten)]
        selector: ResourceArg,
        /// How long the old secret remains valid, such as 24h.
        #[arg(long, value_name = "TIME")]
        keep_old: Option<String>,
    },
    /// Delete a channel that isn't used by any monitor or route.
    Delete(ResourceArg),
}

/// The response to creating or updating a channel.
#[derive(Deserialize)]
struct SavedChannel {
    id: String,
    name: String,
    /// The signing secret, which is only returned when a webhook is created.
    secret: Option<String>,
}

impl ChannelsCommand {
    pub(crate) async fn run(self) -> Result<ExitCode> {
        match self {
            Self::List(args) => args.list::<Channel>().await,
            Self::Show { selector, output } => {
                let channel = client()?.get(&channel_path(&selector).await?).await?;
                output.print(&channel, |channel| print::text(&to_yaml(channel)))
            }
            Self::Create { name, kind, set, output } => {
                let body = fields::apply_assignments(
                    json!({ "name": name, "kind": kind, "config": {} }),
                    &set,
                )?;
                output
                    .print(&decode_and_warn(&client()?.create_channel(&body).await?)?, print_saved)
            }
            Self::Edit { selector, set, output } => {
                let client = client()?;
                let path = channel_path(&selector).await?;
                let body = build_patch(&client.get(&path).await?, &set)?;
                output.print(&decode_and_warn(&client.patch(&path, &body).await?)?, print_saved)
            }
            Self::Enable(selector) => set_enabled(&selector, true).await,
            Self::Disable(selector) => set_enabled(&selector, false).await,
            Self::Test { selector, output } => return send_test_message(&selector, output).await,
            Self::NewSecret { selector, keep_old } => {
                let path = format!("{}/rotate-secret", channel_path(&selector).await?);
                let path = with_query(&path, [("keep_old", keep_old)]);
                print::line(&client()?.post::<NewSecret>(&path, &json!({})).await?.secret);
                Ok(())
            }
            Self::Delete(selector) => run_action::<Channel>(&selector, None, "deleted").await,
        }?;
        Ok(ExitCode::SUCCESS)
    }
}

async fn channel_path(channel: &ResourceArg) -> Result<String> {
    Ok(format!("channels/{}", resolve_id::<Channel>(&client()?, &channel.name_or_id).await?))
}

/// Builds the PATCH body. The API replaces `config` and `templates` entirely, so their unchanged
/// fields are copied from `current_channel`.
fn build_patch(current_channel: &Value, assignments: &[String]) -> Result<Value> {
    let mut body = json!({ "revision": current_channel["revision"] });
    for section in ["config", "templates"] {
        if assignments.iter().any(|pair| pair.trim_start().starts_with(&format!("{section}."))) {
            body[section] = current_channel[section].clone();
        }
    }
    fields::apply_assignments(body, assignments)
}

fn print_saved(SavedChannel { id, name, secret }: &SavedChannel) {
    print::line(&format!("{id} {name}"));
    if let Some(secret) = secret {
        print::line(&format!("Signing secret, shown only once: {secret}"));
    }
}

async fn set_enabled(channel: &ResourceArg, enabled: bool) -> Result<()> {
    client()?.patch::<Value>(&channel_path(channel).await?, &json!({ "enabled": enabled })).await?;
    print::line(&format!(
        "{}: {}",
        channel.name_or_id,
        if enabled { "enabled" } else { "disabled" }
    ));
    Ok(())
}

async fn send_test_message(channel: &ResourceArg, output: Output) -> Result<ExitCode> {
    let response =
        client()?.post(&format!("{}/test", channel_path(channel).await?), &json!({})).await?;
    output.print(&response, |report: &ChannelTest| {
        for result in &report.results {
            let status = if result.accepted {
                "received".to_owned()
            } else {
                display_or_empty(&result.error)
            };
            print::line(format!("{} {status}", result.recipient).trim());
        }
    })?;
    Ok(exit_code(decode_response::<ChannelTest>(&response)?.accepted))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn editing_one_config_field_preserves_others() {
        let current = json!({ "revision": 3, "templates": { "title": "t" },
            "config": { "token": "__redacted__", "channel": "#old" } });
        let expected =
            json!({ "revision": 3, "config": { "token": "__redacted__", "channel": "#new" } });
        assert_eq!(build_patch(&current, &["config.channel=#new".to_owned()]).unwrap(), expected);
    }
}
