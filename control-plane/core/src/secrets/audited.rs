//! Redacts the audit log entries that older releases stored.

use super::codes::request_secret_spans;
use super::span::redact_spans;
use super::{FieldFormat, dialogue, redact_steps};
use hyperverge_protocol::monitor::Step;
use hyperverge_protocol::probes::flow::FlowStep;
use serde::Deserialize;
use serde_json::{Map, Value, json};

/// The start of each audited field's path, for the monitor and channel fields that can contain a key.
const FIELD_FORMATS: [(&str, FieldFormat); 14] = [
    ("target", FieldFormat::Url),
    ("dns.server", FieldFormat::Url),
    ("http.auth.oauth2.token_url", FieldFormat::Url),
    ("http.redirects_within", FieldFormat::Url),
    ("config.url", FieldFormat::WebhookUrl),
    ("config.body", FieldFormat::Text),
    ("config.resolved_body", FieldFormat::Text),
    ("grpc.metadata.", FieldFormat::Text),
    ("http.body", FieldFormat::Text),
    ("http.graphql.variables.", FieldFormat::Text),
    ("http.headers.", FieldFormat::Text),
    ("udp.send", FieldFormat::Text),
    ("websocket.headers.", FieldFormat::Text),
    ("websocket.send", FieldFormat::Text),
];

/// Redacts the old and new value of each field in an audit log entry.
pub fn redact_audited_changes(changes: &mut Map<String, Value>) {
    for (field, versions) in changes {
        for version in versions.as_array_mut().into_iter().flatten() {
            redact_field(field, version);
        }
    }
}

fn redact_field(field: &str, value: &mut Value) {
    if field == "flow.steps"
        && let Ok(mut steps) = Vec::<FlowStep>::deserialize(&*value)
    {
        redact_steps(&mut steps);
        *value = json!(steps);
    } else if field == "tcp.steps"
        && let Ok(steps) = Vec::<Step>::deserialize(&*value)
    {
        *value = json!(dialogue::redact(&steps));
    } else if field != "udp.send_hex"
        && let Some((_, format)) = FIELD_FORMATS.iter().find(|(path, _)| field.starts_with(path))
    {
        redact_strings(value, *format);
    }
}

fn redact_strings(value: &mut Value, format: FieldFormat) {
    match value {
        Value::String(text) => *text = redact_spans(text, &request_secret_spans(format, text)),
        Value::Array(items) => items.iter_mut().for_each(|item| redact_strings(item, format)),
        Value::Object(fields) => fields.values_mut().for_each(|item| redact_strings(item, format)),
        _ => {}
    }
}
