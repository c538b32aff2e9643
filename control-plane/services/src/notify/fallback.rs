//! Decrypts a fallback channel, and renders the requests that an agent sends to it.

use super::config::DecryptedChannel;
use hyperverge_control_base::keys::Keys;
use hyperverge_control_core::fallback::{ChannelTemplates, FallbackSettings, TestRequest};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::channels::Channel;
use hyperverge_control_store::fallback::plans::PlanHolder;
use hyperverge_protocol::wire::FallbackReceiver;
use tracing::warn;

/// Returns the channel's receivers with their credentials, or `None` if the channel can't be
/// decrypted.
pub fn render_fallback_receivers(
    keys: &Keys,
    channel: &Channel,
    settings: &FallbackSettings,
    agent: &PlanHolder,
    tests: &[TestRequest],
    now: Timestamp,
) -> Option<Vec<FallbackReceiver>> {
    let decrypted = DecryptedChannel::decrypt(keys, channel, now)
        .inspect_err(|error| warn!(channel = channel.name, %error, "skipping a fallback channel"))
        .ok()?;
    let templates = ChannelTemplates {
        id: channel.id,
        name: &channel.name,
        config: &decrypted.config,
        settings,
        send_resolved: channel.send_resolved,
        time_zone: channel.time_zone.as_deref(),
        region: &agent.region,
        agent_id: &agent.id,
    };

    let mut receivers = templates.render(tests, now);
    for receiver in &mut receivers {
        receiver.keys = decrypted.signing_keys.as_ref().map(|keys| keys.0.clone());
    }
    Some(receivers)
}
