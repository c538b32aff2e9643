//! The `pagerduty` channel, which triggers and resolves one alert per incident through the Events
//! API v2.

use super::webhook::check_url;
use super::words::{Urgency, ended_at, fitted, page, page_label, urgency};
use super::{Channel, FieldForm, KindInfo, SecretText, check_key};
use crate::notification::limits::PAGERDUTY_SUMMARY_CHARS;
use crate::notification::{AttemptResult, Content, HttpAnswer, HttpRequest, Outgoing, Payload};
use crate::secrets::Form;
use hyperverge_protocol::json::trimmed;
use hyperverge_protocol::problem::FieldProblem;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PagerDutyConfig {
    /// The integration key of an Events API v2 integration.
    #[serde(deserialize_with = "trimmed")]
    pub routing_key: String,
    /// The base URL of the Events API. Accounts in the EU need to override the default.
    #[serde(default = "pagerduty", deserialize_with = "trimmed")]
    pub url: String,
}

fn pagerduty() -> String {
    "https://events.pagerduty.com".to_owned()
}

impl PagerDutyConfig {
    pub(super) const INFO: KindInfo = KindInfo {
        example: r#"{"routing_key": "R0123…"}"#,
        fields: &[("routing_key", FieldForm::Key), ("url", FieldForm::Optional(&FieldForm::Url))],
        // Alerts are resolved individually, so they can't be combined into a digest.
        is_read: false,
        ..KindInfo::PLAIN
    };

    fn request(&self, mut event: Value) -> HttpRequest {
        let url = format!("{}/v2/enqueue", self.url.trim_end_matches('/'));
        event["routing_key"] = json!(self.routing_key);
        HttpRequest::new(url, &event)
    }
}

impl Channel for PagerDutyConfig {
    fn check(&self) -> Vec<FieldProblem> {
        let mut problems = check_url(&self.url);
        problems.extend(check_key("config.routing_key", &self.routing_key));
        problems
    }

    fn secrets(&mut self) -> Vec<SecretText<'_>> {
        let text = &mut self.routing_key;
        vec![SecretText { field: "config.routing_key".into(), form: Form::Secret, text }]
    }

    fn destination(&self) -> Option<&str> {
        Some(&self.url)
    }

    fn payload(&self, outgoing: &Outgoing) -> Payload {
        Payload::Http(self.request(event(outgoing)))
    }

    /// Resolves the alert created by a test notification.
    fn follow_up(&self, outgoing: &Outgoing) -> Option<HttpRequest> {
        let is_test = matches!(outgoing.content, Content::Test { .. });
        is_test.then(|| self.request(resolve(&test_key(outgoing))))
    }

    fn judge(&self, answer: HttpAnswer) -> AttemptResult {
        answer.refused_by_status()
    }
}

fn test_key(outgoing: &Outgoing) -> String {
    format!("test-{}", outgoing.id)
}

fn resolve(key: &str) -> Value {
    json!({ "event_action": "resolve", "dedup_key": key })
}

fn event(outgoing: &Outgoing) -> Value {
    let words = &outgoing.message;
    let (key, source) = match &outgoing.content {
        Content::Notice(notice, _) => {
            (notice.incident_id.to_string(), notice.target.as_ref().unwrap_or(&notice.subject.name))
        }
        Content::Test { .. } => (test_key(outgoing), &outgoing.channel_name),
    };
    let severity = match urgency(outgoing) {
        _ if ended_at(outgoing).is_some() => return resolve(&key),
        Urgency::Critical => "critical",
        Urgency::Warning => "warning",
        Urgency::Info | Urgency::Good => "info",
    };

    let mut details: Map<String, Value> =
        words.facts.iter().map(|fact| (fact.label.to_owned(), json!(fact.text))).collect();
    for (name, list) in [("Affected", &words.members), ("Regions", &words.regions)] {
        if !list.is_empty() {
            details.insert(name.to_owned(), json!(list));
        }
    }

    let mut event = json!({
        "event_action": "trigger",
        "dedup_key": key,
        "client": "HyperVerge",
        "payload": {
            "summary": fitted(&words.headline, PAGERDUTY_SUMMARY_CHARS, |_| None),
            "source": source,
            "severity": severity,
            "custom_details": details,
        },
    });
    if let Some(page) = page(words) {
        event["links"] = json!([{ "href": page, "text": page_label(outgoing) }]);
        event["client_url"] = json!(page);
    }
    event
}
