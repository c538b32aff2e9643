//! Renders user-defined title, text and JSON templates with placeholders such as `{{headline}}`.
//!
//! Placeholders are plain names, not expressions. Values are inserted as literal text, so they
//! can't alter the surrounding text or JSON. A JSON string that consists of a single placeholder
//! takes on the type of its value.

use super::channels::{format_lists, format_summary, webhook_data};
use super::headline::{describe_extent, format_downtime};
use super::limits::{MAX_RUNBOOK_CHARS, MAX_TEMPLATE_CHARS};
use super::local_time::localise_text;
use super::message::{format_start, outage_span, sanitise_line, sanitise_with_limit};
use super::repeat::find_time_zone;
use super::{Content, Fact, Notice, NoticeKind, OutgoingMessage, sample};
use crate::time_text::format_time;
use hyperverge_protocol::problem::FieldProblem;
use jiff::tz::TimeZone;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// Custom templates for a channel's message title and text.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Templates {
    /// Template for the single-line title.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub title: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub text: Option<String>,
}

impl Templates {
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Validates both templates and returns all errors.
    pub fn validate(&self) -> Vec<FieldProblem> {
        let samples = sample_values();
        let validate_field = |field: &str, template: &Option<String>| {
            let template = template.as_ref()?;
            let message = match template.chars().nth(MAX_TEMPLATE_CHARS) {
                Some(_) => format!("must have at most {MAX_TEMPLATE_CHARS} characters"),
                None => validate_placeholders(template, &samples)?,
            };
            Some(FieldProblem::new(format!("templates.{field}"), message))
        };

        [("title", &self.title), ("text", &self.text)]
            .into_iter()
            .filter_map(|(field, template)| validate_field(field, template))
            .collect()
    }

    /// Replaces the message's default title and text. Templates that render to an empty string are
    /// ignored.
    ///
    /// Digests keep their default text, because a template would describe only their last incident.
    pub fn apply(&self, outgoing: &mut OutgoingMessage) {
        let Content::Notice(notice, _) = &outgoing.content else { return };
        if self.is_empty() || notice.digest.is_some() {
            return;
        }

        let values = placeholder_values(outgoing);
        let render = |template: &Option<String>| {
            let text = render_text(template.as_ref()?, &values);
            Some(text.trim().to_owned()).filter(|text| !text.is_empty())
        };

        let message = &mut outgoing.message;
        if let Some(title) = render(&self.title) {
            message.headline = sanitise_line(&title);
        }
        if let Some(text) = render(&self.text) {
            message.lead = text;
            message.facts.clear();
            message.members.clear();
            message.regions.clear();
        }
    }
}

/// Returns the value of every placeholder: the webhook's `data` fields, plus some human-readable
/// variants.
pub(super) fn placeholder_values(outgoing: &OutgoingMessage) -> Value {
    let (notice, mut values) = match &outgoing.content {
        Content::Notice(notice, _) => ((**notice).clone(), webhook_data(outgoing)),
        Content::Test { at } => {
            let headline = &outgoing.message.headline;
            let lead = &outgoing.message.lead;
            let mut sample = sample::sample_message(NoticeKind::Opened, *at);
            sample.time_zone.clone_from(&outgoing.time_zone);
            let mut values = placeholder_values(&sample);
            values["headline"] = json!(headline);
            values["summary"] = json!(lead);
            values["details"] = json!(lead);
            return values;
        }
    };

    let (since, until) = outage_span(&notice);
    let zone = outgoing.time_zone.as_deref().and_then(find_time_zone).unwrap_or(TimeZone::UTC);
    let message = &outgoing.message;
    values["response"] = json!(message.fact(Fact::RESPONSE));
    values["likely_cause"] = json!(message.likely_causes().join("\n"));
    values["event"] = json!(notice.kind);
    values["since"] = json!(localise_text(&format_start(&notice, since), &zone));
    values["until"] = json!(until.map(|until| format_time(until, &zone)));
    values["lasted"] = json!(format_downtime(&notice));
    values["where"] = json!(describe_extent(&notice));
    values["failing"] = json!(failing_region_names(&notice));
    values["details"] =
        json!([format_summary(message), format_lists(message)].join("\n\n").trim_end());
    values
}

/// Returns a comma-separated list of the regions that aren't up.
fn failing_region_names(notice: &Notice) -> String {
    let failing_regions = notice.regions.iter().filter(|region| region.state != "up");
    failing_regions.map(|region| region.region.as_str()).collect::<Vec<_>>().join(", ")
}

/// Returns a sample value for every supported placeholder.
fn sample_values() -> Value {
    placeholder_values(&sample::message_with_optional_fields())
}

/// Validates a JSON template, returning an error message if it is invalid.
pub(super) fn validate_json_template(template: &str) -> Option<String> {
    let json: Value = match serde_json::from_str(template) {
        Ok(json) => json,
        Err(error) => return Some(format!("must be valid JSON: {error}")),
    };

    let samples = sample_values();
    let mut problem = None;
    map_strings(json, &mut |text| {
        problem = problem.take().or_else(|| validate_placeholders(text, &samples));
        Value::Null
    });
    problem
}

/// Returns an error message for the first placeholder that is unclosed or unknown.
fn validate_placeholders(template: &str, samples: &Value) -> Option<String> {
    template.split("{{").skip(1).find_map(|rest| {
        let Some((name, _)) = rest.split_once("}}") else {
            return Some("has a placeholder with no closing `}}`".to_owned());
        };
        let is_unknown = lookup_placeholder(name, samples).is_none();
        is_unknown.then(|| unknown_placeholder_error(name.trim(), samples))
    })
}

/// Renders a JSON template.
pub(super) fn render_json(template: &str, values: &Value) -> Value {
    let json = serde_json::from_str(template).unwrap_or_default();
    map_strings(json, &mut |text| render_value(text, values))
}

fn map_strings(json: Value, transform: &mut dyn FnMut(&str) -> Value) -> Value {
    match json {
        Value::String(text) => transform(&text),
        Value::Array(items) => items.into_iter().map(|item| map_strings(item, transform)).collect(),
        Value::Object(fields) => {
            fields.into_iter().map(|(name, value)| (name, map_strings(value, transform))).collect()
        }
        other => other,
    }
}

fn render_value(template: &str, values: &Value) -> Value {
    let sole_placeholder =
        template.trim().strip_prefix("{{").and_then(|rest| rest.strip_suffix("}}"));
    match sole_placeholder.filter(|name| !name.contains('}')) {
        Some(name) => lookup_placeholder(name, values).cloned().unwrap_or_default(),
        None => Value::String(render_text(template, values)),
    }
}

/// Renders a text template. Fields that the notification omits render as empty.
fn render_text(template: &str, values: &Value) -> String {
    let mut text = String::with_capacity(template.len());
    let mut rest = template;
    while let Some((before, after)) = rest.split_once("{{")
        && let Some((name, after)) = after.split_once("}}")
    {
        text.push_str(before);
        match lookup_placeholder(name, values).unwrap_or(&Value::Null) {
            Value::Null => {}
            // `details` is built from lines that are already sanitised, so keep its line breaks.
            Value::String(value) if name.trim() == "details" => text.push_str(value),
            Value::String(url) if name.trim().ends_with("runbook") => {
                text.push_str(&sanitise_with_limit(url, MAX_RUNBOOK_CHARS));
            }
            Value::String(value) => text.push_str(&sanitise_line(value)),
            list @ (Value::Array(_) | Value::Object(_)) => {
                text.push_str(&sanitise_line(&list.to_string()))
            }
            value => text.push_str(&value.to_string()),
        }
        rest = after;
    }

    text.push_str(rest);
    text
}

/// Looks up the value of a dotted placeholder such as `subject.name`. Returns `None` if there is no
/// such field.
fn lookup_placeholder<'a>(name: &str, values: &'a Value) -> Option<&'a Value> {
    let name = name.trim();
    name.split('.').try_fold(values, |current, part| match current {
        // Any name may follow a null value such as `group`, and labels differ between monitors.
        Value::Null => Some(&Value::Null),
        Value::Object(_) if name.starts_with("labels.") => Some(&current[part]),
        Value::Array(_) => Some(part.parse().map_or(&Value::Null, |index: usize| &current[index])),
        other => other.get(part),
    })
}

fn unknown_placeholder_error(name: &str, values: &Value) -> String {
    let keys = values.as_object().into_iter().flat_map(|fields| fields.keys());
    let names: Vec<&str> = keys.map(String::as_str).collect();
    format!("has an unknown placeholder `{name}`; available placeholders: {}", names.join(", "))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::IncidentId;
    use crate::notification::pace::build_digest;
    use crate::notification::{Message, compose};
    use crate::time::units::ts;

    fn render_message(title: &str, text: &str, modify: impl Fn(&mut Notice)) -> Message {
        let mut outgoing = sample::sample_message(NoticeKind::Opened, ts(0));
        if let Content::Notice(notice, _) = &mut outgoing.content {
            modify(notice);
        }
        let templates = Templates { title: Some(title.into()), text: Some(text.into()) };
        assert_eq!(templates.validate(), []);
        templates.apply(&mut outgoing);
        outgoing.message
    }

    #[test]
    fn placeholder_values_are_inserted_literally() {
        let malicious_name = "a\r\n\"}{{summary}}<b>";
        let message = render_message(
            "{{ subject.name }} is {{verdict}}",
            "Seen by {{failing}}\nTeam {{labels.team}}{{labels.absent}}",
            |notice| notice.subject.name = malicious_name.into(),
        );
        assert_eq!(message.headline, "a \"}{{summary}}<b> is down");
        assert_eq!(message.lead, "Seen by eu-west, us-east\nTeam payments");
        assert!(message.facts.is_empty());
    }

    #[test]
    fn long_runbook_url_is_not_cut() {
        let url = format!("https://wiki.example/{}", "a".repeat(500));
        assert_eq!(
            render_text("See {{runbook}}", &json!({ "runbook": url })),
            format!("See {url}")
        );
    }

    #[test]
    fn empty_template_output_keeps_default_text() {
        let default_message = sample::sample_message(NoticeKind::Opened, ts(0)).message;
        let message = render_message("{{until}}", " {{group.title}} ", |_| {});
        assert_eq!(message, default_message);
    }

    #[test]
    fn digest_lists_every_incident_despite_templates() {
        let notices = [(1, "cart"), (2, "shop")].map(|(number, name)| {
            let mut notice = sample::sample_notice(NoticeKind::Opened, ts(0));
            notice.incident_id = IncidentId::from_u128(number);
            notice.subject.name = name.into();
            notice
        });
        let mut outgoing = sample::sample_message(NoticeKind::Opened, ts(0));
        if let Content::Notice(notice, context) = &mut outgoing.content {
            **notice = build_digest(&notices, 0).unwrap();
            outgoing.message = compose(notice, None, context);
        }

        let template = Some("{{subject.name}} is {{verdict}}".to_owned());
        Templates { title: template.clone(), text: template }.apply(&mut outgoing);
        assert_eq!(outgoing.message.headline, "[SUMMARY] 2 open incidents");
        assert_eq!(outgoing.message.members.len(), 2);
    }

    #[test]
    fn optional_webhook_fields_are_empty_when_omitted() {
        let text = "Alert{{start_uncertain}}{{duration_uncertain}}{{is_down_again}}\
                    {{late_by_seconds}}{{incident_now.state}}{{end.failing_regions}}";
        let message = render_message("Alert {{title}}", text, |_| {});
        assert_eq!([message.headline, message.lead], ["Alert", "Alert"]);

        let message = render_message("Alert {{title}}", "", |notice| {
            notice.title = Some("Checkout".into());
        });
        assert_eq!(message.headline, "Alert Checkout");
    }

    #[test]
    fn omitted_nested_field_keeps_rest_of_json_string() {
        let values = json!({ "group": { "count": 3 } });
        let template = r#"["{{group.count}} failing{{group.news}}", "{{group.news}}"]"#;
        assert_eq!(validate_json_template(template), None);
        assert_eq!(render_json(template, &values), json!(["3 failing", null]));
    }

    #[test]
    fn times_use_channel_time_zone() {
        let mut outgoing = sample::sample_message(NoticeKind::Resolved, ts(0));
        outgoing.time_zone = Some("Asia/Tokyo".into());
        let body = render_json(r#"["{{since}}", "{{until}}"]"#, &placeholder_values(&outgoing));
        assert_eq!(body, json!(["1 Jan 1970, 08:58 JST", "1 Jan 1970, 09:00 JST"]));
    }

    #[test]
    fn standalone_json_placeholder_keeps_value_type() {
        let values = json!({ "a": 1, "b": null, "c": ["x\"y"], "d": "x\"\ny" });
        let template = r#"{"number": "{{a}}", "text": "n={{a}} {{d}}", "none": "{{b}}", "list": ["{{c}}"], "{{a}}": 2}"#;
        let expected = json!({ "number": 1, "text": "n=1 x\" y", "none": null, "list": [["x\"y"]], "{{a}}": 2 });
        assert_eq!(render_json(template, &values), expected);
    }

    #[test]
    fn invalid_templates_are_rejected() {
        let validate_title =
            |text: &str| Templates { title: Some(text.into()), text: None }.validate();
        assert!(
            validate_title("{{monitor}}")[0].rule.contains("available placeholders:"),
            "{:?}",
            validate_title("{{monitor}}")
        );
        assert_eq!(validate_title("{{headline")[0].field, "templates.title");
        assert!(validate_json_template("{\"a\": \"{{headline}}\"").is_some());
        assert!(validate_json_template("{\"a\": [\"{{nothing}}\"]}").is_some());
        assert_eq!(validate_json_template(r#"{"a": "{{regions}}", "b": "{{group.title}}"}"#), None);
    }
}
