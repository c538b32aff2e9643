//! Creates the canary monitors and channels defined in [`crate::planted`] through the API.

use crate::planted::{PLANTED, Targets, channel, monitor};
use anyhow::{Context, Result, ensure};
use hyperverge_control_core::notification::ChannelKind;
use hyperverge_e2e::{Bed, WEBHOOK_CHANNEL};
use hyperverge_protocol::monitor::Kind;
use serde_json::{Value, json};
use strum::VariantArray;

pub(crate) const REGION: &str = "eu-west";

/// Creates the default channels, with `secret` in the webhook's URL.
pub(crate) async fn plant_webhook(bed: &Bed, secret: &str) -> Result<()> {
    bed.make_channels().await?;
    let url = format!("{}?token={secret}", bed.receiver()?.webhook_url(WEBHOOK_CHANNEL));
    let channel = format!("channels/{}", bed.id_of("channels", WEBHOOK_CHANNEL).await?);
    bed.client.patch::<Value>(&channel, &json!({ "config": { "url": url } })).await?;
    Ok(())
}

/// Creates a failing monitor for each kind and secret, and returns their names and IDs.
pub(crate) async fn plant_monitors(
    bed: &Bed,
    targets: &Targets,
    secrets: &[String],
) -> Result<Vec<(String, String)>> {
    let mut made = Vec::new();
    for kind in Kind::ALL {
        for (number, secret) in secrets.iter().enumerate() {
            let Some(mut spec) = monitor(kind, secret, targets) else { continue };
            spec["kind"] = json!(kind);
            let name = format!("{}-{number}", kind.as_str());
            let id = bed.make_monitor(&name, "2s", spec).await?;
            made.push((name, id));
        }
    }
    Ok(made)
}

/// Creates a channel for each kind and secret, sends a test notification through each, and returns
/// their IDs.
pub(crate) async fn plant_channels(
    bed: &Bed,
    targets: &Targets,
    secrets: &[String],
) -> Result<Vec<String>> {
    let mut ids = Vec::new();
    for kind in ChannelKind::VARIANTS {
        for (number, secret) in secrets.iter().enumerate() {
            let name = format!("{}-{number}", kind.as_str().replace('_', "-"));
            let config = channel(*kind, secret, targets);
            let new = json!({ "name": name, "kind": kind, "config": config });
            let made = bed.client.create_channel(&new).await.context(name)?;
            ensure!(!made.to_string().contains(PLANTED), "{made}");
            let id = made["id"].as_str().context("an id")?;
            send_test(bed, id).await?;
            ids.push(id.to_owned());
        }
    }
    Ok(ids)
}

/// Sends a test notification to a receiver that echoes it, and checks that the result contains no
/// canary.
pub(crate) async fn send_test(bed: &Bed, channel: &str) -> Result<()> {
    let tested: Value = bed.client.post(&format!("channels/{channel}/test"), &json!({})).await?;
    ensure!(!tested.to_string().contains(PLANTED), "{tested}");
    Ok(())
}
