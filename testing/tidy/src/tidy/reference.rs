//! Reads the lists of `docs/reference/`, whose items name their subjects before a colon.

/// The text below the heading `## title`, up to the next one.
pub(super) fn section<'a>(page: &'a str, title: &str) -> &'a str {
    let mut parts = page.split("\n## ");
    parts.find_map(|part| part.strip_prefix(title)?.strip_prefix('\n')).unwrap_or_default()
}

/// What each item of a list has before its colon.
pub(super) fn subjects(text: &str) -> impl Iterator<Item = &str> {
    text.lines().filter_map(|line| Some(line.strip_prefix("- ")?.split_once(": ")?.0))
}
