//! Checks that the fields of each channel kind and of the webhook payload are documented.

use std::collections::BTreeSet;

use serde_json::Value;

use super::{Finding, Tree, find_undocumented};

pub(super) const CHANNELS_PAGE: &str = "docs/reference/channels.md";
pub(super) const WEBHOOKS_PAGE: &str = "docs/reference/webhooks.md";

/// The source files that define the webhook payload, which isn't part of the OpenAPI document.
const BODY_SOURCES: [&str; 2] = [
    "control-plane/core/src/notification/channels/webhook_body.rs",
    "control-plane/core/src/notification/notice.rs",
];
const BODY_STRUCT: &str = "WebhookBody";

/// Checks that each channel field is documented under its own kind's heading, because many kinds
/// share names such as `url` and `token`.
pub(super) fn check_channel_fields(tree: &Tree, schemas: &Value) -> Vec<Finding> {
    let page = tree.contents(CHANNELS_PAGE).unwrap_or_default();
    let Some(configs) = schemas["ChannelConfig"]["anyOf"].as_array() else {
        return vec![Finding::for_path(
            CHANNELS_PAGE,
            "the API's document lists no kinds of channels",
        )];
    };
    let mut findings = Vec::new();
    for config in configs {
        let kind = config["title"].as_str().unwrap_or_default();
        let after_heading = page.split_once(&format!("\n### `{kind}`\n")).unwrap_or_default().1;
        let section = after_heading.split("\n#").next().unwrap_or_default();
        let fields = config["properties"].as_object().into_iter().flatten();
        let required_fields = fields.map(|(name, _)| name.as_str()).collect();
        findings.extend(find_undocumented(CHANNELS_PAGE, &[section], required_fields, kind));
    }
    findings
}

pub(super) fn check_webhook_fields(tree: &Tree) -> Vec<Finding> {
    let source = BODY_SOURCES.map(|path| tree.contents(path).unwrap_or_default()).concat();
    let mut required_fields = BTreeSet::new();
    collect_struct_fields(&source, BODY_STRUCT, &mut required_fields);
    if required_fields.is_empty() {
        return vec![Finding::for_path(BODY_SOURCES[0], format!("has no struct {BODY_STRUCT}"))];
    }
    find_undocumented(
        WEBHOOKS_PAGE,
        &[tree.contents(WEBHOOKS_PAGE).unwrap_or_default()],
        required_fields,
        BODY_STRUCT,
    )
}

/// Collects the serialised field names of the struct `name` and its nested structs.
fn collect_struct_fields<'a>(source: &'a str, name: &str, fields: &mut BTreeSet<&'a str>) {
    let headers = [format!("struct {name} {{"), format!("struct {name}<")];
    let lines =
        source.lines().skip_while(|line| !headers.iter().any(|header| line.contains(header)));
    let mut is_flattened = false;
    let mut serde_name = None;
    for line in lines.skip(1).take_while(|line| *line != "}").map(str::trim) {
        is_flattened |= line == "#[serde(flatten)]";
        if let Some((_, rest)) = line.split_once("rename = \"") {
            serde_name = rest.split('"').next();
        }
        let Some((field, field_type)) =
            line.split_once(": ").filter(|_| !line.starts_with(['/', '#']))
        else {
            continue;
        };
        if !std::mem::take(&mut is_flattened) {
            // Strip the `pub` and `r#` prefixes.
            let rust_name = field.rsplit([' ', '#']).next();
            fields.extend(serde_name.take().or(rust_name));
        }
        for word in field_type.split(|ch: char| !ch.is_alphanumeric()) {
            collect_struct_fields(source, word, fields);
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn messages(findings: Vec<Finding>) -> Vec<String> {
        findings.into_iter().map(|finding| finding.message).collect()
    }

    #[test]
    fn reports_field_documented_under_wrong_channel_kind() {
        let kind = |title| json!({"title": title, "properties": {"url": {}}});
        let schemas = json!({"ChannelConfig": {"anyOf": [kind("a"), kind("b"), kind("c")]}});
        let tree =
            Tree::from_files(&[(CHANNELS_PAGE, "# Kinds\n### `a`\nNone.\n### `b`\nIts `url`.\n")]);
        assert_eq!(
            messages(check_channel_fields(&tree, &schemas)),
            ["lacks `url` of a", "lacks `url` of c"]
        );
    }

    #[test]
    fn reports_undocumented_nested_webhook_field() {
        let body = "struct WebhookBody<'a> {\n    r#type: String,\n    #[serde(flatten)]\n    \
                    late: Option<Late>,\n}\n";
        let nested = "pub struct Late {\n    /// Unit: s.\n    pub by: i64,\n}\n";
        let tree = Tree::from_files(&[
            (BODY_SOURCES[0], body),
            (BODY_SOURCES[1], nested),
            (WEBHOOKS_PAGE, "`type`"),
        ]);
        assert_eq!(messages(check_webhook_fields(&tree)), ["lacks `by` of WebhookBody"]);
    }

    #[test]
    fn renamed_webhook_field_uses_serialised_name() {
        let body = "struct WebhookBody {\n    #[serde(rename = \"since_ms\")]\n    \
                    since: Timestamp,\n    state: String,\n}\n";
        let tree = Tree::from_files(&[(BODY_SOURCES[0], body), (WEBHOOKS_PAGE, "`since_ms`")]);
        assert_eq!(messages(check_webhook_fields(&tree)), ["lacks `state` of WebhookBody"]);
    }
}
