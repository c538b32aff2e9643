//! Checks that the documentation mentions every field of the resources in `docs/openapi.json`.

mod channels;

use std::collections::BTreeSet;

use pulldown_cmark::{Event, Parser};
use serde_json::Value;

use super::{Finding, Tree};
use channels::CHANNELS_PAGE;

const OPENAPI_FILE: &str = "docs/openapi.json";
const WEBHOOK_FIELDS_PAGE: &str = "docs/reference/webhook-fields.md";

/// Maps each schema to the pages that must document its fields, or its values if it is an enum.
const SCHEMA_PAGES: &[(&str, &[&str])] = &[
    ("MonitorSpec", &["docs/reference/monitors.md", "docs/reference/checks.md"]),
    ("NewNamedSecret", &["docs/guides/secrets.md"]),
    ("ImportRequest", &["docs/reference/imports.md"]),
    ("NewChannel", &[CHANNELS_PAGE]),
    ("ChannelKind", &[CHANNELS_PAGE]),
    ("Incident", &[WEBHOOK_FIELDS_PAGE]),
    ("SubjectKind", &[WEBHOOK_FIELDS_PAGE]),
    ("NewRoute", &["docs/guides/notifications.md", "docs/guides/on-call.md"]),
    ("NewSilence", &["docs/guides/maintenance.md"]),
    ("NewMaintenanceWindow", &["docs/guides/maintenance.md"]),
    ("NewStatusPage", &["docs/guides/status-pages.md"]),
    ("NewObjective", &["docs/guides/slos.md"]),
    ("NewReportSchedule", &["docs/guides/reports.md"]),
];

/// Fields shared by all resources, which are documented once in `docs/reference/api.md`.
const COMMON_FIELDS: [&str; 2] = ["id", "revision"];
/// The description that identifies a response-only field.
const READ_ONLY_DESCRIPTION: &str = "Ignored in requests.";

pub(super) fn check(tree: &Tree) -> Vec<Finding> {
    let Some(text) = tree.contents(OPENAPI_FILE) else { return Vec::new() };
    let document: Value = serde_json::from_str(text).unwrap_or_default();
    let schemas = &document["components"]["schemas"];
    let mut findings = check_pages(tree, schemas, SCHEMA_PAGES);
    findings.extend(channels::check_channel_fields(tree, schemas));
    findings
}

fn check_pages(tree: &Tree, schemas: &Value, table: &[(&str, &[&str])]) -> Vec<Finding> {
    let mut findings = Vec::new();
    for (name, pages) in table {
        let schema = &schemas[name];
        let values = schema["enum"].as_array().into_iter().flatten();
        let mut required_fields = values.filter_map(Value::as_str).collect();
        collect_fields(schema, schemas, &mut BTreeSet::new(), &mut required_fields);
        if required_fields.is_empty() {
            findings
                .push(Finding::for_path(OPENAPI_FILE, format!("has no schema {name} with fields")));
        }

        let texts: Vec<&str> = pages.iter().filter_map(|page| tree.contents(page)).collect();
        findings.extend(find_undocumented(
            pages.first().unwrap_or(&OPENAPI_FILE),
            &texts,
            required_fields,
            name,
        ));
    }
    findings
}

/// Reports each `required` field of `owner` that isn't mentioned in `texts`. The findings are
/// attributed to `page`.
fn find_undocumented(
    page: &str,
    texts: &[&str],
    required: BTreeSet<&str>,
    owner: &str,
) -> Vec<Finding> {
    let documented: BTreeSet<String> =
        texts.iter().copied().flat_map(code_span_identifiers).collect();
    let missing_fields = required
        .into_iter()
        .filter(|field| !documented.contains(*field) && !COMMON_FIELDS.contains(field));
    missing_fields
        .map(|field| Finding::for_path(page, format!("lacks `{field}` of {owner}")))
        .collect()
}

/// Recursively collects the field names in `schema`. `visited` holds the references already
/// followed.
fn collect_fields<'a>(
    schema: &'a Value,
    schemas: &'a Value,
    visited: &mut BTreeSet<&'a str>,
    fields: &mut BTreeSet<&'a str>,
) {
    let mut subschemas: Vec<&Value> =
        ["items", "additionalProperties"].into_iter().filter_map(|key| schema.get(key)).collect();
    for key in ["allOf", "anyOf", "oneOf"] {
        subschemas.extend(schema[key].as_array().into_iter().flatten());
    }
    if let Some(name) = schema["$ref"].as_str().and_then(|path| path.rsplit('/').next())
        && visited.insert(name)
    {
        subschemas.push(&schemas[name]);
    }
    for (name, field) in schema["properties"].as_object().into_iter().flatten() {
        if field["description"] != READ_ONLY_DESCRIPTION {
            fields.insert(name);
            subschemas.push(field);
        }
    }

    for subschema in subschemas {
        collect_fields(subschema, schemas, visited, fields);
    }
}

/// Returns the identifiers in inline code spans. Code blocks are ignored, because an example
/// doesn't explain a field.
fn code_span_identifiers(page: &str) -> Vec<String> {
    let mut words = Vec::new();
    for event in Parser::new(page) {
        if let Event::Code(code) = event {
            let parts = code.split(|ch: char| !ch.is_alphanumeric() && ch != '_');
            words.extend(parts.map(str::to_owned));
        }
    }
    words
}

#[cfg(test)]
mod tests {
    use super::*;

    const SCHEMAS: &str = r##"{
        "Job": {"properties": {"id": {}, "name": {}, "state": {"description": "Ignored in requests."},
            "steps": {"items": {"$ref": "#/components/schemas/Step"}}}},
        "Step": {"oneOf": [{"properties": {"send": {}, "wait": {}}}]},
        "Kind": {"enum": ["http", "tcp"]}}"##;

    fn messages(schema: &str, page: &str) -> Vec<String> {
        let schemas = serde_json::from_str(SCHEMAS).unwrap();
        let findings =
            check_pages(&Tree::from_files(&[("a.md", page)]), &schemas, &[(schema, &["a.md"])]);
        findings.into_iter().map(|finding| finding.message).collect()
    }

    #[test]
    fn reports_undocumented_nested_schema_field() {
        let page = "`name` and `steps.send` wait.\n\n```yaml\nwait: 1s\n```\n";
        assert_eq!(messages("Job", page), ["lacks `wait` of Job"]);
    }

    #[test]
    fn reports_undocumented_enum_value_and_unknown_schema() {
        assert_eq!(messages("Kind", "`http`"), ["lacks `tcp` of Kind"]);
        assert_eq!(messages("Gone", ""), ["has no schema Gone with fields"]);
    }
}
