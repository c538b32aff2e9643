//! The `hyperverge incidents post-mortem` command.

use super::IncidentArgs;
use crate::print;
use anyhow::Result;
use serde_json::json;

pub(super) async fn run(args: IncidentArgs) -> Result<()> {
    let (client, incident_path) = args.incident.resolve().await?;
    let path = format!("{incident_path}/post-mortem");
    let markdown = client.get_text(&path).await?;
    if !args.output.print_if_structured(&json!({ "markdown": markdown })) {
        print::text(&markdown);
    }
    Ok(())
}
