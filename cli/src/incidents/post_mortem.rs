//! The `hyperverge incidents post-mortem` command.

use super::One;
use crate::print;
use anyhow::Result;
use serde_json::json;

pub(super) async fn run(one: One) -> Result<()> {
    let (client, incident) = one.incident.find().await?;
    let path = format!("{incident}/post-mortem");
    let markdown = client.get_text(&path).await?;
    if !one.output.printed(&json!({ "markdown": markdown })) {
        print::text(&markdown);
    }
    Ok(())
}
