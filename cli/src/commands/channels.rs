//! The `hyperverge channels` commands.

use super::{Named, Resource, act, find, list};
use crate::check::exit_code;
use crate::fields;
use crate::print::{self, optional, row};
use crate::session::{Output, client, typed, with_query, yaml};
use anyhow::Result;
use clap::Subcommand;
use hyperverge_api_types::{Channel, ChannelTest, NewSecret, Page};
use serde::Deserialize;
use serde_json::{Value, json};
use std::process::ExitCode;

impl Resource for Channel {
    type List = Page<Self>;
    const PATH: &str = "channels";
    const NOUN: &str = "channel";
    const HEAD: &[&str] = &["NAME", "KIND", "DEFAULT", "ENABLED", "FAILING SINCE", "REMINDS"];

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
            optional(&self.failing_since),
            optional(&self.remind_every)
        ]
    }
}

/// Commands for channels.
#[derive(Debug, Subcommand)]
pub enum ChannelsCommand {
    /// List all channels.
    List(Output),
    /// Show a channel, without its secrets.
    Show {
        #[command(flatten)]
        named: Named,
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
        named: Named,
        /// Field to change, such as remind_every=1h. `remind_every=` restores the default.
        #[arg(long, value_name = "FIELD=VALUE", required = true)]
        set: Vec<String>,
        #[command(flatten)]
        output: Output,
    },
    /// Re-enable a disabled channel.
    Enable(Named),
    /// Disable a channel. Its notifications become dead letters.
    Disable(Named),
    /// Send a test message and print the result for each recipient. Exits with code 8 unless all
    /// accept it.
    Test {
        #[command(flatten)]
        named: Named,
        #[command(flatten)]
        output: Output,
    },
    /// Generate and print a new signing secret for a webhook.
    NewSecret {
        #[command(flatten)]
        named: Named,
        /// How long the old secret remains valid, such as 24h.
        #[arg(long, value_name = "TIME")]
        keep_old: Option<String>,
    },
    /// Delete a channel that isn't used by any monitor or route.
    Delete(Named),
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
            Self::List(output) => list::<Channel>(output).await,
            Self::Show { named, output } => {
                let channel = client()?.get(&path(&named).await?).await?;
                output.print(&channel, |channel| print::text(&yaml(channel)))
            }
            Self::Create { name, kind, set, output } => {
                let body = fields::set(json!({ "name": name, "kind": kind, "config": {} }), &set)?;
                output.print(&client()?.create_channel(&body).await?, saved)
            }
            Self::Edit { named, set, output } => {
                let (client, path) = (client()?, path(&named).await?);
                let body = change(&client.get(&path).await?, &set)?;
                output.print(&client.patch(&path, &body).await?, saved)
            }
            Self::Enable(named) => enable(&named, true).await,
            Self::Disable(named) => enable(&named, false).await,
            Self::Test { named, output } => return test(&named, output).await,
            Self::NewSecret { named, keep_old } => {
                let path = format!("{}/rotate-secret", path(&named).await?);
                let path = with_query(&path, [("keep_old", keep_old)]);
                print::line(&client()?.post::<NewSecret>(&path, &json!({})).await?.secret);
                Ok(())
            }
            Self::Delete(named) => act::<Channel>(&named, None, "deleted").await,
        }?;
        Ok(ExitCode::SUCCESS)
    }
}

async fn path(named: &Named) -> Result<String> {
    Ok(format!("channels/{}", find::<Channel>(&client()?, &named.named).await?))
}

/// Builds the PATCH body. The API replaces `config` and `templates` entirely, so their unchanged
/// fields are copied from `current`.
fn change(present: &Value, set: &[String]) -> Result<Value> {
    let mut body = json!({ "revision": present["revision"] });
    for section in ["config", "templates"] {
        if set.iter().any(|pair| pair.trim_start().starts_with(&format!("{section}."))) {
            body[section] = present[section].clone();
        }
    }
    fields::set(body, set)
}

fn saved(SavedChannel { id, name, secret }: &SavedChannel) {
    print::line(&format!("{id} {name}"));
    if let Some(secret) = secret {
        print::line(&format!("Signing secret, shown only once: {secret}"));
    }
}

async fn enable(named: &Named, enabled: bool) -> Result<()> {
    client()?.patch::<Value>(&path(named).await?, &json!({ "enabled": enabled })).await?;
    print::line(&format!("{}: {}", named.named, if enabled { "enabled" } else { "disabled" }));
    Ok(())
}

async fn test(named: &Named, output: Output) -> Result<ExitCode> {
    let answer = client()?.post(&format!("{}/test", path(named).await?), &json!({})).await?;
    output.print(&answer, |tested: &ChannelTest| {
        for one in &tested.results {
            let said = if one.accepted { "received".to_owned() } else { optional(&one.error) };
            print::line(format!("{} {said}", one.recipient).trim());
        }
    })?;
    Ok(exit_code(typed::<ChannelTest>(&answer)?.accepted))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn change_of_one_setting_keeps_the_others() {
        let present = json!({ "revision": 3, "templates": { "title": "t" },
            "config": { "token": "__redacted__", "channel": "#old" } });
        let expected =
            json!({ "revision": 3, "config": { "token": "__redacted__", "channel": "#new" } });
        assert_eq!(change(&present, &["config.channel=#new".to_owned()]).unwrap(), expected);
    }
}
