//! The `hyperverge secrets` commands.

use super::{ManagedListArgs, Resource, ResourceArg, resolve_id, run_action};
use crate::print::{self, display_or_empty, row};
use crate::session::{Output, client, decode_and_warn};
use anyhow::{Context, Result};
use clap::Subcommand;
use hyperverge_api_types::{NewNamedSecret, Page, Secret};
use hyperverge_control_core::secrets::named::MAX_VALUE_BYTES;
use serde::Serialize;
use std::io::{IsTerminal, Read};

impl Resource for Secret {
    type List = Page<Self>;
    const PATH: &str = "secrets";
    const TYPE_NAME: &str = "secret";
    const COLUMNS: &[&str] = &["NAME", "HOSTS", "SOURCE", "USES", "CHANGED", "FAILURE"];

    fn id(&self) -> String {
        self.id.to_string()
    }

    fn name(&self) -> String {
        self.name.clone()
    }

    fn row(&self) -> Vec<String> {
        let source = display_or_empty(&self.source);
        let failure = display_or_empty(&self.failure);
        row![self.name, self.hosts.join(","), source, self.uses, self.value_changed_at, failure]
    }
}

/// Commands for named secrets. Values are never passed as arguments, which other users on the host
/// could see.
#[derive(Debug, Subcommand)]
pub enum SecretsCommand {
    /// List all secrets, without their values.
    List(ManagedListArgs),
    /// Show a secret, and the monitors and channels that use it.
    Show {
        #[command(flatten)]
        selector: ResourceArg,
        #[command(flatten)]
        output: Output,
    },
    /// Create a secret. Without --source, its value is read from standard input.
    Create {
        name: String,
        /// Host or origin that the secret may be sent to. Can be repeated or comma-separated.
        #[arg(
            long = "host",
            alias = "hosts",
            value_name = "HOST",
            value_delimiter = ',',
            required = true
        )]
        hosts: Vec<String>,
        /// Location of the value in a secret manager: file:/PATH, vault:PATH#KEY or aws:NAME#KEY.
        #[arg(long)]
        source: Option<String>,
    },
    /// Replace a secret's value with one read from standard input.
    Rotate(ResourceArg),
    /// Change the hosts or the source of a secret.
    #[command(group(clap::ArgGroup::new("change").required(true).multiple(true)))]
    Set {
        #[command(flatten)]
        selector: ResourceArg,
        /// The complete list of hosts and origins that the secret may be sent to.
        #[arg(
            long = "host",
            alias = "hosts",
            value_name = "HOST",
            value_delimiter = ',',
            group = "change"
        )]
        hosts: Option<Vec<String>>,
        /// Location of the value in a secret manager.
        #[arg(long, group = "change")]
        source: Option<String>,
        /// Stop reading from the secret manager, and keep the current value.
        #[arg(long, group = "change", conflicts_with = "source")]
        no_source: bool,
    },
    /// Delete an unused secret.
    Delete(ResourceArg),
}

/// The body of `PATCH /secrets/{id}`.
#[derive(Default, Serialize)]
struct SecretChange {
    #[serde(skip_serializing_if = "Option::is_none")]
    hosts: Option<Vec<String>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    value: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    source: Option<Option<String>>,
}

impl SecretsCommand {
    pub(crate) async fn run(self) -> Result<()> {
        match self {
            Self::List(args) => args.list::<Secret>().await,
            Self::Show { selector, output } => {
                let client = client()?;
                let id = resolve_id::<Secret>(&client, &selector.name_or_id).await?;
                output.print(&client.get(&format!("secrets/{id}")).await?, print_secret)
            }
            Self::Create { name, hosts, source } => {
                let value = source.is_none().then(read_value).transpose()?;
                let body = NewNamedSecret { name, hosts, value, source };
                let Secret { name, .. } =
                    decode_and_warn(&client()?.post("secrets", &body).await?)?;
                print::line(&format!("Created. Use it as {{{{secret.{name}}}}}."));
                Ok(())
            }
            Self::Rotate(selector) => {
                update_secret(
                    &selector,
                    SecretChange { value: Some(read_value()?), ..Default::default() },
                )
                .await
            }
            Self::Set { selector, hosts, source, no_source } => {
                let source = (no_source || source.is_some()).then_some(source);
                update_secret(&selector, SecretChange { hosts, source, value: None }).await
            }
            Self::Delete(selector) => run_action::<Secret>(&selector, None, "deleted").await,
        }
    }
}

async fn update_secret(selector: &ResourceArg, change: SecretChange) -> Result<()> {
    let client = client()?;
    let id = resolve_id::<Secret>(&client, &selector.name_or_id).await?;
    let Secret { name, uses, .. } =
        decode_and_warn(&client.patch(&format!("secrets/{id}"), &change).await?)?;
    print::line(&format!("{name}: changed. Monitors and channels that use it: {uses}"));
    Ok(())
}

fn print_secret(secret: &Secret) {
    print::table(Secret::COLUMNS, &[secret.row()]);
    if !secret.used_by.is_empty() {
        let rows: Vec<_> =
            secret.used_by.iter().map(|usage| row![usage.name, usage.kind]).collect();
        print::line("");
        print::table(&["USED BY", "KIND"], &rows);
    }
}

fn read_value() -> Result<String> {
    let stdin = std::io::stdin();
    if stdin.is_terminal() {
        return crate::login::prompt_hidden("Value: ");
    }
    // Read beyond the limit, so that the control plane rejects an oversized value.
    std::io::read_to_string(stdin.take(2 * MAX_VALUE_BYTES as u64)).context("reading the value")
}
