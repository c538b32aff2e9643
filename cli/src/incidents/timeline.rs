//! The `hyperverge incidents timeline` command.

use super::One;
use crate::print::{self, row};
use anyhow::Result;
use hyperverge_api_types::{IncidentEvent, Page};

pub(super) async fn run(one: One) -> Result<()> {
    let (client, incident) = one.incident.find().await?;
    let path = format!("{incident}/timeline?limit=200");
    one.output.print(&client.get(&path).await?, show)
}

fn show(page: &Page<IncidentEvent>) {
    let cells = |event: &IncidentEvent| row![event.number, event.at, event.kind, event.summary];
    let rows: Vec<_> = page.items.iter().map(cells).collect();
    print::table(&["NO", "AT", "KIND", "SUMMARY"], &rows);
}
