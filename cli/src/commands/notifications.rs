//! Commands for notifications: `hyperverge channels`, `routes`, `silences`, `maintenance` and
//! `dead-letters`.

use super::{Named, Noun, labels};
use crate::print;
use crate::session::{Output, client};
use anyhow::Result;
use clap::Subcommand;
use serde_json::{Value, json};

const CHANNELS: Noun = Noun {
    path: "channels",
    one: "channel",
    name: "/name",
    columns: &[
        ("NAME", "/name"),
        ("KIND", "/kind"),
        ("DEFAULT", "/default"),
        ("ENABLED", "/enabled"),
        ("FAILING SINCE", "/failing_since"),
    ],
};
const ROUTES: Noun = Noun {
    path: "routes",
    one: "route",
    name: "/name",
    columns: &[("NAME", "/name"), ("MATCHES", "/match"), ("CHANNELS", "/channels")],
};
const SILENCES: Noun = Noun {
    path: "silences",
    one: "silence",
    name: "/comment",
    columns: &[("ID", "/id"), ("COMMENT", "/comment"), ("STATE", "/state"), ("ENDS", "/ends_at")],
};
const WINDOWS: Noun = Noun {
    path: "maintenance-windows",
    one: "maintenance window",
    name: "/name",
    columns: &[
        ("ID", "/id"),
        ("NAME", "/name"),
        ("STATE", "/state"),
        ("STARTS", "/starts_at"),
        ("ENDS", "/ends_at"),
    ],
};
const DEAD_LETTERS: Noun = Noun {
    path: "dead-letters",
    one: "dead letter",
    name: "/id",
    columns: &[
        ("ID", "/id"),
        ("CHANNEL", "/channel"),
        ("RECIPIENT", "/recipient"),
        ("SUMMARY", "/summary"),
        ("LAST ERROR", "/last_error"),
    ],
};

/// Commands for channels.
#[derive(Debug, Subcommand)]
pub enum ChannelsCommand {
    /// List all channels.
    List(Output),
    /// Send a test message, and print the answer of each recipient.
    Test(Named),
    /// Give a webhook a new signing secret, and print it.
    NewSecret {
        #[command(flatten)]
        named: Named,
        /// How long the old secret also stays valid, such as 24h.
        #[arg(long, value_name = "TIME", value_parser = span)]
        keep_old: Option<String>,
    },
    /// Delete a channel that no monitor and no route names.
    Delete(Named),
}

/// Commands for routes.
#[derive(Debug, Subcommand)]
pub enum RoutesCommand {
    /// List all routes.
    List(Output),
    /// Show who would be notified of an incident.
    Test {
        /// Name of the monitor that fails.
        #[arg(long)]
        monitor: Option<String>,
        /// Label of the incident, such as team=payments.
        #[arg(long, value_name = "NAME=VALUE")]
        label: Vec<String>,
        /// Severity of the incident: critical, warning or info.
        #[arg(long)]
        severity: Option<String>,
        #[command(flatten)]
        output: Output,
    },
    /// Delete a route.
    Delete(Named),
}

/// Commands for silences and for maintenance windows.
#[derive(Debug, Subcommand)]
pub enum HoldsCommand {
    /// List active, future and ended ones.
    List(Output),
    /// Suppress notifications for a time.
    Create {
        /// The reason, which others see.
        text: String,
        /// Name of a monitor. `*` means every monitor.
        #[arg(long)]
        monitor: Vec<String>,
        /// Monitors with this label, such as team=payments.
        #[arg(long, value_name = "NAME=VALUE")]
        label: Vec<String>,
        /// Start, RFC 3339. The default is now.
        #[arg(long, value_name = "TIME")]
        from: Option<String>,
        /// End, RFC 3339.
        #[arg(long, value_name = "TIME")]
        until: String,
    },
    /// End one now.
    End(Named),
}

/// Commands for dead letters.
#[derive(Debug, Subcommand)]
pub enum DeadLettersCommand {
    /// List notifications that could not be delivered.
    List(Output),
    /// Resend a notification.
    Resend(Named),
    /// Resend all notifications.
    ResendAll {
        /// Only notifications of this channel.
        #[arg(long)]
        channel: Option<String>,
    },
    /// Discard a notification.
    Discard(Named),
}

/// Allows only letters and digits, because the text becomes part of a URL. The server checks the rest.
fn span(text: &str) -> Result<String, String> {
    let fits = !text.is_empty() && text.chars().all(|c| c.is_ascii_alphanumeric());
    fits.then(|| text.to_owned()).ok_or_else(|| "must be a time such as 24h".to_owned())
}

impl ChannelsCommand {
    pub(crate) async fn run(self) -> Result<()> {
        match self {
            Self::List(output) => CHANNELS.list(output).await,
            Self::Test(named) => {
                let client = client()?;
                let id = CHANNELS.find(&client, &named.named).await?;
                let tested: Value = client.post(&format!("channels/{id}/test"), &json!({})).await?;
                for one in print::list(&tested, "/results") {
                    let said = match one["accepted"].as_bool() {
                        Some(true) => "received",
                        _ => print::at(one, "/error"),
                    };
                    print::line(format!("{} {said}", print::at(one, "/recipient")).trim());
                }
                Ok(())
            }
            Self::NewSecret { named, keep_old } => {
                let client = client()?;
                let id = CHANNELS.find(&client, &named.named).await?;
                let query = keep_old.map(|time| format!("?keep_old={time}")).unwrap_or_default();
                let path = format!("channels/{id}/rotate-secret{query}");
                let made: Value = client.post(&path, &json!({})).await?;
                print::line(print::at(&made, "/secret"));
                Ok(())
            }
            Self::Delete(named) => CHANNELS.act(&named, None, "deleted").await,
        }
    }
}

impl RoutesCommand {
    pub(crate) async fn run(self) -> Result<()> {
        match self {
            Self::List(output) => ROUTES.list(output).await,
            Self::Test { monitor, label, severity, output } => {
                let mut body = json!({ "monitor": monitor, "severity": severity });
                if !label.is_empty() {
                    body["labels"] = labels(&label)?;
                }
                let tested: Value = client()?.post("routes/test", &body).await?;
                if !output.printed(&tested) {
                    print::line(&notified(&tested));
                }
                Ok(())
            }
            Self::Delete(named) => ROUTES.act(&named, None, "deleted").await,
        }
    }
}

/// The channels that would get a notification, or why there are none.
fn notified(tested: &Value) -> String {
    let names = print::list(tested, "/channels");
    let names: Vec<&str> = names.iter().filter_map(|name| name.as_str()).collect();
    match names.is_empty() {
        true => format!("Nobody would be notified: {}", print::at(tested, "/why")),
        false => names.join(", "),
    }
}

/// Runs `hyperverge silences …`.
pub(crate) async fn silences(command: HoldsCommand) -> Result<()> {
    holds(command, &SILENCES, "comment").await
}

/// Runs `hyperverge maintenance …`.
pub(crate) async fn maintenance(command: HoldsCommand) -> Result<()> {
    holds(command, &WINDOWS, "name").await
}

async fn holds(command: HoldsCommand, noun: &Noun, field: &str) -> Result<()> {
    match command {
        HoldsCommand::List(output) => noun.list(output).await,
        HoldsCommand::Create { text, monitor, label, from, until } => {
            let matchers = json!({ "monitors": monitor, "labels": labels(&label)? });
            let mut body = json!({ "matchers": matchers, "starts_at": from, "ends_at": until });
            body[field] = json!(text);
            let made: Value = client()?.post(noun.path, &body).await?;
            print::line(&format!(
                "{} until {}",
                print::at(&made, "/id"),
                print::at(&made, "/ends_at")
            ));
            for name in print::list(&made, "/unknown_monitors") {
                print::line(&format!("No monitor is called {}", name.as_str().unwrap_or_default()));
            }
            Ok(())
        }
        HoldsCommand::End(named) => noun.act(&named, None, "ended").await,
    }
}

impl DeadLettersCommand {
    pub(crate) async fn run(self) -> Result<()> {
        match self {
            Self::List(output) => DEAD_LETTERS.list(output).await,
            Self::Resend(named) => DEAD_LETTERS.act(&named, Some("replay"), "resent").await,
            Self::ResendAll { channel } => {
                let body = json!({ "channel": channel });
                let sent: Value = client()?.post("dead-letters/replay", &body).await?;
                print::line(&format!("{} resent", sent["replayed"]));
                for name in print::list(&sent, "/disabled_channels") {
                    let name = name.as_str().unwrap_or_default();
                    print::line(&format!("The channel {name} is disabled. Enable it first"));
                }
                Ok(())
            }
            Self::Discard(named) => DEAD_LETTERS.act(&named, Some("discard"), "discarded").await,
        }
    }
}
