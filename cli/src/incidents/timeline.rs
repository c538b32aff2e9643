//! The `hyperverge incidents timeline` command.

use super::IncidentArgs;
use crate::print::{self, row};
use anyhow::Result;
use hyperverge_api_types::{IncidentEvent, Page};

pub(super) async fn run(args: IncidentArgs) -> Result<()> {
    let (client, incident_path) = args.incident.resolve().await?;
    let path = format!("{incident_path}/timeline?limit=200");
    args.output.print(&client.get(&path).await?, print_table)
}

fn print_table(page: &Page<IncidentEvent>) {
    let to_row = |event: &IncidentEvent| row![event.number, event.at, event.kind, event.summary];
    let rows: Vec<_> = page.items.iter().map(to_row).collect();
    print::table(&["NO", "AT", "KIND", "SUMMARY"], &rows);
}
