//! Parses the `- term: description` lists in `docs/reference/`.

/// Returns the text between the heading `## title` and the next heading of the same level.
pub(super) fn section<'a>(page: &'a str, title: &str) -> &'a str {
    let mut parts = page.split("\n## ");
    parts.find_map(|part| part.strip_prefix(title)?.strip_prefix('\n')).unwrap_or_default()
}

/// Returns the text before the colon in each list item.
pub(super) fn list_terms(text: &str) -> impl Iterator<Item = &str> {
    text.lines().filter_map(|line| Some(line.strip_prefix("- ")?.split_once(": ")?.0))
}
