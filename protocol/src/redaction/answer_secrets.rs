//! Detects secrets in a response.
//!
//! Redaction of requests errs on the side of hiding too much, but a response must still show why
//! the check failed. Status words, sentences and any markup after a value are therefore preserved.

use super::fields::span::{Place, Span, in_order};
use super::fields::{self, names, text};
use serde_json::Value;

/// Status words that health endpoints report for components with sensitive-looking names, such as
/// `auth` or `sessions`.
const STATES: [&str; 23] = [
    "active",
    "degraded",
    "disabled",
    "down",
    "enabled",
    "error",
    "expired",
    "fail",
    "failed",
    "healthy",
    "invalid",
    "missing",
    "ok",
    "pass",
    "required",
    "timeout",
    "unavailable",
    "unhealthy",
    "unknown",
    "unreachable",
    "up",
    "valid",
    "warn",
];
/// Suffixes of names that introduce an error description rather than a secret, as in `KeyError` and
/// `auth.js:120`.
const ERRORS: [&str; 8] = ["error", "errorkey", "exception", ".js", ".ts", ".py", ".go", ".java"];
/// Markup tokens that can appear between a name and its value.
const FILLERS: [&str; 10] = ["34", "39", "content", "dd", "dt", "id", "quot", "td", "th", "value"];
/// Minimum length of a word that looks like a credential: `(with a digit, without a digit)`.
const SHORTEST_CREDENTIAL: (usize, usize) = (8, 20);
/// Minimum length of a credential that follows its name without `=` or `:`. It must also contain a
/// digit.
const SHORTEST_LOOSE: usize = 16;
/// Maximum number of times to rescan the non-secret remainder of a value. Beyond this, whole values
/// are treated as secret.
const SEARCHES: usize = 64;

/// Returns the spans of the secrets in `body`, sorted by position.
pub(super) fn secrets(body: &str) -> Vec<Span> {
    let (mut open, mut found, mut searches) = (fields::spans(body), loose(body), 0);
    while let Some(span) = open.pop() {
        let (start, end) = (span.range.start, span.range.end);
        let rest =
            start + if searches < SEARCHES { secret_bytes(body, &span) } else { end - start };
        if rest < end {
            searches += 1;
            let shifted =
                |it: Span| Span { range: rest + it.range.start..rest + it.range.end, ..it };
            match span.json {
                true => open.extend(fields::spans(&body[rest..end]).into_iter().map(shifted)),
                false => open.extend(text::spans(&body[rest..end], rest, false)),
            }
        }
        found.extend((start < rest).then_some(Span { range: start..rest, ..span }));
    }
    in_order(found)
}

/// Returns how many leading bytes of the value in `span` are secret.
fn secret_bytes(body: &str, span: &Span) -> usize {
    let (before, mut value) = (&body[..span.range.start], &body[span.range.clone()]);
    if span.json && value.starts_with(['{', '[']) {
        let status = serde_json::from_str(value).map(|it: Value| it["status"].to_string());
        return if is_state(value) || status.is_ok_and(|it| is_state(&it)) {
            0
        } else {
            value.len()
        };
    }

    if !before.ends_with('>') && !value.starts_with(['"', '\'', '\\']) {
        let ends = ["<", "\">", "'>", "\" ", "\"}"].iter().filter_map(|end| value.find(end));
        value = &value[..ends.min().unwrap_or(value.len())];
    }

    let before = before.trim_end_matches(|c: char| !c.is_alphanumeric());
    let name = before.rsplit([' ', '"', '\n', '<', '>']).next().unwrap_or(before).to_lowercase();
    let is_sentence = value.trim().contains(' ') && !value.contains('=') && !name.contains("pass");
    let explains = is_sentence || ERRORS.iter().any(|end| name.ends_with(end));
    let has_credential = value.split([' ', ':']).any(is_credential);
    if is_state(value) || (explains && !has_credential) { 0 } else { value.len() }
}

/// Finds long credentials that follow a sensitive name in arbitrary markup, such as adjacent table
/// cells.
fn loose(body: &str) -> Vec<Span> {
    let is_part = |c: char| c.is_ascii_alphanumeric() || "_-".contains(c);
    let (mut found, mut name, mut at) = (Vec::new(), "", 0);
    while let Some(start) = body[at..].find(is_part).map(|offset| at + offset) {
        let end_of = |is_end: &dyn Fn(char) -> bool| {
            body[start..].find(is_end).map_or(body.len(), |it| start + it)
        };
        at = end_of(&|c| !is_part(c));
        let word = &body[start..at];

        if word.len() >= SHORTEST_LOOSE
            && word.contains(|c: char| c.is_ascii_digit())
            && names::is_secret(name)
        {
            at = end_of(&|c| !is_part(c) && !"+/.~".contains(c));
            found.push(Span::new(start..at, Place::ROOT));
            name = "";
        } else if !FILLERS.iter().any(|filler| word.eq_ignore_ascii_case(filler)) {
            name = word;
        }
    }
    found
}

/// Returns `true` if `word` looks more like a credential than natural language.
pub fn is_credential(word: &str) -> bool {
    let (with_digit, without) = SHORTEST_CREDENTIAL;
    let bare = word.trim_matches(|c: char| !c.is_alphanumeric());
    bare.len() >= if bare.contains(|c: char| c.is_ascii_digit()) { with_digit } else { without }
}

/// Returns `true` if `value` is one of [`STATUS_WORDS`], or is JSON in which every string is.
pub(super) fn is_state(value: &str) -> bool {
    fn texts<'a>(json: &'a Value, found: &mut Vec<&'a str>) {
        match json {
            Value::String(text) => found.push(text),
            Value::Array(items) => items.iter().for_each(|item| texts(item, found)),
            Value::Object(fields) => fields.values().for_each(|value| texts(value, found)),
            _ => {}
        }
    }

    let json = serde_json::from_str(value).unwrap_or_else(|_| Value::from(value));
    let mut found = Vec::new();
    texts(&json, &mut found);
    let is_word = |text: &&str| STATES.iter().any(|state| text.eq_ignore_ascii_case(state));
    !found.is_empty() && found.iter().all(is_word)
}
