//! A lenient JSON tokeniser. A full parser would reject truncated input, reorder keys and round
//! numbers.

use std::ops::Range;

/// Returns the byte range of each string (including its quotes), bare value and punctuation
/// character.
pub(super) fn tokenise(text: &str) -> Vec<Range<usize>> {
    let bytes = text.as_bytes();
    let mut tokens = Vec::new();
    let mut offset = 0;
    let is_bare = |byte: &u8| !byte.is_ascii_whitespace() && !b"{}[],:\"".contains(byte);
    while let Some(first) = bytes.get(offset) {
        let start = offset;
        offset += 1;
        if *first == b'"' {
            while let Some(byte) = bytes.get(offset).filter(|byte| **byte != b'"') {
                offset += if *byte == b'\\' { 2 } else { 1 };
            }
            offset = bytes.len().min(offset + 1);
        } else if is_bare(first) {
            offset += bytes[offset..].iter().take_while(|byte| is_bare(byte)).count();
        }
        if !first.is_ascii_whitespace() {
            tokens.push(start..offset);
        }
    }
    tokens
}

pub(super) fn is_valid(text: &str) -> bool {
    serde_json::from_str::<serde_json::Value>(text).is_ok()
}

/// Turns truncated JSON into a valid document by dropping the incomplete value and closing any open
/// brackets.
pub(super) fn repair_truncated(text: &str) -> Option<String> {
    let tokens = tokenise(text);
    let last_comma = tokens.iter().rposition(|token| &text[token.clone()] == ",")?;
    let mut closing_brackets = Vec::new();
    for token in &tokens[..last_comma] {
        match &text[token.clone()] {
            "{" => closing_brackets.push('}'),
            "[" => closing_brackets.push(']'),
            "}" | "]" => closing_brackets.truncate(closing_brackets.len().checked_sub(1)?),
            _ => {}
        }
    }
    let repaired: String = text[..tokens[last_comma].start]
        .chars()
        .chain(closing_brackets.iter().rev().copied())
        .collect();
    (!closing_brackets.is_empty() && is_valid(&repaired)).then_some(repaired)
}
