//! Edits a resource's YAML while preserving comments and the formatting of unchanged sections.

use crate::code::parse;
use crate::session::yaml;
use serde_json::{Value, json};

/// Parses `text`, or returns `None` unless it contains exactly one resource.
pub(super) fn resource(text: &str) -> Option<Value> {
    let entries = parse::entries(text.trim_start_matches('\u{feff}')).ok()?;
    let [(_, fields)] = <[_; 1]>::try_from(entries).ok()?;
    fields.is_object().then_some(fields)
}

/// Updates the YAML in `old` to match `fields`. Only changed sections are rewritten, and their
/// comments are moved above them.
pub(super) fn rewritten(old: &str, fields: &Value) -> String {
    let before = resource(old).unwrap_or_default();
    if before == *fields {
        return old.to_owned();
    }

    let section = |name: &str| {
        fields.get(name).map(|value| yaml(&json!({ name: value }))).unwrap_or_default()
    };
    let (mut text, mut replaced) = (String::new(), None);
    for line in old.lines() {
        if let Some((name, _)) = line.split_once(':').filter(|(name, _)| before.get(name).is_some())
        {
            text.extend(replaced.take());
            replaced = (before.get(name) != fields.get(name)).then(|| section(name));
        } else if line.starts_with('#') {
            text.extend(replaced.as_mut().map(std::mem::take));
        }
        text.extend(if replaced.is_some() { comment(line) } else { Some(format!("{line}\n")) });
    }

    text.extend(replaced);
    text.extend(
        fields
            .as_object()
            .into_iter()
            .flatten()
            .filter(|(name, _)| before.get(name).is_none())
            .map(|(name, _)| section(name)),
    );

    match resource(&text) {
        Some(read) if read == *fields => text,
        _ => old.lines().filter_map(comment).chain([yaml(fields)]).collect(),
    }
}

/// Extracts the comment from `line`, and returns it as a standalone line.
fn comment(line: &str) -> Option<String> {
    let is_outside_quotes = |at: &usize| {
        ['"', '\''].iter().all(|quote| line[..*at].matches(*quote).count().is_multiple_of(2))
    };
    let after_value = line.match_indices(" #").map(|(at, _)| at).find(is_outside_quotes);
    let at = if line.starts_with('#') { 0 } else { after_value? };
    Some(format!("{}\n", line[at..].trim()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn comments_and_unchanged_sections_stay() {
        let old = "# Ours.\nlabels: { a: b } # short\nexpect:\n  # Why.\n  body: \"a #1\" # and this\n# Last.\ninterval: 5s\n";
        let fields = json!({ "labels": { "a": "b" }, "expect": { "body": "b" }, "interval": "5s", "enabled": false });
        let new = "# Ours.\nlabels: { a: b } # short\n# Why.\n# and this\nexpect:\n  body: b\n# Last.\ninterval: 5s\nenabled: false\n";
        assert_eq!(rewritten(old, &fields), new);
    }
}
