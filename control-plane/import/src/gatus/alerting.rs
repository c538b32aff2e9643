//! Converts Gatus `alerting` providers to channels, and each endpoint's `alerts` to the monitor's
//! alerting policy.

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
/// Gatus's default number of failures needed to trigger an alert.
const FAILURES: u32 = 3;
/// Gatus's default number of successes needed to resolve an alert.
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

/// Maps each provider to the name of its imported channel, if any, and its `default-alert`
/// settings.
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

    /// Applies an endpoint's alerts to its monitor. A monitor has a single policy, so the lowest
    /// thresholds are used.
    pub(super) fn connect(&self, alerts: &Value, draft: &mut Draft) {
        let Some(alerts) = loose::plain::<Vec<Alert>>(alerts) else {
            return draft.leave_out("its alerts: name channels in `notify`, or create a route");
        };

        let (mut failures, mut successes) = (Vec::new(), Vec::new());
        for alert in alerts {
            // Skip alerts whose provider is not configured, as Gatus does.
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
