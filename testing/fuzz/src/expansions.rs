//! Fuzzes the expansion of named secrets and placeholders, and the redaction of secrets in
//! responses.

use crate::Target;
use hyperverge_control_core::secrets::named::{
    MAX_VALUE_BYTES, NamedSecret, substitute_monitor_secrets, validate_monitor,
};
use hyperverge_control_core::secrets::redact;
use hyperverge_protocol::limits::{MAX_MESSAGE_BYTES, MAX_SAMPLE_BYTES};
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::placeholders::{expand_template, time};
use hyperverge_protocol::redaction::redact_row;
use hyperverge_protocol::wire::ResultRow;
use serde_json::json;

const TEMPLATE_SEED: &str = r#"{"key": "{{secret.K}}", "at": "{{now-1h}}", "id": "{{uuid}}"}"#;
const RESPONSE_SEEDS: [&str; 3] = [
    r#"{"token": "a1b2c3d4e5", "list": [{"name": "password", "value": "eyJa.b.c"}]}"#,
    r#"`a` is false: h["set-cookie"] is "a=b; Path=/", b is "c?key=d…""#,
    "a: Authorization: Bearer a1b2c3d4e5\n<input name=\"csrf\" value='a'><pin>1</pin>",
];

pub(crate) fn targets() -> Vec<Target> {
    vec![
        Target {
            name: "secrets",
            seeds: vec![TEMPLATE_SEED.into()],
            run: Box::new(fuzz_expansion),
        },
        Target {
            name: "redaction",
            seeds: RESPONSE_SEEDS.map(Vec::from).into(),
            run: Box::new(fuzz_redaction),
        },
    ]
}

/// Uses the input as the body of every step in a flow, and expands it with a maximum-size secret.
fn fuzz_expansion(input: &[u8]) -> bool {
    let text = String::from_utf8_lossy(input);
    let step = |n| json!({ "name": format!("s{n}"), "method": "POST", "path": "/", "body": text });
    let steps: Vec<_> = (0..4).map(step).collect();
    let flow = json!({ "name": "a", "kind": "flow", "target": "https://a.example", "flow": { "steps": steps } });
    let Ok(spec) = serde_json::from_value::<MonitorSpec>(flow) else { return false };
    let name = "K".to_owned();
    let hosts = vec!["a.example".to_owned()];
    let secrets =
        [("k".to_owned(), NamedSecret { name, hosts, value: "\"".repeat(MAX_VALUE_BYTES) })];

    expand_template(&text, |name| time(name, 0).unwrap_or_default());
    validate_monitor(&redact(&spec), None, Vec::new());
    validate_monitor(&spec, None, Vec::new()).is_empty()
        && substitute_monitor_secrets(&spec, &secrets.into()).is_ok()
}

fn fuzz_redaction(input: &[u8]) -> bool {
    let mut message = String::from_utf8_lossy(input).into_owned();
    message.truncate(message.floor_char_boundary(MAX_MESSAGE_BYTES));
    let sample = input[..input.len().min(MAX_SAMPLE_BYTES)].to_vec().into();
    let mut row = ResultRow { message, sample, ..ResultRow::default() };
    redact_row(&mut row);
    assert!(row.message.len() <= MAX_MESSAGE_BYTES && row.sample.len() <= MAX_SAMPLE_BYTES);
    row.sample != input
}
