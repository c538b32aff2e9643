//! A lenient JSON tokeniser. A full parser would reject truncated input, reorder keys and round
//! numbers.

use std::ops::Range;

/// Returns the byte range of each string (including its quotes), bare value and punctuation
/// character.
pub(super) fn tokens(text: &str) -> Vec<Range<usize>> {
    let (bytes, mut found, mut at) = (text.as_bytes(), Vec::new(), 0);
    let is_bare = |byte: &u8| !byte.is_ascii_whitespace() && !b"{}[],:\"".contains(byte);
    while let Some(first) = bytes.get(at) {
        let start = at;
        at += 1;
        if *first == b'"' {
            while let Some(byte) = bytes.get(at).filter(|byte| **byte != b'"') {
                at += if *byte == b'\\' { 2 } else { 1 };
            }
            at = bytes.len().min(at + 1);
        } else if is_bare(first) {
            at += bytes[at..].iter().take_while(|byte| is_bare(byte)).count();
        }
        if !first.is_ascii_whitespace() {
            found.push(start..at);
        }
    }
    found
}

pub(super) fn is_valid(text: &str) -> bool {
    serde_json::from_str::<serde_json::Value>(text).is_ok()
}

/// Turns truncated JSON into a valid document by dropping the incomplete value and closing any open
/// brackets.
pub(super) fn closed(text: &str) -> Option<String> {
    let tokens = tokens(text);
    let last = tokens.iter().rposition(|token| &text[token.clone()] == ",")?;
    let mut open = Vec::new();
    for token in &tokens[..last] {
        match &text[token.clone()] {
            "{" => open.push('}'),
            "[" => open.push(']'),
            "}" | "]" => open.truncate(open.len().checked_sub(1)?),
            _ => {}
        }
    }
    let whole: String =
        text[..tokens[last].start].chars().chain(open.iter().rev().copied()).collect();
    (!open.is_empty() && is_valid(&whole)).then_some(whole)
}
