//! The `hyperverge monitors new-key` command.

use crate::print;
use crate::session::{Output, client, resolve_monitor_id};
use anyhow::Result;
use hyperverge_api_types::NewHeartbeatUrl;
use serde_json::json;

pub(super) async fn run(monitor: &str, output: Output) -> Result<()> {
    let client = client()?;
    let path =
        format!("monitors/{}/heartbeat/rotate-key", resolve_monitor_id(&client, monitor).await?);
    let response = client.post(&path, &json!({})).await?;
    output.print(&response, |rotated: &NewHeartbeatUrl| print::line(&rotated.url))
}
