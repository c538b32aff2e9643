//! Renders user-defined title, text and JSON templates with placeholders such as `{{headline}}`.
//!
//! Placeholders are plain names, not expressions. Values are inserted as literal text, so they
//! can't alter the surrounding text or JSON. A JSON string that consists of a single placeholder
//! takes on the type of its value.

use super::channels::{lists, summary, webhook_data};
use super::headline::{extent, lasted};
use super::limits::TEMPLATE_CHARS;
use super::message::{clean, span};
use super::{Content, Notice, NoticeKind, Outgoing, sample};
use crate::time::Timestamp;
use crate::time_text::utc;
use hyperverge_protocol::problem::FieldProblem;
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
    pub fn check(&self) -> Vec<FieldProblem> {
        let known = known();
        let check = |field: &str, template: &Option<String>| {
            let template = template.as_ref()?;
            let rule = match template.chars().nth(TEMPLATE_CHARS) {
                Some(_) => format!("must have at most {TEMPLATE_CHARS} characters"),
                None => filled(template, &known).err()?,
            };
            Some(FieldProblem::new(format!("templates.{field}"), rule))
        };

        [("title", &self.title), ("text", &self.text)]
            .into_iter()
            .filter_map(|(field, template)| check(field, template))
            .collect()
    }

    /// Replaces the message's default title and text. Templates that render to an empty string are
    /// ignored.
    pub fn apply(&self, outgoing: &mut Outgoing) {
        if self.is_empty() || matches!(outgoing.content, Content::Test { .. }) {
            return;
        }

        let values = values(outgoing);
        let written = |template: &Option<String>| {
            let text = filled(template.as_ref()?, &values).ok()?;
            Some(text.trim().to_owned()).filter(|text| !text.is_empty())
        };

        let message = &mut outgoing.message;
        if let Some(title) = written(&self.title) {
            message.headline = clean(&title);
        }
        if let Some(text) = written(&self.text) {
            message.lead = text;
            message.facts.clear();
            message.members.clear();
            message.regions.clear();
        }
    }
}

/// Returns the value of every placeholder: the webhook's `data` fields, plus some human-readable
/// variants.
pub(super) fn values(outgoing: &Outgoing) -> Value {
    let (notice, mut values) = match &outgoing.content {
        Content::Notice(notice, _) => ((**notice).clone(), webhook_data(outgoing)),
        Content::Test { at } => {
            let (headline, lead) = (&outgoing.message.headline, &outgoing.message.lead);
            let mut values = values(&sample::outgoing(NoticeKind::Opened, *at));
            values["headline"] = json!(headline);
            values["summary"] = json!(lead);
            values["details"] = json!(lead);
            return values;
        }
    };

    let (since, until) = span(&notice);
    let words = &outgoing.message;
    values["event"] = json!(notice.kind);
    values["since"] = json!(utc(since));
    values["until"] = json!(until.map(utc));
    values["lasted"] = json!(lasted(&notice));
    values["where"] = json!(extent(&notice));
    values["failing"] = json!(failing(&notice));
    values["details"] = json!([summary(words), lists(words)].join("\n\n").trim_end());
    values
}

/// Returns a comma-separated list of the regions that aren't up.
fn failing(notice: &Notice) -> String {
    let failing = notice.regions.iter().filter(|region| region.state != "up");
    failing.map(|region| region.region.as_str()).collect::<Vec<_>>().join(", ")
}

/// Returns a sample value for every supported placeholder.
fn known() -> Value {
    values(&sample::outgoing(NoticeKind::Resolved, Timestamp::UNIX_EPOCH))
}

/// Validates a JSON template, returning an error message if it is invalid.
pub(super) fn check_json(template: &str) -> Option<String> {
    let json: Value = match serde_json::from_str(template) {
        Ok(json) => json,
        Err(error) => return Some(format!("must be JSON: {error}")),
    };

    let known = known();
    let mut problem = None;
    each_text(json, &mut |text| {
        let filled = filled_value(text, &known);
        filled.unwrap_or_else(|rule| {
            problem.get_or_insert(rule);
            Value::Null
        })
    });
    problem
}

/// Renders a JSON template. Placeholders that this version doesn't recognise become `null`.
pub(super) fn filled_json(template: &str, values: &Value) -> Value {
    let json = serde_json::from_str(template).unwrap_or_default();
    each_text(json, &mut |text| filled_value(text, values).unwrap_or_default())
}

fn each_text(json: Value, change: &mut dyn FnMut(&str) -> Value) -> Value {
    match json {
        Value::String(text) => change(&text),
        Value::Array(items) => items.into_iter().map(|item| each_text(item, change)).collect(),
        Value::Object(fields) => {
            fields.into_iter().map(|(name, value)| (name, each_text(value, change))).collect()
        }
        other => other,
    }
}

fn filled_value(template: &str, values: &Value) -> Result<Value, String> {
    let alone = template.trim().strip_prefix("{{").and_then(|rest| rest.strip_suffix("}}"));
    match alone.filter(|name| !name.contains("{{")) {
        Some(name) => find(name, values).cloned(),
        None => filled(template, values).map(Value::String),
    }
}

/// Renders a text template, or returns a validation message if the template is invalid.
fn filled(template: &str, values: &Value) -> Result<String, String> {
    let mut text = String::with_capacity(template.len());
    let mut rest = template;
    while let Some((before, after)) = rest.split_once("{{") {
        let (name, after) =
            after.split_once("}}").ok_or("has a placeholder without its end, `}}`")?;
        text.push_str(before);
        match find(name, values)? {
            Value::Null => {}
            // `details` is built from lines that are already sanitised, so keep its line breaks.
            Value::String(value) if name.trim() == "details" => text.push_str(value),
            Value::String(value) => text.push_str(&clean(value)),
            list @ (Value::Array(_) | Value::Object(_)) => text.push_str(&clean(&list.to_string())),
            value => text.push_str(&value.to_string()),
        }
        rest = after;
    }

    text.push_str(rest);
    Ok(text)
}

/// Looks up the value of a dotted placeholder such as `subject.name`.
fn find<'a>(name: &str, values: &'a Value) -> Result<&'a Value, String> {
    static ABSENT: Value = Value::Null;
    let name = name.trim();
    let mut place = values;
    for part in name.split('.') {
        place = match place {
            // Missing values aren't errors here, because `group` may be null and labels differ
            // between monitors.
            Value::Null => return Ok(&ABSENT),
            Value::Object(fields) if name.starts_with("labels.") && !fields.contains_key(part) => {
                return Ok(&ABSENT);
            }
            Value::Array(items) => {
                part.parse().ok().and_then(|at: usize| items.get(at)).unwrap_or(&ABSENT)
            }
            other => other.get(part).ok_or_else(|| unknown(name, values))?,
        };
    }
    Ok(place)
}

fn unknown(name: &str, values: &Value) -> String {
    let known = values.as_object().into_iter().flat_map(|fields| fields.keys());
    let known: Vec<&str> = known.map(String::as_str).collect();
    format!("has an unknown placeholder `{name}`; known are {}", known.join(", "))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::notification::Message;
    use crate::time::units::ts;

    fn written(title: &str, text: &str, change: impl Fn(&mut Notice)) -> Message {
        let mut outgoing = sample::outgoing(NoticeKind::Opened, ts(0));
        if let Content::Notice(notice, _) = &mut outgoing.content {
            change(notice);
        }
        let templates = Templates { title: Some(title.into()), text: Some(text.into()) };
        assert_eq!(templates.check(), []);
        templates.apply(&mut outgoing);
        outgoing.message
    }

    #[test]
    fn placeholders_become_text_and_nothing_else() {
        let hostile = "a\r\n\"}{{summary}}<b>";
        let message = written(
            "{{ subject.name }} is {{verdict}}",
            "Seen by {{failing}}\nTeam {{labels.team}}{{labels.absent}}",
            |notice| notice.subject.name = hostile.into(),
        );
        assert_eq!(message.headline, "a \"}{{summary}}<b> is down");
        assert_eq!(message.lead, "Seen by eu-west, us-east\nTeam payments");
        assert!(message.facts.is_empty());
    }

    #[test]
    fn one_that_gives_nothing_leaves_the_usual_words() {
        let usual = sample::outgoing(NoticeKind::Opened, ts(0)).message;
        let message = written("{{until}}", " {{group.title}} ", |_| {});
        assert_eq!(message, usual);
    }

    #[test]
    fn json_keeps_the_types_of_values_that_stand_alone() {
        let values = json!({ "a": 1, "b": null, "c": ["x\"y"], "d": "x\"\ny" });
        let template = r#"{"number": "{{a}}", "text": "n={{a}} {{d}}", "none": "{{b}}", "list": ["{{c}}"], "{{a}}": 2}"#;
        let expected = json!({ "number": 1, "text": "n=1 x\" y", "none": null, "list": [["x\"y"]], "{{a}}": 2 });
        assert_eq!(filled_json(template, &values), expected);
    }

    #[test]
    fn what_cannot_be_filled_is_refused_with_what_can() {
        let title = |text: &str| Templates { title: Some(text.into()), text: None }.check();
        assert!(title("{{monitor}}")[0].rule.contains("known are"), "{:?}", title("{{monitor}}"));
        assert_eq!(title("{{headline")[0].field, "templates.title");
        assert!(check_json("{\"a\": \"{{headline}}\"").is_some());
        assert!(check_json("{\"a\": [\"{{nothing}}\"]}").is_some());
        assert_eq!(check_json(r#"{"a": "{{regions}}", "b": "{{group.title}}"}"#), None);
    }
}
