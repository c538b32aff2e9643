//! Edits a resource's YAML while preserving comments and the formatting of unchanged sections.

use crate::code::parse;
use crate::session::to_yaml;
use serde_json::{Value, json};

/// Parses `text`, or returns `None` unless it contains exactly one resource.
pub(super) fn parse_resource(text: &str) -> Option<Value> {
    let entries = parse::parse_entries(text).ok()?;
    let [(_, fields)] = <[_; 1]>::try_from(entries).ok()?;
    fields.is_object().then_some(fields)
}

/// Updates `old_yaml` to match `fields`. Only changed sections are rewritten, and any comments
/// inside a rewritten section are moved above it.
pub(super) fn rewrite(old_yaml: &str, fields: &Value) -> String {
    let old_fields = parse_resource(old_yaml).unwrap_or_default();
    if old_fields == *fields {
        return old_yaml.to_owned();
    }

    let render_section = |name: &str| {
        fields.get(name).map(|value| to_yaml(&json!({ name: value }))).unwrap_or_default()
    };
    let mut text = String::new();
    let mut replacement = None;
    for line in old_yaml.lines() {
        if let Some((name, _)) =
            line.split_once(':').filter(|(name, _)| old_fields.get(name).is_some())
        {
            text.extend(replacement.take());
            replacement = (old_fields.get(name) != fields.get(name)).then(|| render_section(name));
        } else if line.starts_with('#') {
            text.extend(replacement.as_mut().map(std::mem::take));
        }
        text.extend(if replacement.is_some() {
            extract_comment(line)
        } else {
            Some(format!("{line}\n"))
        });
    }

    text.extend(replacement);
    text.extend(
        fields
            .as_object()
            .into_iter()
            .flatten()
            .filter(|(name, _)| old_fields.get(name).is_none())
            .map(|(name, _)| render_section(name)),
    );

    match parse_resource(&text) {
        Some(parsed) if parsed == *fields => text,
        _ => old_yaml.lines().filter_map(extract_comment).chain([to_yaml(fields)]).collect(),
    }
}

/// Extracts the comment from `line`, and returns it as a standalone line.
fn extract_comment(line: &str) -> Option<String> {
    let is_outside_quotes = |index: &usize| {
        ['"', '\''].iter().all(|quote| line[..*index].matches(*quote).count().is_multiple_of(2))
    };
    let trailing_start = line.match_indices(" #").map(|(index, _)| index).find(is_outside_quotes);
    let start = if line.starts_with('#') { 0 } else { trailing_start? };
    Some(format!("{}\n", line[start..].trim()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rewrite_preserves_comments_and_unchanged_sections() {
        let old = "# Ours.\nlabels: { a: b } # short\nexpect:\n  # Why.\n  body: \"a #1\" # and this\n# Last.\ninterval: 5s\n";
        let fields = json!({ "labels": { "a": "b" }, "expect": { "body": "b" }, "interval": "5s", "enabled": false });
        let new = "# Ours.\nlabels: { a: b } # short\n# Why.\n# and this\nexpect:\n  body: b\n# Last.\ninterval: 5s\nenabled: false\n";
        assert_eq!(rewrite(old, &fields), new);
    }
}
