//! The `hyperverge monitors changes` and `monitors revert` commands.

use super::selector::{MonitorSelector, Selected};
use crate::client::{Client, ClientError, Monitor, Page, Paginator};
use crate::commands::limit::{LimitArgs, note_if_truncated};
use crate::fields;
use crate::print::{self, count_of, format_value, row};
use crate::resource::{confirm_bulk, describe_replacement, mark_removed, validate_patch};
use crate::session::{Output, client, decode_and_warn, not_found};
use anyhow::{Context, Result, bail, ensure};
use hyperverge_api_types::MonitorRevision;
use hyperverge_control_core::secrets::MUST_BE_REENTERED;
use hyperverge_protocol::problem::FieldProblem;
use reqwest::StatusCode;
use serde_json::{Value, json};

/// Arguments for `hyperverge monitors changes`.
#[derive(Debug, clap::Args)]
pub(crate) struct ChangesOptions {
    #[command(flatten)]
    monitors: MonitorSelector,
    #[command(flatten)]
    limit: LimitArgs,
    #[command(flatten)]
    output: Output,
}

pub(super) async fn list(ChangesOptions { monitors, limit, output }: ChangesOptions) -> Result<()> {
    let client = client()?;
    let print_changes = async |id: &str| {
        let page = limit.fetch(&client, &format!("monitors/{id}/revisions")).await?;
        output.print(&json!(page), print_table)?;
        note_if_truncated(&page);
        Ok(())
    };
    monitors.run_each(&client, output, print_changes).await
}

fn print_table(page: &Page<MonitorRevision>) {
    let rows: Vec<_> = page.items.iter().map(revision_row).collect();
    print::table(&["REVISION", "TIME", "CHANGED BY", "CHANGES"], &rows);
}

fn revision_row(item: &MonitorRevision) -> Vec<String> {
    let describe = |(field, values): (&String, &Value)| match field.as_str() {
        _ if field == "secrets" || field.starts_with("secret.") => format!("{field} updated"),
        _ => format!("{field} {} -> {}", format_value(&values[0]), format_value(&values[1])),
    };
    let changes = match item.revision {
        1 => "created".to_owned(),
        _ if item.changes.is_empty() => "oldest stored revision".to_owned(),
        _ => item.changes.iter().map(describe).collect::<Vec<_>>().join(", "),
    };
    row![item.revision, item.created_at, item.actor.as_deref().unwrap_or("-"), changes]
}

/// Arguments for `hyperverge monitors revert`.
#[derive(Debug, clap::Args)]
pub(crate) struct RevertOptions {
    #[command(flatten)]
    monitors: MonitorSelector,
    /// The revision to restore, as listed by `monitors changes`. Defaults to the latest revision
    /// with different settings.
    #[arg(long, value_name = "REVISION", conflicts_with = "label")]
    to: Option<i64>,
    /// Also set an API field, such as a secret that must be re-entered. Can be repeated.
    #[arg(long, value_name = "FIELD=VALUE")]
    set: Vec<String>,
    /// Preview the changes without applying them.
    #[arg(long)]
    dry_run: bool,
    /// Skip the confirmation prompt for monitors that are selected by label.
    #[arg(short, long)]
    yes: bool,
}

/// An edit that restores a monitor's earlier settings.
struct Revert {
    monitor: Selected,
    revision: i64,
    request: Value,
}

pub(super) async fn revert(options: RevertOptions) -> Result<()> {
    let client = client()?;
    let assignments = fields::parse_assignments(&options.set)?;
    let mut reverts = Vec::new();
    for monitor in options.monitors.resolve(&client).await? {
        match plan(&client, &monitor, options.to).await? {
            Some(Plan { revision, current, spec }) => {
                let request = fields::apply(spec, assignments.clone());
                if options.dry_run {
                    let patch = mark_removed(&current, &request);
                    validate_patch::<Monitor>(
                        &client,
                        &monitor.id,
                        &without_unchanged(patch, &current),
                    )
                    .await?;
                }
                reverts.push(Revert { monitor, revision, request });
            }
            None if options.monitors.is_by_label() => {
                print::line(&format!("{}: no earlier settings", monitor.name));
            }
            None => bail!("{} has no earlier revision with different settings", monitor.name),
        }
    }

    if options.dry_run {
        print::line(&format!("Dry run: {} would be reverted.", count_of(reverts.len(), "monitor")));
        return Ok(());
    }
    if options.monitors.is_by_label() && !reverts.is_empty() {
        confirm_bulk(&format!("revert {}", count_of(reverts.len(), "monitor")), options.yes)?;
    }

    for (done, Revert { monitor, revision, request }) in reverts.iter().enumerate() {
        let result = client.put(&format!("monitors/{}", monitor.id), request).await;
        let response = result.inspect_err(|error| {
            if matches!(error, ClientError::Problem { errors, .. } if errors.iter().any(needs_secret)) {
                print::stderr_line("To enter a secret, add --set FIELD=-.");
            }
            let progress = format!("{done} of {}", count_of(reverts.len(), "monitor"));
            print::stderr_line(&format!("Could not revert {}; reverted {progress}.", monitor.name));
        })?;
        decode_and_warn::<Value>(&response)?;
        print::line(&format!("{}: restored the settings of revision {revision}", monitor.name));
    }
    Ok(())
}

fn needs_secret(error: &FieldProblem) -> bool {
    error.rule.starts_with(MUST_BE_REENTERED)
}

fn without_unchanged(mut patch: Value, current: &Value) -> Value {
    if let Some(fields) = patch.as_object_mut() {
        fields.retain(|field, value| current[field] != *value);
    }
    patch
}

/// The revision to restore, with the current settings and the request that replaces them.
struct Plan {
    revision: i64,
    current: Value,
    spec: Value,
}

/// Prints a preview of a revert, and returns its plan.
async fn plan(client: &Client, monitor: &Selected, wanted: Option<i64>) -> Result<Option<Plan>> {
    let Selected { id, name } = monitor;
    let path = format!("monitors/{id}/revisions");
    let stored: Value = client.get(&format!("monitors/{id}")).await.inspect_err(|error| {
        if matches!(error, ClientError::Problem { status: StatusCode::NOT_FOUND, .. }) {
            print::stderr_line(&format!(
                "A deleted monitor can't be restored. To find its settings, run \
                 `hyperverge audit-log list --subject {name} -o yaml`."
            ));
        }
    })?;
    let revisions = Paginator::new(client, &path).fetch_all_json().await?;
    let current = revisions.first().context("the monitor has no revisions")?;
    let position = match wanted {
        None => revisions.iter().position(|item| item["spec"] != current["spec"]),
        Some(number) => {
            let position = revisions.iter().position(|item| item["revision"] == number);
            let detail = format!(
                "{name} has no revision {number}. See `hyperverge monitors changes {name}`"
            );
            Some(position.ok_or_else(|| not_found(&detail))?)
        }
    };
    let Some(position) = position else { return Ok(None) };

    let target = &revisions[position];
    ensure!(target["spec"] != current["spec"], "{name} already has the settings of that revision");

    print::line(&describe_replacement(name, &current["spec"], &target["spec"]));
    if let Some(source) = stored["source"].as_str() {
        print::stderr_line(&format!(
            "Warning: {name} is managed as code ({source}). Revert its file too, or the next apply \
             will overwrite this edit."
        ));
    }

    // The current revision's number makes the request fail if somebody else edits the monitor first.
    let mut request = target["spec"].clone();
    request["revision"] = current["revision"].clone();
    let revision = target["revision"].as_i64().unwrap_or_default();
    Ok(Some(Plan { revision, current: current["spec"].clone(), spec: request }))
}
