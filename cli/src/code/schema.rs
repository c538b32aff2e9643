//! `hyperverge schema`: prints a JSON Schema, with which editors complete and check files.

use crate::print;
use crate::session::client;
use anyhow::{Context, Result};
use serde_json::{Map, Value, json};

/// Kinds of resources. Each has the name of the OpenAPI schema that creates one.
const KINDS: [(&str, &str); 6] = [
    ("Secret", "NewNamedSecret"),
    ("Monitor", "MonitorSpec"),
    ("Channel", "NewChannel"),
    ("Route", "NewRoute"),
    ("MaintenanceWindow", "NewMaintenanceWindow"),
    ("StatusPage", "NewStatusPage"),
];
/// The path of schemas in an OpenAPI document, and in a JSON Schema.
const PLACES: (&str, &str) = ("#/components/schemas/", "#/$defs/");

pub(crate) async fn run() -> Result<()> {
    let document: Value = client()?.get("openapi.json").await?;
    print::json(
        &schema(&document).context("the control plane's document has no schemas of these files")?,
    );
    Ok(())
}

fn schema(document: &Value) -> Option<Value> {
    let text = document["components"]["schemas"].to_string().replace(PLACES.0, PLACES.1);
    let known: Map<String, Value> = serde_json::from_str(&text).ok()?;
    let mut used = Map::new();
    let mut choices = Vec::new();
    for (kind, name) in KINDS {
        let mut file = known.get(name)?.clone();
        let fields = file["properties"].as_object_mut()?;
        // Leave out fields that only answers have.
        fields.retain(|name, field| {
            field["description"] != "Ignored in requests." && name != "id" && name != "revision"
        });
        if let Some(inner) = fields.insert("kind".to_owned(), json!({ "const": kind })) {
            fields.insert("type".to_owned(), inner);
        }
        let required = file["required"].as_array_mut()?;
        required
            .iter_mut()
            .filter(|field| **field == "kind")
            .for_each(|field| *field = json!("type"));
        required.push(json!("kind"));
        keep(&file, &known, &mut used);
        // The name `Monitor` belongs to the schema of answers.
        let name = format!("{kind}File");
        let then = json!({ "$ref": format!("{}{name}", PLACES.1) });
        used.insert(name, file);
        choices
            .push(json!({ "if": { "properties": { "kind": { "const": kind } } }, "then": then }));
    }
    // Answers always have the `path` of a step, but in a file a step with a `url` needs none.
    if let Some(step) = used.get_mut("FlowStep") {
        step["required"].as_array_mut()?.retain(|field| field != "path");
    }
    let kinds = KINDS.map(|(kind, _)| kind);
    Some(json!({
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "title": "HyperVerge: monitors as code",
        "type": "object",
        "properties": { "kind": { "enum": kinds } },
        "required": ["kind", "name"],
        "allOf": choices,
        "$defs": used,
    }))
}

/// Copies all schemas that `schema` refers to, directly or through others.
fn keep(schema: &Value, known: &Map<String, Value>, used: &mut Map<String, Value>) {
    let parts: Vec<&Value> = match schema {
        Value::Object(fields) => fields.values().collect(),
        Value::Array(items) => items.iter().collect(),
        _ => return,
    };
    let name = schema["$ref"].as_str().and_then(|path| path.strip_prefix(PLACES.1));
    if let Some((name, found)) = name.and_then(|name| known.get_key_value(name))
        && !used.contains_key(name)
    {
        used.insert(name.clone(), found.clone());
        keep(found, known, used);
    }
    parts.into_iter().for_each(|part| keep(part, known, used));
}
