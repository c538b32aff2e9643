//! The `hyperverge monitors create`, `edit`, `pause`, `resume`, `delete` and `check` commands.

use crate::client::{ClientError, Monitor};
use crate::session::{Output, client, resolve_monitor_id, to_yaml};
use crate::{fields, print};
use anyhow::{Context, Result, bail};
use hyperverge_api_types::MonitorReferences;
use reqwest::StatusCode;
use serde_json::{Value, json};
use std::io::IsTerminal;
use std::process::{Command, ExitCode};

/// Arguments for `hyperverge monitors create`.
#[derive(Debug, clap::Args)]
pub struct CreateArgs {
    name: String,
    /// The URL to check, or another address suitable for the check type, such as
    /// db.example.com:5432.
    target: String,
    /// Set any other field, such as interval=30s or labels.team=payments.
    #[arg(long, value_name = "FIELD=VALUE")]
    set: Vec<String>,
    #[command(flatten)]
    output: Output,
}

/// Arguments for `hyperverge monitors edit`.
#[derive(Debug, clap::Args)]
pub struct EditArgs {
    /// Name or ID of the monitor.
    monitor: String,
    /// Field to change, such as interval=30s. `interval=` restores the default. Without --set, the
    /// monitor opens in $EDITOR.
    #[arg(long, value_name = "FIELD=VALUE")]
    set: Vec<String>,
    #[command(flatten)]
    output: Output,
}

pub(super) async fn create(options: CreateArgs) -> Result<()> {
    let mut body = fields::apply_assignments(json!({}), &options.set)?;
    body["name"] = json!(options.name);
    body["target"] = json!(options.target);
    let created: Value = client()?.post("monitors", &body).await?;
    options.output.print(&created, print_saved)
}

pub(super) async fn edit(options: EditArgs) -> Result<()> {
    let client = client()?;
    let id = resolve_monitor_id(&client, &options.monitor).await?;
    let path = format!("monitors/{id}");
    let updated: Value = if options.set.is_empty() {
        let current: Value = client.get(&path).await?;
        // The body includes the revision that was fetched, so the update can't overwrite a
        // concurrent change.
        client.put(&path, &edit_interactively(&current)?).await?
    } else {
        client.patch(&path, &fields::apply_assignments(json!({}), &options.set)?).await?
    };
    options.output.print(&updated, print_saved)
}

/// Pauses or resumes a monitor.
pub(super) async fn set_enabled(monitor: &str, enabled: bool) -> Result<()> {
    let client = client()?;
    let id = resolve_monitor_id(&client, monitor).await?;
    client.patch::<Value>(&format!("monitors/{id}"), &json!({ "enabled": enabled })).await?;
    print::line(&format!("{monitor} is {}", if enabled { "checked again" } else { "paused" }));
    Ok(())
}

pub(super) async fn delete(monitor: &str) -> Result<()> {
    let client = client()?;
    let id = resolve_monitor_id(&client, monitor).await?;
    let references = match client.get(&format!("monitors/{id}/references")).await {
        // Older control planes don't have the references endpoint.
        Err(ClientError::Problem { status: StatusCode::NOT_FOUND, .. }) => {
            MonitorReferences::default()
        }
        result => result?,
    };

    client.delete(&format!("monitors/{id}")).await?;
    print::line(&format!("{monitor} is deleted"));
    for reference in &references.items {
        print::line(&format!("Warning: {}", reference.warning()));
    }
    Ok(())
}

pub(super) async fn check(monitor: &str, output: Output) -> Result<ExitCode> {
    let client = client()?;
    let id = resolve_monitor_id(&client, monitor).await?;
    crate::check::request_and_print(&client, &format!("monitors/{id}/check"), &json!({}), output)
        .await
}

pub(super) fn print_saved(monitor: &Monitor) {
    print::line(&format!("{} {}", monitor.id, monitor.spec.name));
    for warning in &monitor.warnings {
        print::line(&format!("Warning: {warning}"));
    }
}

/// Opens the monitor in the user's editor, and returns the edited version.
fn edit_interactively(current: &Value) -> Result<Value> {
    if !std::io::stdin().is_terminal() {
        bail!("without a terminal, use --set FIELD=VALUE");
    }

    let editor = std::env::var("VISUAL")
        .or_else(|_| std::env::var("EDITOR"))
        .unwrap_or_else(|_| "vi".to_owned());
    let dir = tempfile::tempdir().context("creating a folder for the editor")?;
    let file = dir.path().join("monitor.yaml");
    std::fs::write(&file, to_yaml(current)).context("writing the monitor for the editor")?;

    // Run the editor through a shell, as Git does, because the variable may include arguments.
    let status = Command::new("sh")
        .args(["-c", "$0 \"$1\"", &editor])
        .arg(&file)
        .status()
        .context("starting the editor")?;
    if !status.success() {
        bail!("the editor ended with {status}; nothing was changed");
    }

    let text = std::fs::read_to_string(&file).context("reading the edited file")?;
    serde_saphyr::from_str(&text)
        .map_err(|error| hyperverge_import::format_yaml_error(&error))
        .map_err(|message| anyhow::anyhow!("the edited file is not YAML: {message}"))
}
