//! Converts Uptime Kuma notifications to channels.

use crate::channel::{Channel, Service};
use crate::imported::{Imported, title};
use crate::loose;
use serde_json::Value;
use std::collections::BTreeMap;

const SERVICES: [Service; 11] = [
    ("discord", "discord", &[("url", "discordWebhookUrl")]),
    ("GoogleChat", "google_chat", &[("url", "googleChatWebhookURL")]),
    ("mattermost", "mattermost", &[("url", "mattermostWebhookUrl")]),
    (
        "ntfy",
        "ntfy",
        &[("url", "ntfyserverurl"), ("topic", "ntfytopic"), ("token", "ntfyaccesstoken")],
    ),
    ("Opsgenie", "opsgenie", &[("api_key", "opsgenieApiKey"), ("region", "opsgenieRegion")]),
    (
        "PagerDuty",
        "pagerduty",
        &[("routing_key", "pagerdutyIntegrationKey"), ("url", "pagerdutyIntegrationUrl")],
    ),
    ("pushover", "pushover", &[("token", "pushoverapptoken"), ("user", "pushoveruserkey")]),
    ("slack", "slack_webhook", &[("url", "slackwebhookURL")]),
    ("smtp", "email", &[("to", "smtpTo")]),
    ("teams", "teams", &[("url", "webhookUrl")]),
    (
        "telegram",
        "telegram",
        &[
            ("token", "telegramBotToken"),
            ("chat_id", "telegramChatID"),
            ("topic_id", "telegramMessageThreadID"),
            ("url", "telegramServerUrl"),
        ],
    ),
];
/// Unsupported settings that are reported, because without them a channel would fail or reach
/// different recipients.
const NEEDED: [&str; 5] = ["ntfyusername", "mattermostchannel", "smtpBCC", "smtpCC", "threadId"];

/// Maps Uptime Kuma notification IDs to channel names.
pub(super) struct Channels(BTreeMap<String, String>);

impl Channels {
    pub(super) fn add(notifications: &[Value], imported: &mut Imported) -> Self {
        let mut names = BTreeMap::new();
        for entry in notifications {
            // Stored entries have their settings in a JSON string, whereas entries from the Uptime
            // Kuma API have them inline.
            let parsed = entry["config"].as_str().and_then(|text| serde_json::from_str(text).ok());
            let settings: Value = parsed.unwrap_or_else(|| entry.clone());
            let name = title(entry, "name", "channel");
            let channel = Channel::new(&SERVICES, &title(&settings, "type", ""), &settings);
            let channel = channel.map(|mut channel| {
                channel.enabled = loose::plain(&entry["active"]).unwrap_or(true);
                channel
            });
            let Some(channel) = imported.add_channel(&name, &name, channel) else {
                continue;
            };

            for key in NEEDED.iter().filter(|key| !loose::is_empty(&settings[key])) {
                imported.leave_out(&name, format!("the option `{key}`"));
            }
            names.insert(title(entry, "id", ""), channel);
        }
        Self(names)
    }

    /// Returns the channel names for `ids`, which is either an array or an object that maps each ID
    /// to whether it is enabled.
    pub(super) fn named(&self, ids: &Value) -> Vec<String> {
        let chosen = loose::plain::<BTreeMap<String, bool>>(ids)
            .map(|ids| ids.into_iter().filter_map(|(id, is_on)| is_on.then_some(id)).collect());
        let ids: Vec<String> = chosen.or_else(|| loose::plain(ids)).unwrap_or_default();
        self.0.iter().filter(|(id, _)| ids.contains(id)).map(|(_, name)| name.clone()).collect()
    }
}
