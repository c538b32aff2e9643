//! Checks that the fields of each channel kind and of the webhook payload are documented.

use std::collections::BTreeSet;

use serde_json::Value;

use super::{Finding, Tree, lacking};

pub(super) const CHANNELS: &str = "docs/reference/channels.md";
pub(super) const WEBHOOKS: &str = "docs/reference/webhooks.md";

/// The source files that define the webhook payload, which isn't part of the OpenAPI document.
const BODY_SOURCES: [&str; 2] = [
    "control-plane/core/src/notification/channels/webhook_body.rs",
    "control-plane/core/src/notification/notice.rs",
];
const BODY: &str = "WebhookBody";

/// Checks that each channel field is documented under its own kind's heading, because many kinds
/// share names such as `url` and `token`.
pub(super) fn check_kinds(tree: &Tree, schemas: &Value) -> Vec<Finding> {
    let page = tree.text(CHANNELS).unwrap_or_default();
    let Some(configs) = schemas["ChannelConfig"]["anyOf"].as_array() else {
        return vec![Finding::of(CHANNELS, "the API's document lists no kinds of channels")];
    };
    let mut findings = Vec::new();
    for config in configs {
        let kind = config["title"].as_str().unwrap_or_default();
        let below = page.split_once(&format!("\n### `{kind}`\n")).unwrap_or_default().1;
        let section = below.split("\n#").next().unwrap_or_default();
        let fields = config["properties"].as_object().into_iter().flatten();
        let wanted = fields.map(|(name, _)| name.as_str()).collect();
        findings.extend(lacking(CHANNELS, &[section], wanted, kind));
    }
    findings
}

pub(super) fn check_body(tree: &Tree) -> Vec<Finding> {
    let source = BODY_SOURCES.map(|path| tree.text(path).unwrap_or_default()).concat();
    let mut wanted = BTreeSet::new();
    collect_struct(&source, BODY, &mut wanted);
    if wanted.is_empty() {
        return vec![Finding::of(BODY_SOURCES[0], format!("has no struct {BODY}"))];
    }
    lacking(WEBHOOKS, &[tree.text(WEBHOOKS).unwrap_or_default()], wanted, BODY)
}

/// Collects the serialised field names of the struct `name` and its nested structs.
fn collect_struct<'a>(source: &'a str, name: &str, fields: &mut BTreeSet<&'a str>) {
    let heads = [format!("struct {name} {{"), format!("struct {name}<")];
    let lines = source.lines().skip_while(|line| !heads.iter().any(|head| line.contains(head)));
    let mut is_flattened = false;
    for line in lines.skip(1).take_while(|line| *line != "}").map(str::trim) {
        is_flattened |= line == "#[serde(flatten)]";
        let Some((field, type_)) = line.split_once(": ").filter(|_| !line.starts_with(['/', '#']))
        else {
            continue;
        };
        if !std::mem::take(&mut is_flattened) {
            // Strip the `pub` and `r#` prefixes.
            fields.extend(field.rsplit([' ', '#']).next());
        }
        for word in type_.split(|letter: char| !letter.is_alphanumeric()) {
            collect_struct(source, word, fields);
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn messages(findings: Vec<Finding>) -> Vec<String> {
        findings.into_iter().map(|it| it.message).collect()
    }

    #[test]
    fn a_field_that_only_another_kind_names_is_found() {
        let kind = |title| json!({"title": title, "properties": {"url": {}}});
        let schemas = json!({"ChannelConfig": {"anyOf": [kind("a"), kind("b"), kind("c")]}});
        let tree = Tree::of(&[(CHANNELS, "# Kinds\n### `a`\nNone.\n### `b`\nIts `url`.\n")]);
        assert_eq!(
            messages(check_kinds(&tree, &schemas)),
            ["lacks `url` of a", "lacks `url` of c"]
        );
    }

    #[test]
    fn a_nested_field_of_the_body_is_found() {
        let body = "struct WebhookBody<'a> {\n    r#type: String,\n    #[serde(flatten)]\n    \
                    late: Option<Late>,\n}\n";
        let late = "pub struct Late {\n    /// Unit: s.\n    pub by: i64,\n}\n";
        let tree =
            Tree::of(&[(BODY_SOURCES[0], body), (BODY_SOURCES[1], late), (WEBHOOKS, "`type`")]);
        assert_eq!(messages(check_body(&tree)), ["lacks `by` of WebhookBody"]);
    }
}
