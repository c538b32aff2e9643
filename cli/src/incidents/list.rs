//! The `hyperverge incidents list` command.

use crate::print::{self, row};
use crate::session::{Output, client, encode_query_value, resolve_monitor_id};
use anyhow::Result;
use hyperverge_api_types::{Incident, Page};

/// Arguments for `hyperverge incidents list`.
#[derive(Debug, clap::Args)]
pub struct Options {
    /// Filter by state: open, acknowledged, resolved, or unresolved (open and acknowledged).
    #[arg(long)]
    state: Option<String>,
    /// Filter by monitor name or ID.
    #[arg(long)]
    monitor: Option<String>,
    /// Filter by incident group.
    #[arg(long, value_name = "ID")]
    group: Option<String>,
    /// Maximum number of incidents to show, from 1 to 200.
    #[arg(long, default_value_t = 50)]
    limit: u32,
    #[command(flatten)]
    output: Output,
}

pub(super) async fn run(options: Options) -> Result<()> {
    let client = client()?;
    let mut path = format!("incidents?limit={}", options.limit);
    if let Some(state) = &options.state {
        path.push_str(&format!("&state={}", encode_query_value(state)));
    }
    if let Some(monitor) = &options.monitor {
        path.push_str(&format!("&monitor={}", resolve_monitor_id(&client, monitor).await?));
    }
    if let Some(group) = &options.group {
        path.push_str(&format!("&group={}", encode_query_value(group)));
    }
    options.output.print(&client.get(&path).await?, print_table)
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
