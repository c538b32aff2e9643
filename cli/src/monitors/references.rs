//! The `hyperverge monitors references` command.

use crate::client::Client;
use crate::print::{self, row};
use crate::session::Output;
use anyhow::Result;
use hyperverge_api_types::MonitorReferences;
use serde_json::Value;

pub(super) async fn run(client: &Client, id: &str, output: Output) -> Result<()> {
    let response: Value = client.get(&format!("monitors/{id}/references")).await?;
    output.print(&response, print_table)
}

fn print_table(references: &MonitorReferences) {
    let rows: Vec<_> = references
        .items
        .iter()
        .map(|reference| row![reference.kind, reference.name, reference.id])
        .collect();
    print::table(&["KIND", "NAME", "ID"], &rows);
    if references.truncated {
        print::line("More dependent monitors are not shown.");
    }
}
