//! The `hyperverge incidents ack` and `unack` commands.

use super::{One, show};
use anyhow::Result;
use serde_json::json;

pub(super) async fn run(one: One) -> Result<()> {
    let (client, incident) = one.incident.find().await?;
    let path = format!("{incident}/acknowledge");
    one.output.print(&client.post(&path, &json!({})).await?, show::show)
}

pub(super) async fn undo(one: One) -> Result<()> {
    let (client, incident) = one.incident.find().await?;
    client.delete(&format!("{incident}/acknowledge")).await?;
    one.output.print(&client.get(&incident).await?, show::show)
}
