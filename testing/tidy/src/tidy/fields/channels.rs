//! Checks that the fields of each channel kind are documented.

use serde_json::Value;

use super::{Finding, Tree, find_undocumented};

pub(super) const CHANNELS_PAGE: &str = "docs/reference/channels.md";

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
}
