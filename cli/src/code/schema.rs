//! The `hyperverge schema` command, which prints a JSON Schema for editor completion and
//! validation.

use super::defaults;
use super::kind::{Kind, rename_field};
use super::spellings::{enum_alternatives, lenient_pattern, relax_schema};
use crate::print;
use anyhow::{Context, Result};
use serde_json::{Map, Value, json};

pub(crate) const OPENAPI: &str = include_str!("../../../docs/openapi.json");
/// The `$ref` prefixes used by OpenAPI and by JSON Schema, respectively.
const REF_PREFIXES: (&str, &str) = ("#/components/schemas/", "#/$defs/");

pub(crate) fn run() -> Result<()> {
    print::json(&build_schema().context("the built-in OpenAPI document is missing a schema")?);
    Ok(())
}

/// Returns the schema name of the kind's create request, and the name of its section in a defaults
/// file.
fn schema_and_section_names(kind: Kind) -> (&'static str, &'static str) {
    match kind {
        Kind::Secret => ("NewNamedSecret", "secret"),
        Kind::Channel => ("NewChannel", "channel"),
        Kind::Monitor => ("MonitorSpec", "monitor"),
        Kind::Route => ("NewRoute", "route"),
        Kind::MaintenanceWindow => ("NewMaintenanceWindow", "maintenance_window"),
        Kind::StatusPage => ("NewStatusPage", "status_page"),
        Kind::Objective => ("NewObjective", "objective"),
        Kind::ReportSchedule => ("NewReportSchedule", "report_schedule"),
    }
}

pub(super) fn build_schema() -> Option<Value> {
    let document: Value =
        serde_json::from_str(&OPENAPI.replace(REF_PREFIXES.0, REF_PREFIXES.1)).ok()?;
    let api_schemas = document["components"]["schemas"].as_object()?;
    let reference = |name: &str| json!({ "$ref": format!("{}{name}", REF_PREFIXES.1) });
    let if_kind = |kind: &str, then: Value| {
        let kind = json!({ "type": "string", "pattern": lenient_pattern(&[kind]) });
        json!({ "if": { "properties": { "kind": kind }, "required": ["kind"] }, "then": then })
    };

    let mut definitions = Map::new();
    let mut cases = Vec::new();
    let mut sections = json!({ "properties": { "kind": true }, "additionalProperties": false });
    for kind in Kind::all() {
        let (request, section) = schema_and_section_names(kind);
        let file = to_file_schema(kind, api_schemas.get(request)?.clone())?;
        collect_references(&file, api_schemas, &mut definitions);
        // Add a suffix, because names such as `Monitor` are already used by the response schemas.
        let name = format!("{}File", kind.name());
        let mut kind_schema = reference(&name);
        kind_schema["required"] = json!(["name"]);
        if kind == Kind::Monitor {
            kind_schema["anyOf"] = json!([{ "required": ["target"] }, { "required": ["url"] }]);
        }
        cases.push(if_kind(kind.name(), kind_schema));
        sections["properties"][section] = reference(&name);
        sections["patternProperties"][lenient_pattern(&[section])] = reference(&name);
        definitions.insert(name, file);
    }

    cases.push(if_kind(defaults::KIND, sections));
    add_alternative_forms(&mut definitions)?;
    definitions.values_mut().for_each(relax_schema);

    let kinds = Vec::from_iter(Kind::all().map(Kind::name).chain([defaults::KIND]));
    let kind = json!({ "type": "string", "anyOf": enum_alternatives(&kinds) });
    let resource = json!({
        "type": "object", "properties": { "kind": kind }, "required": ["kind"], "allOf": cases,
    });
    definitions.insert("Resource".to_owned(), resource);
    Some(json!({
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "title": "HyperVerge: monitors as code",
        "if": { "type": ["array", "null"] },
        "then": { "items": reference("Resource") },
        "else": reference("Resource"),
        "$defs": definitions,
    }))
}

/// Adapts a request schema to the file format. No fields are required, because a defaults file may
/// supply them.
fn to_file_schema(kind: Kind, mut request: Value) -> Option<Value> {
    request.as_object_mut()?.remove("required");
    let fields = &mut request["properties"];
    rename_field(fields, "kind", "type");
    fields["kind"] = json!(true);
    fields["renamed_from"] = json!({
        "type": ["string", "array"],
        "items": { "type": "string" },
        "description": "The previous name, or a list with the most recent name first. The resource keeps its history.",
    });
    if kind == Kind::Monitor {
        fields["url"] = json!({ "type": "string", "description": "Alias for `target`." });
    }

    let ignored_field_schema = json!({ "description": "Ignored in files.", "doNotSuggest": true });
    fields.as_object_mut()?.entry("source").or_insert(Value::Null);
    for (_, field) in
        fields.as_object_mut()?.iter_mut().filter(|property| kind.is_read_only(property.0))
    {
        *field = ignored_field_schema.clone();
    }
    Some(request)
}

/// Extends the schemas of specific fields with the alternative forms that they accept.
fn add_alternative_forms(definitions: &mut Map<String, Value>) -> Option<()> {
    // Responses always include a step's `path`, but a file can specify `url` instead.
    definitions.get_mut("FlowStep")?["required"].as_array_mut()?.retain(|field| field != "path");
    definitions.get_mut("Quorum")?["oneOf"].as_array_mut()?.push(json!({ "type": "integer" }));
    definitions.get_mut("ObjectiveTarget")?["type"] = json!(["number", "string"]);
    definitions.get_mut("Repeats")?.as_object_mut()?.remove("required");
    for config in definitions.get_mut("ChannelConfig")?["anyOf"].as_array_mut()? {
        config.as_object_mut()?.remove("required");
        if config["title"] == "twilio" {
            config["properties"]["auth_token"] = config["properties"]["token"].clone();
        }
    }
    Some(())
}

/// Copies every schema that `schema` references, directly or transitively, into `definitions`.
fn collect_references(
    schema: &Value,
    api_schemas: &Map<String, Value>,
    definitions: &mut Map<String, Value>,
) {
    let children: Vec<&Value> = match schema {
        Value::Object(fields) => fields.values().collect(),
        Value::Array(items) => items.iter().collect(),
        _ => return,
    };

    let name = schema["$ref"].as_str().and_then(|path| path.strip_prefix(REF_PREFIXES.1));
    if let Some((name, referenced_schema)) = name.and_then(|name| api_schemas.get_key_value(name))
        && !definitions.contains_key(name)
    {
        definitions.insert(name.clone(), referenced_schema.clone());
        collect_references(referenced_schema, api_schemas, definitions);
    }
    children.into_iter().for_each(|child| collect_references(child, api_schemas, definitions));
}
