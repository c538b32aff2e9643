//! Checks that relative Markdown links point to existing files and headings.

use std::collections::{BTreeMap, BTreeSet};

use pulldown_cmark::{Event, LinkType, Options, Parser, Tag, TagEnd};

use super::{Finding, Tree};

pub(super) fn check(tree: &Tree) -> Vec<Finding> {
    let anchors: BTreeMap<&str, BTreeSet<String>> =
        tree.with_extension("md").map(|(path, text)| (path, heading_anchors(text))).collect();
    let mut findings = Vec::new();
    for (page, text) in tree.with_extension("md") {
        for (line, target) in relative_links(text) {
            let (file, anchor) = target.split_once('#').unwrap_or((&target, ""));
            let file = if file.is_empty() { page.to_owned() } else { resolve(page, file) };
            let file_anchors = anchors.get(file.as_str());
            let problem = if !file.is_empty() && !tree.exists(&file) {
                "leads nowhere".to_owned()
            } else if !anchor.is_empty()
                && file_anchors.is_some_and(|known_anchors| !known_anchors.contains(anchor))
            {
                format!("names no heading of {file}")
            } else {
                continue;
            };
            findings.push(Finding::at_line(
                page,
                line,
                format!("the link to `{target}` {problem}"),
            ));
        }
    }
    findings
}

fn parse(text: &str) -> Parser<'_> {
    Parser::new_ext(text, Options::ENABLE_TABLES)
}

/// Returns the line number and destination of each relative link and image.
fn relative_links(text: &str) -> impl Iterator<Item = (usize, String)> {
    parse(text).into_offset_iter().filter_map(|(event, range)| match event {
        Event::Start(
            Tag::Link { link_type, dest_url, .. } | Tag::Image { link_type, dest_url, .. },
        ) if link_type != LinkType::Email
            && !dest_url.contains(':')
            && !dest_url.starts_with('/') =>
        {
            Some((text[..range.start].matches('\n').count() + 1, dest_url.into_string()))
        }
        _ => None,
    })
}

/// Returns the anchors that GitHub generates for the headings. Duplicates get the suffixes `-1`,
/// `-2` and so on.
fn heading_anchors(text: &str) -> BTreeSet<String> {
    let mut anchors = BTreeSet::new();
    let mut heading = String::new();
    for event in parse(text) {
        match event {
            Event::Start(Tag::Heading { .. }) => heading.clear(),
            Event::Text(words) | Event::Code(words) => heading.push_str(&words),
            Event::End(TagEnd::Heading(_)) => {
                let base = slugify(&heading);
                let mut candidate = base.clone();
                let mut repeats = 0;
                while !anchors.insert(candidate) {
                    repeats += 1;
                    candidate = format!("{base}-{repeats}");
                }
            }
            _ => {}
        }
    }
    anchors
}

fn slugify(heading: &str) -> String {
    let is_kept = |ch: &char| ch.is_alphanumeric() || matches!(ch, '-' | '_');
    heading.to_lowercase().replace(' ', "-").chars().filter(is_kept).collect()
}

/// Resolves `target` against the directory of `page`, and returns a path relative to the repository
/// root.
fn resolve(page: &str, target: &str) -> String {
    let mut parts: Vec<&str> = page.split('/').collect();
    parts.pop();
    for part in target.split('/') {
        match part {
            "." | "" => {}
            ".." => {
                parts.pop();
            }
            name => parts.push(name),
        }
    }
    parts.join("/")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check_files(files: &[(&str, &str)]) -> Vec<String> {
        let findings = check(&Tree::from_files(files)).into_iter();
        findings.map(|finding| format!("{}: {}", finding.line, finding.message)).collect()
    }

    #[test]
    fn reports_link_to_missing_file() {
        let readme = "[a](docs/a.md) [b](https://example.com)\n[c](docs/gone.md) `[d](code.md)`\n";
        let page = "[up](../README.md) ![out](../gone.png)\n";
        assert_eq!(
            check_files(&[("README.md", readme), ("docs/a.md", page)]),
            [
                "2: the link to `docs/gone.md` leads nowhere",
                "1: the link to `../gone.png` leads nowhere"
            ]
        );
    }

    #[test]
    fn reports_link_to_missing_heading() {
        let page = "# What's `public_url`, then?\n## Limits\n## Limits\n```sh\n# comment\n```\n";
        let readme = "[a](a.md#whats-public_url-then) [b](a.md#limits-1) [c](a.rs#L1)\n\
            [d](a.md#limits-2) [e](a.md#comment) [f](#limits)\n";
        assert_eq!(
            check_files(&[("README.md", readme), ("a.md", page), ("a.rs", "")]),
            [
                "2: the link to `a.md#limits-2` names no heading of a.md",
                "2: the link to `a.md#comment` names no heading of a.md",
                "2: the link to `#limits` names no heading of README.md"
            ]
        );
    }
}
