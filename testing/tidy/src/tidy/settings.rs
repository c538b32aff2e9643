//! Checks that the settings reference lists exactly the settings and defaults in
//! `packaging/config/`.
//!
//! The `shipped_configuration` tests of the agent and control plane check those files against the
//! code.

use std::collections::BTreeMap;

use super::reference::{list_terms, section};
use super::{Finding, Tree};

const PAGE: &str = "docs/reference/settings.md";
/// Maps each section of the reference to its configuration file.
const CONFIG_FILES: [(&str, &str); 2] = [
    ("Control plane", "packaging/config/control-plane.toml"),
    ("Agent", "packaging/config/agent.toml"),
];

/// Default values, keyed by dotted setting name.
type Defaults<'a> = BTreeMap<String, &'a str>;

pub(super) fn check(tree: &Tree) -> Vec<Finding> {
    let page = tree.contents(PAGE).unwrap_or_default();
    let mut messages = Vec::new();
    for (title, file) in CONFIG_FILES {
        let shipped_defaults = parse_shipped_defaults(tree.contents(file).unwrap_or_default());
        let mut documented_defaults = parse_documented_defaults(section(page, title));
        for (key, default) in shipped_defaults {
            if documented_defaults.remove(&key) != Some(default) {
                messages.push(format!("{title} must list `{key}` with the default `{default}`"));
            }
        }
        messages.extend(documented_defaults.keys().map(|key| format!("`{key}` is not in {file}")));
    }
    messages.into_iter().map(|message| Finding::for_path(PAGE, message)).collect()
}

/// Parses the `#key = value` lines in a configuration file. Lines with a space after the `#` are
/// ordinary comments.
fn parse_shipped_defaults(file: &str) -> Defaults<'_> {
    let mut prefix = String::new();
    let mut defaults = Defaults::new();
    for line in file.lines().filter(|line| !line.starts_with("# ")) {
        if let Some(table) = line.strip_prefix('[') {
            prefix = table.replace(']', ".");
        } else if let Some((key, value)) = line.trim_start_matches('#').split_once(" = ") {
            let default = if value == "[]" { "" } else { value.trim_matches('"') };
            defaults.insert(format!("{prefix}{key}"), default);
        }
    }
    defaults
}

/// Parses the documented settings. Each code span is a key, unless it is in parentheses, in which
/// case it is the previous key's default.
fn parse_documented_defaults(text: &str) -> Defaults<'_> {
    let mut defaults = Defaults::new();
    for term in list_terms(text) {
        let parts: Vec<&str> = term.split('`').collect();
        let mut key = "";
        for &[prose, code] in parts.as_chunks().0 {
            let is_default = prose.ends_with('(');
            key = if is_default { key } else { code };
            defaults.insert(key.to_owned(), if is_default { code } else { "" });
        }
    }
    defaults
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE: &str = "# a = b\n#dir = \"/var\"\n[log]\n#level = \"info\"\n#hide = []\n";

    fn messages(list: &str) -> Vec<String> {
        let page = format!("# Settings\n\n## Agent\n{list}\n## Other\n- `PORT`: a port\n");
        let tree = Tree::from_files(&[(CONFIG_FILES[1].1, FILE), (PAGE, &page)]);
        check(&tree).into_iter().map(|finding| finding.message).collect()
    }

    #[test]
    fn accepts_docs_that_list_all_settings_and_defaults() {
        let list = "- `dir` (`/var`): not `x`\n- `log.hide`†, `log.level` (`info`): logs\n";
        assert_eq!(messages(list), [""; 0]);
    }

    #[test]
    fn reports_wrong_default_and_missing_or_unknown_keys() {
        assert_eq!(
            messages("- `dir` (`/srv`), `log.level` (`info`), `gone`: all\n"),
            [
                "Agent must list `dir` with the default `/var`",
                "Agent must list `log.hide` with the default ``",
                "`gone` is not in packaging/config/agent.toml",
            ]
        );
    }
}
