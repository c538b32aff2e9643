//! Tests the steps of adding a monitor field that the compiler can't enforce.
//!
//! Every field in the OpenAPI document needs a row in `fields.txt`, which explains its columns. The
//! tests are in this crate because they cover the protocol, the core and the CLI's parsers.

use crate::code::kind::Kind;
use crate::code::parse::parse_entries;
use crate::fields::parse_assignments;
use hyperverge_control_core::incident::Criteria;
use hyperverge_protocol::monitor::{MonitorSpec, to_agent_json};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// Returns the schema of each monitor field that has no nested fields, keyed by its dotted path.
fn field_schemas() -> BTreeMap<String, Value> {
    let document: Value = serde_json::from_str(include_str!("../../../docs/openapi.json")).unwrap();
    let mut fields = BTreeMap::new();
    let mut pending = vec![(Vec::new(), &document["components"]["schemas"]["MonitorSpec"])];
    while let Some((path, schema)) = pending.pop() {
        let referenced = schema["$ref"].as_str().and_then(|target| document.pointer(&target[1..]));
        let variants = ["oneOf", "anyOf", "allOf"].iter().filter_map(|key| schema[key].as_array());
        let mut children =
            Vec::from_iter(variants.flatten().chain(referenced).map(|child| (path.clone(), child)));

        let properties = schema["properties"].as_object().into_iter().flatten();
        let members = properties
            .map(|(name, child)| (name.as_str(), child))
            .chain([("0", &schema["items"]), ("key", &schema["additionalProperties"])])
            .filter(|(_, child)| child.is_object());
        children.extend(members.map(|(name, child)| ([&path[..], &[name]].concat(), child)));

        if children.is_empty() && schema["type"] != "null" && !Kind::Monitor.is_read_only(path[0]) {
            fields.insert(path.join("."), schema.clone());
        }
        pending.extend(children);
    }
    fields
}

fn with_field(mut monitor: Value, field: &str, value: Value) -> Value {
    let mut node = &mut monitor;
    for name in field.split('.') {
        if name == "0" && node.is_null() {
            *node = json!([null]);
        }
        node = if name == "0" { &mut node[0] } else { &mut node[name] };
    }
    *node = value;
    monitor
}

#[test]
fn every_field_has_its_declared_effect_on_agents_and_incidents() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/src/monitor_fields/fields.txt");
    let table = std::fs::read_to_string(path).unwrap();
    let mut unlisted: BTreeSet<String> = field_schemas().into_keys().collect();
    let mut base = Value::Null;
    for line in table.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        if line.starts_with('{') {
            base = serde_json::from_str(line).expect(line);
            continue;
        }
        let columns: Vec<&str> = line.split_whitespace().collect();
        let [field, agents, effect, example] = columns[..] else { panic!("invalid row: {line}") };
        assert!(unlisted.remove(field), "{field} is listed twice, or isn't in docs/openapi.json");

        let edited = with_field(base.clone(), field, serde_json::from_str(example).expect(line));
        let from_file = parse_entries(&edited.to_string()).expect(line).remove(0).1;
        assert_eq!(from_file, edited, "{field}: see STRING_FIELDS in code/parse.rs");
        let old: MonitorSpec = serde_json::from_value(base.clone()).expect(line);
        let new: MonitorSpec = serde_json::from_value(edited).expect(line);
        assert_ne!(old, new, "{field}: the example must change the monitor");

        let is_cosmetic = Criteria::from_spec(&old) == Criteria::from_spec(&new);
        let actual_effect = if is_cosmetic { "cosmetic" } else { "check" };
        assert_eq!(actual_effect, effect, "{field}: see Criteria::from_spec");

        let is_sent =
            to_agent_json(json!(old).to_string()) != to_agent_json(json!(new).to_string());
        assert_eq!(is_sent, agents != "none", "{field}: see CONTROL_PLANE_FIELDS");
        let capabilities = new.required_capabilities();
        match agents {
            "all" | "none" => assert_eq!(capabilities, old.required_capabilities(), "{field}"),
            _ => assert!(capabilities.contains(agents), "{field} only requires {capabilities:?}"),
        }
    }
    assert!(unlisted.is_empty(), "add {unlisted:?} to {path}");
}

#[test]
fn set_flag_preserves_every_text_field() {
    const ACCEPT_NUMBERS: [&str; 3] = ["interval", "timeout", "expect.status"];
    for (field, schema) in field_schemas() {
        let is_string = schema["type"] == "string" || schema["type"][0] == "string";
        let is_text =
            is_string && schema["pattern"].is_null() && !ACCEPT_NUMBERS.contains(&&*field);
        // `--set` can't address the items of a list.
        if !is_text || field.contains(".0") {
            continue;
        }
        let examples = schema["enum"].as_array().cloned().unwrap_or(vec![json!("1.10")]);
        for text in examples.iter().filter_map(Value::as_str) {
            let parsed = parse_assignments(&[format!("{field}={text}")]).unwrap();
            assert_eq!(parsed[0].value, text, "add {field} to STRING_FIELDS in fields.rs");
        }
    }
}
