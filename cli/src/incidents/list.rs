//! The `hyperverge incidents list` command.

use crate::client::Paginator;
use crate::print::{self, row};
use crate::session::{Output, client, resolve_monitor_id, with_query};
use anyhow::Result;
use hyperverge_api_types::{Incident, Page};
use serde_json::json;

/// Arguments for `hyperverge incidents list`.
#[derive(Debug, clap::Args)]
pub struct Options {
    /// Filter by state: open, acknowledged, resolved, or unresolved (open and acknowledged).
    #[arg(long)]
    state: Option<String>,
    /// Filter by monitor name or ID.
    #[arg(long)]
    monitor: Option<String>,
    /// Filter by label, such as team=payments, or just team to match any value. If repeated, all
    /// labels must match.
    #[arg(long, value_name = "NAME=VALUE")]
    label: Vec<String>,
    /// Filter by incident group.
    #[arg(long, value_name = "ID")]
    group: Option<String>,
    /// Maximum number of incidents to show, from 1 to 200.
    #[arg(long, default_value_t = 50)]
    limit: usize,
    #[command(flatten)]
    output: Output,
}

pub(super) async fn run(options: Options) -> Result<()> {
    let client = client()?;
    let monitor = match &options.monitor {
        Some(monitor) => Some(resolve_monitor_id(&client, monitor).await?),
        None => None,
    };
    let labels = (!options.label.is_empty()).then(|| options.label.join(","));
    let filters = [
        ("state", options.state),
        ("monitor", monitor),
        ("group", options.group),
        ("label", labels),
    ];
    let path = with_query("incidents", filters);
    let page = Paginator::new(&client, &path).fetch_up_to(options.limit).await?;
    options.output.print(&json!(page), print_table)
}

fn print_table(page: &Page<Incident>) {
    let to_row = |incident: &Incident| {
        row![
            incident.id,
            incident.state,
            incident.severity,
            incident.scope,
            incident.started_at,
            incident.summary
        ]
    };
    let rows: Vec<_> = page.items.iter().map(to_row).collect();
    print::table(&["ID", "STATE", "SEVERITY", "SCOPE", "STARTED", "SUMMARY"], &rows);
}
