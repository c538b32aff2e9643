//! Lists the settings in a file from `packaging/config/`.
//!
//! | Line | Becomes |
//! |---|---|
//! | `## Title` | A heading |
//! | A comment directly above `[table]` | A paragraph |
//! | A comment directly above one or more `#key = value` lines | A list item |
//! | `See docs/page.md#heading.` in a comment | A link |
//!
//! The `shipped_configuration` tests of the agent and control plane check that each file has every
//! setting, with the right default.

use std::fmt::Write;

use anyhow::{Result, ensure};

use crate::tidy::Tree;

pub(super) fn render(tree: &Tree, file: &str) -> Result<String> {
    let mut page = String::new();
    let mut prefix = String::new();
    let mut comment = Vec::new();
    let mut lines = file.lines().peekable();
    while let Some(line) = lines.next() {
        if let Some(text) = line.strip_prefix("# ") {
            comment.push(text);
            continue;
        }

        let description = link_pages(tree, &std::mem::take(&mut comment).join(" "));
        if let Some(title) = line.strip_prefix("## ") {
            writeln!(page, "\n### {title}\n")?;
        } else if let Some(table) = line.strip_prefix('[') {
            prefix = table.replace(']', ".");
            if !description.is_empty() {
                writeln!(page, "\n{description}\n")?;
            }
        } else if let Some(first) = format_setting(&prefix, line) {
            ensure!(!description.is_empty(), "{first} needs a comment");
            let mut settings = vec![first];
            while let Some(next) = lines.peek().and_then(|next| format_setting(&prefix, next)) {
                settings.push(next);
                lines.next();
            }
            writeln!(page, "- {}: {description}", settings.join(", "))?;
        }
    }
    Ok(page.replace("\n\n\n", "\n\n"))
}

/// Formats a `#key = value` line as the dotted key and its default, unless the default is empty.
fn format_setting(prefix: &str, line: &str) -> Option<String> {
    let (key, value) = line.strip_prefix('#')?.split_once(" = ")?;
    if key.contains(' ') {
        return None;
    }
    Some(match value.trim_matches('"') {
        "" | "[]" => format!("`{prefix}{key}`"),
        default => format!("`{prefix}{key}` (`{default}`)"),
    })
}

/// Replaces each path of a manual page with a link that shows the page's title.
fn link_pages(tree: &Tree, text: &str) -> String {
    let words = text.split(' ').map(|word| {
        let target = word.trim_end_matches(['.', ',']);
        let Some(relative) = target.strip_prefix("docs/") else { return word.to_owned() };
        let path = target.split_once('#').map_or(target, |(path, _)| path);
        let title = tree.contents(path).and_then(|page| page.lines().next()?.strip_prefix("# "));
        word.replace(target, &format!("[{}](../{relative})", title.unwrap_or(path)))
    });
    words.collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn renders_headings_paragraphs_shared_comments_and_links() {
        let tree = Tree::from_files(&[("docs/logs.md", "# Read logs\n")]);
        let file = "# Header.\n\n## Logs\n\n# See docs/logs.md#levels.\n[log]\n# Set\n# a = b.\n\
                    #level = \"info\"\n#hide = []\n";
        assert_eq!(
            render(&tree, file).unwrap(),
            "\n### Logs\n\nSee [Read logs](../logs.md#levels).\n\n\
             - `log.level` (`info`), `log.hide`: Set a = b.\n"
        );
    }

    #[test]
    fn rejects_setting_without_comment() {
        let error = render(&Tree::default(), "# Logs.\n[log]\n#hide = []\n").unwrap_err();
        assert_eq!(error.to_string(), "`log.hide` needs a comment");
    }
}
