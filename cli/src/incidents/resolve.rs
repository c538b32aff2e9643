//! The `hyperverge incidents resolve` command.

use super::{One, show};
use anyhow::Result;
use serde_json::json;

pub(super) async fn run(one: One) -> Result<()> {
    let (client, incident) = one.incident.find().await?;
    one.output.print(&client.post(&format!("{incident}/resolve"), &json!({})).await?, show::show)
}
