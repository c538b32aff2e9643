//! Finds secrets in key-value pairs such as `a=1&token=2`, as used in forms and URL query strings.

use super::names::{self, percent_decoded};
use super::span::{Place, Span};
use super::{json, text};

/// Maximum depth to which nested, encoded values are searched.
const DEPTH: u32 = 3;

/// Returns `true` if `body` consists entirely of URL-encoded form data.
pub fn is_form(body: &str) -> bool {
    let is_name = |c: char| c.is_ascii_alphanumeric() || "_-.%+~*$[]".contains(c);
    let is_pair = |pair: &str| {
        pair.split_once('=').is_some_and(|(name, _)| !name.is_empty() && name.chars().all(is_name))
    };
    let body = body.trim_end();
    !body.contains(char::is_whitespace) && body.split('&').all(is_pair)
}

/// Returns the spans of the secrets in `pairs`, which starts at `offset` in the enclosing text.
pub fn spans(pairs: &str, offset: usize, place: Place) -> Vec<Span> {
    look(pairs, offset, place, DEPTH)
}

fn look(pairs: &str, offset: usize, place: Place, depth: u32) -> Vec<Span> {
    let mut found = Vec::new();
    let mut at = offset;
    for part in pairs.split_inclusive(['&', ';']) {
        let pair = part.trim_end_matches(['&', ';']).trim_end();
        if let Some((name, value)) = pair.split_once('=')
            && !value.is_empty()
            && (names::is_secret(name) || hides(value, depth))
        {
            let start = at + name.len() + 1;
            found.push(Span::new(start..start + value.len(), place.within(name)));
        }
        at += part.len();
    }
    found
}

/// Returns `true` if `value` embeds a secret, for example within JSON or another URL.
fn hides(value: &str, depth: u32) -> bool {
    if depth == 0 || !value.contains(['=', '%', ':']) {
        return false;
    }
    let text = percent_decoded(value);
    let query = text.find('?').map_or("", |at| &text[at + 1..]);
    !look(query, 0, Place::ROOT, depth - 1).is_empty()
        || !json::spans(&text).unwrap_or_else(|| text::spans(&text, 0, false)).is_empty()
}
