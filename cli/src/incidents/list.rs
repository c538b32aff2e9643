//! The `hyperverge incidents list` command.

use crate::print::{self, row};
use crate::session::{Output, client, in_query, monitor_id};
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
        path.push_str(&format!("&state={}", in_query(state)));
    }
    if let Some(monitor) = &options.monitor {
        path.push_str(&format!("&monitor={}", monitor_id(&client, monitor).await?));
    }
    if let Some(group) = &options.group {
        path.push_str(&format!("&group={}", in_query(group)));
    }
    options.output.print(&client.get(&path).await?, show)
}

fn show(page: &Page<Incident>) {
    let cells = |one: &Incident| {
        row![one.id, one.state, one.severity, one.scope, one.started_at, one.summary]
    };
    let rows: Vec<_> = page.items.iter().map(cells).collect();
    print::table(&["ID", "STATE", "SEVERITY", "SCOPE", "STARTED", "SUMMARY"], &rows);
}
