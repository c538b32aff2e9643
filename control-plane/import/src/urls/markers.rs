//! Removes the numbers and bullets from a list that was copied from a document.

use std::collections::BTreeMap;

const BULLETS: [char; 11] = ['-', '*', '+', '•', '◦', '▪', '●', '·', '–', '—', '\u{f0b7}'];
const CHECKBOXES: [&str; 3] = ["[ ] ", "[x] ", "[X] "];

/// A list without its markers.
#[derive(Default)]
pub(super) struct UnmarkedList<'a> {
    pub(super) text: String,
    /// The removed markers, by line number.
    pub(super) markers: BTreeMap<u64, &'a str>,
}

impl<'a> UnmarkedList<'a> {
    pub(super) fn new(text: &'a str) -> Self {
        let mut list = Self::default();
        for (number, line) in (1..).zip(text.lines()) {
            let entry = line.trim_start();
            let item = strip_number(entry)
                .or_else(|| strip_position(entry, list.markers.len() + 1))
                .or_else(|| strip_bullet(entry))
                .map(str::trim_start);
            list.markers.extend(item.map(|item| (number, &line[..line.len() - item.len()])));
            list.text.extend([item.unwrap_or(line), "\n"]);
        }
        list
    }
}

/// Removes a marker such as `1.`, `2.1.`, `3)`, `(4)`, `[5]` or `a)`.
fn strip_number(entry: &str) -> Option<&str> {
    let end = [entry.find(char::is_whitespace), entry.find("http://"), entry.find("https://")];
    let (marker, item) = entry.split_at(end.into_iter().flatten().min()?);
    let label = marker.trim_start_matches(['(', '[']).strip_suffix(['.', ')', ']'])?;
    // Four numbers would be an IP address.
    let is_number =
        label.trim_end_matches('.').splitn(3, '.').all(|part| part.parse::<u32>().is_ok());
    (is_number || matches!(label.as_bytes(), [b'a'..=b'z'])).then_some(item)
}

/// Removes a bare number if it continues the count. Any other number may be part of a name.
fn strip_position(entry: &str, position: usize) -> Option<&str> {
    let is_separator = |c: char| c.is_whitespace() || ",;".contains(c);
    let (number, item) = entry.split_once(is_separator)?;
    (number.trim_end_matches([':', '-', '.']).parse() == Ok(position))
        .then(|| strip_bullet(item).unwrap_or(item))
}

fn strip_bullet(entry: &str) -> Option<&str> {
    let item = entry.strip_prefix(BULLETS)?.strip_prefix(char::is_whitespace)?;
    Some(CHECKBOXES.iter().find_map(|checkbox| item.strip_prefix(checkbox)).unwrap_or(item))
}
