//! The `hyperverge monitors references` command.

use crate::print::{self, row};
use crate::session::{Output, client, monitor_id};
use anyhow::Result;
use hyperverge_api_types::MonitorReferences;
use serde_json::Value;

pub(super) async fn run(monitor: &str, output: Output) -> Result<()> {
    let client = client()?;
    let id = monitor_id(&client, monitor).await?;
    let answer: Value = client.get(&format!("monitors/{id}/references")).await?;
    output.print(&answer, show)
}

fn show(references: &MonitorReferences) {
    let rows: Vec<_> =
        references.items.iter().map(|one| row![one.kind, one.name, one.id]).collect();
    print::table(&["KIND", "NAME", "ID"], &rows);
    if references.truncated {
        print::line("More monitors depend on it.");
    }
}
