//! A fallback channel whose settings an agent has stored and used for a test message.

use crate::installation::api::TIMEOUT;
use crate::installation::format_2::string_field;
use crate::installation::{RECORDED_TARGET_IP, REGIONS};
use crate::{Testbed, targets};
use anyhow::{Result, ensure};
use hyperverge_cli::wait::{PollStatus, poll_until};
use serde_json::{Value, json};

const CHANNEL: &str = "pager";

/// Returns the channel's signing secret.
pub(super) async fn create(testbed: &Testbed) -> Result<String> {
    let address = targets::start_tcp_server(RECORDED_TARGET_IP, |_| {
        "HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n".to_owned()
    })?;
    let channel = json!({
        "name": CHANNEL,
        "kind": "webhook",
        "config": { "url": format!("http://{address}/{CHANNEL}") },
        "default": false,
        "send_resolved": false,
        "fallback": { "regions": [REGIONS[0]], "after": "10m", "all_monitors": true },
    });
    let secret = string_field(&testbed.client.create_channel(&channel).await?, "secret")?;
    send_test(testbed).await?;
    Ok(secret)
}

/// Checks that the agent accepts a new URL, and signs its messages with the original secret.
pub(super) async fn check(testbed: &Testbed, secret: &str) -> Result<()> {
    let receiver = testbed.receiver()?;
    receiver.set_secret(CHANNEL, secret)?;
    let change = json!({ "config": { "url": receiver.webhook_url(CHANNEL) } });
    testbed.client.patch::<Value>(&format!("channels/{CHANNEL}"), &change).await?;
    send_test(testbed).await?;

    let mut webhooks = receiver.webhooks()?;
    webhooks.retain(|webhook| webhook.channel == CHANNEL);
    ensure!(
        webhooks.len() == 2,
        "the control plane and the agent should each send one message: {webhooks:?}"
    );
    Ok(())
}

/// Waits until the agent has the channel's current settings, and then tests the channel.
async fn send_test(testbed: &Testbed) -> Result<()> {
    poll_until("the fallback agent is ready", TIMEOUT, async || {
        let status: Value = testbed.client.get("fallback").await?;
        let mut agents = status["channels"][0]["agents"].as_array().into_iter().flatten();
        // An agent that tried the recorded URL is `failing` until a test of the new URL succeeds.
        Ok(if agents.any(|agent| agent["state"] == "ready" || agent["state"] == "failing") {
            PollStatus::Ready(())
        } else {
            PollStatus::Pending(status.to_string())
        })
    })
    .await?;

    let result: Value =
        testbed.client.post(&format!("channels/{CHANNEL}/test"), &json!({})).await?;
    ensure!(result["accepted"] == true, "the fallback channel's test failed: {result}");
    Ok(())
}
