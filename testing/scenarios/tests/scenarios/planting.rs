//! Creates the canary monitors and channels defined in [`crate::planted`] through the API.

use crate::planted::{CANARY, EchoTargets, channel_config, monitor_spec};
use anyhow::{Context, Result, ensure};
use hyperverge_control_core::notification::ChannelKind;
use hyperverge_e2e::{Testbed, WEBHOOK_CHANNEL};
use hyperverge_protocol::monitor::Kind;
use serde_json::{Value, json};
use strum::VariantArray;

pub(crate) const REGION: &str = "eu-west";

/// Creates the default channels, with `secret` in the webhook's URL.
pub(crate) async fn create_canary_webhook(testbed: &Testbed, secret: &str) -> Result<()> {
    testbed.create_channels().await?;
    let url = format!("{}?token={secret}", testbed.receiver()?.webhook_url(WEBHOOK_CHANNEL));
    let channel = format!("channels/{}", testbed.find_id("channels", WEBHOOK_CHANNEL).await?);
    testbed.client.patch::<Value>(&channel, &json!({ "config": { "url": url } })).await?;
    Ok(())
}

/// Creates a failing monitor for each kind and secret, and returns their names and IDs.
pub(crate) async fn create_canary_monitors(
    testbed: &Testbed,
    targets: &EchoTargets,
    secrets: &[String],
) -> Result<Vec<(String, String)>> {
    let mut monitors = Vec::new();
    for kind in Kind::ALL {
        for (number, secret) in secrets.iter().enumerate() {
            let Some(mut spec) = monitor_spec(kind, secret, targets) else { continue };
            spec["kind"] = json!(kind);
            let name = format!("{}-{number}", kind.as_str());
            let id = testbed.create_monitor(&name, "2s", spec).await?;
            monitors.push((name, id));
        }
    }
    Ok(monitors)
}

/// Creates a channel for each kind and secret, sends a test notification through each, and returns
/// their IDs.
pub(crate) async fn create_canary_channels(
    testbed: &Testbed,
    targets: &EchoTargets,
    secrets: &[String],
) -> Result<Vec<String>> {
    let mut ids = Vec::new();
    for kind in ChannelKind::VARIANTS {
        for (number, secret) in secrets.iter().enumerate() {
            let name = format!("{}-{number}", kind.as_str().replace('_', "-"));
            let config = channel_config(*kind, secret, targets);
            let request = json!({ "name": name, "kind": kind, "config": config });
            let channel = testbed.client.create_channel(&request).await.context(name)?;
            ensure!(!channel.to_string().contains(CANARY), "{channel}");
            let id = channel["id"].as_str().context("an id")?;
            send_test_notification(testbed, id).await?;
            ids.push(id.to_owned());
        }
    }
    Ok(ids)
}

/// Sends a test notification to a receiver that echoes it, and checks that the result doesn't leak
/// a test secret.
pub(crate) async fn send_test_notification(testbed: &Testbed, channel: &str) -> Result<()> {
    let result: Value =
        testbed.client.post(&format!("channels/{channel}/test"), &json!({})).await?;
    ensure!(!result.to_string().contains(CANARY), "{result}");
    Ok(())
}
