//! Checks that the documentation mentions every field of the resources in `docs/openapi.json` and
//! of webhook payloads.

mod notifications;

use std::collections::BTreeSet;

use pulldown_cmark::{Event, Parser};
use serde_json::Value;

use super::{Finding, Tree};
use notifications::{CHANNELS, WEBHOOKS};

const DOCUMENT: &str = "docs/openapi.json";

/// Maps each schema to the pages that must document its fields, or its values if it is an enum.
const PAGES: &[(&str, &[&str])] = &[
    ("MonitorSpec", &["docs/reference/monitors.md", "docs/reference/checks.md"]),
    ("NewNamedSecret", &["docs/guides/secrets.md"]),
    ("ImportRequest", &["docs/reference/imports.md"]),
    ("NewChannel", &[CHANNELS]),
    ("ChannelKind", &[CHANNELS]),
    ("Incident", &[WEBHOOKS]),
    ("SubjectKind", &[WEBHOOKS]),
    ("NewRoute", &["docs/guides/notifications.md", "docs/guides/on-call.md"]),
    ("NewSilence", &["docs/guides/maintenance.md"]),
    ("NewMaintenanceWindow", &["docs/guides/maintenance.md"]),
    ("NewStatusPage", &["docs/guides/status-pages.md"]),
    ("NewObjective", &["docs/guides/slos.md"]),
    ("NewReportSchedule", &["docs/guides/reports.md"]),
];

/// Fields shared by all resources, which are documented once in `docs/reference/api.md`.
const COMMON: [&str; 2] = ["id", "revision"];
/// The description that identifies a response-only field.
const IGNORED: &str = "Ignored in requests.";

pub(super) fn check(tree: &Tree) -> Vec<Finding> {
    let Some(text) = tree.text(DOCUMENT) else { return Vec::new() };
    let document: Value = serde_json::from_str(text).unwrap_or_default();
    let schemas = &document["components"]["schemas"];
    let mut findings = check_pages(tree, schemas, PAGES);
    findings.extend(notifications::check_kinds(tree, schemas));
    findings.extend(notifications::check_body(tree));
    findings
}

fn check_pages(tree: &Tree, schemas: &Value, table: &[(&str, &[&str])]) -> Vec<Finding> {
    let mut findings = Vec::new();
    for (name, pages) in table {
        let schema = &schemas[name];
        let values = schema["enum"].as_array().into_iter().flatten();
        let mut wanted = values.filter_map(Value::as_str).collect();
        collect_fields(schema, schemas, &mut BTreeSet::new(), &mut wanted);
        if wanted.is_empty() {
            findings.push(Finding::of(DOCUMENT, format!("has no schema {name} with fields")));
        }

        let texts: Vec<&str> = pages.iter().filter_map(|page| tree.text(page)).collect();
        findings.extend(lacking(pages.first().unwrap_or(&DOCUMENT), &texts, wanted, name));
    }
    findings
}

/// Returns a finding on `page` for each `required` field of `owner` that none of `texts` mentions.
fn lacking(page: &str, texts: &[&str], wanted: BTreeSet<&str>, owner: &str) -> Vec<Finding> {
    let named: BTreeSet<String> = texts.iter().copied().flat_map(words_in_code).collect();
    let missing = wanted.into_iter().filter(|it| !named.contains(*it) && !COMMON.contains(it));
    missing.map(|it| Finding::of(page, format!("lacks `{it}` of {owner}"))).collect()
}

/// Recursively collects the field names in `schema`. `visited` holds the references already
/// followed.
fn collect_fields<'a>(
    schema: &'a Value,
    schemas: &'a Value,
    followed: &mut BTreeSet<&'a str>,
    fields: &mut BTreeSet<&'a str>,
) {
    let mut parts: Vec<&Value> =
        ["items", "additionalProperties"].into_iter().filter_map(|key| schema.get(key)).collect();
    for key in ["allOf", "anyOf", "oneOf"] {
        parts.extend(schema[key].as_array().into_iter().flatten());
    }
    if let Some(name) = schema["$ref"].as_str().and_then(|path| path.rsplit('/').next())
        && followed.insert(name)
    {
        parts.push(&schemas[name]);
    }
    for (name, field) in schema["properties"].as_object().into_iter().flatten() {
        if field["description"] != IGNORED {
            fields.insert(name);
            parts.push(field);
        }
    }

    for part in parts {
        collect_fields(part, schemas, followed, fields);
    }
}

/// Returns the identifiers in inline code spans. Code blocks are ignored, because an example
/// doesn't explain a field.
fn words_in_code(page: &str) -> Vec<String> {
    let mut words = Vec::new();
    for event in Parser::new(page) {
        if let Event::Code(code) = event {
            let parts = code.split(|letter: char| !letter.is_alphanumeric() && letter != '_');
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
        let found = check_pages(&Tree::of(&[("a.md", page)]), &schemas, &[(schema, &["a.md"])]);
        found.into_iter().map(|it| it.message).collect()
    }

    #[test]
    fn a_nested_field_outside_code_spans_is_found() {
        let page = "`name` and `steps.send` wait.\n\n```yaml\nwait: 1s\n```\n";
        assert_eq!(messages("Job", page), ["lacks `wait` of Job"]);
    }

    #[test]
    fn a_missing_value_and_a_missing_schema_are_found() {
        assert_eq!(messages("Kind", "`http`"), ["lacks `tcp` of Kind"]);
        assert_eq!(messages("Gone", ""), ["has no schema Gone with fields"]);
    }
}
