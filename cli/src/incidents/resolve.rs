//! The `hyperverge incidents resolve` command.

use super::{IncidentArgs, show};
use anyhow::Result;
use serde_json::json;

pub(super) async fn run(args: IncidentArgs) -> Result<()> {
    let (client, incident_path) = args.incident.resolve().await?;
    args.output.print(
        &client.post(&format!("{incident_path}/resolve"), &json!({})).await?,
        show::print_incident,
    )
}
