//! Converts the providers in `alerting` to channels, and an endpoint's `alerts` to its policy.

use super::variables;
use crate::channel::{Channel, Service};
use crate::draft::Draft;
use crate::imported::Imported;
use crate::loose;
use hyperverge_protocol::monitor::Kind;
use serde::Deserialize;
use serde_json::Value;
use std::collections::BTreeMap;

const WEBHOOK: &[(&str, &str)] = &[("url", "webhook-url")];
const SERVICES: [Service; 11] = [
    ("discord", "discord", WEBHOOK),
    ("email", "email", &[("to", "to")]),
    ("googlechat", "google_chat", WEBHOOK),
    ("mattermost", "mattermost", WEBHOOK),
    ("ntfy", "ntfy", &[("url", "url"), ("topic", "topic"), ("token", "token")]),
    ("opsgenie", "opsgenie", &[("api_key", "api-key")]),
    ("pagerduty", "pagerduty", &[("routing_key", "integration-key")]),
    ("pushover", "pushover", &[("token", "application-token"), ("user", "user-key")]),
    ("slack", "slack_webhook", WEBHOOK),
    ("teams-workflows", "teams", WEBHOOK),
    (
        "telegram",
        "telegram",
        &[("token", "token"), ("chat_id", "id"), ("topic_id", "topic-id"), ("url", "api-url")],
    ),
];
/// Gatus's defaults for the failures that begin an alert, and the successes that end it.
const FAILURES: u32 = 3;
const SUCCESSES: u32 = 2;

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
struct Alert {
    r#type: String,
    enabled: Option<bool>,
    failure_threshold: Option<u32>,
    success_threshold: Option<u32>,
    provider_override: Option<Value>,
}

/// The channel, if there is one, and the `default-alert` of each provider.
pub(super) struct Providers(BTreeMap<String, (Option<String>, Alert)>);

impl Providers {
    pub(super) fn add(section: BTreeMap<String, Value>, imported: &mut Imported) -> Self {
        let mut providers = BTreeMap::new();
        for (word, mut settings) in section {
            let title = format!("alerting {word}");
            let channel = variables::rewrite(&mut settings).and_then(|()| {
                let mut channel = Channel::new(&SERVICES, &word, &settings)?;
                channel.has_variables = true;
                Ok(channel)
            });
            let name = imported.add_channel(&word, &title, channel);
            if name.is_some() && !loose::is_empty(&settings["overrides"]) {
                imported.leave_out(&title, "its overrides: create a route for each group");
            }
            let default = loose::plain(&settings["default-alert"]).unwrap_or_default();
            providers.insert(word, (name, default));
        }
        Self(providers)
    }

    /// A monitor has one policy, so the lowest thresholds of its alerts count.
    pub(super) fn connect(&self, alerts: &Value, draft: &mut Draft) {
        let Some(alerts) = loose::plain::<Vec<Alert>>(alerts) else {
            return draft.leave_out("its alerts: name channels in `notify`, or create a route");
        };
        let (mut failures, mut successes) = (Vec::new(), Vec::new());
        for alert in alerts {
            // Gatus ignores an alert without a provider.
            let Some((channel, default)) = self.0.get(&alert.r#type) else {
                continue;
            };
            if alert.enabled.or(default.enabled) == Some(false) {
                continue;
            }
            let threshold = |own: Option<u32>, shared| own.or(shared).filter(|count| *count > 0);
            let failed = threshold(alert.failure_threshold, default.failure_threshold);
            let succeeded = threshold(alert.success_threshold, default.success_threshold);
            failures.push(failed.unwrap_or(FAILURES));
            successes.push(succeeded.unwrap_or(SUCCESSES));
            let new = channel.clone().filter(|name| !draft.spec.notify.contains(name));
            draft.spec.notify.extend(new);
            if alert.provider_override.is_some() {
                draft.leave_out(format!("the `provider-override` of its alert `{}`", alert.r#type));
            }
        }
        if draft.spec.kind != Kind::Heartbeat {
            let policy = &mut draft.spec.policy;
            policy.fail_after = failures.into_iter().min().unwrap_or(policy.fail_after);
            policy.recover_after = successes.into_iter().min().unwrap_or(policy.recover_after);
        }
    }
}
