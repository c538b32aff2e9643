//! Detects secrets in a response.
//!
//! Redaction of requests errs on the side of hiding too much, but a response must still show why
//! the check failed. Status words, sentences and any markup after a value are therefore preserved.

use super::fields::span::{PathHash, Span, sort_and_dedup};
use super::fields::{self, names, text};
use serde_json::Value;

/// Status words that health endpoints report for components with sensitive-looking names, such as
/// `auth` or `sessions`.
const STATUS_WORDS: [&str; 23] = [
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
const ERROR_NAME_SUFFIXES: [&str; 8] =
    ["error", "errorkey", "exception", ".js", ".ts", ".py", ".go", ".java"];
/// Markup tokens that can appear between a name and its value.
const MARKUP_TOKENS: [&str; 10] =
    ["34", "39", "content", "dd", "dt", "id", "quot", "td", "th", "value"];
/// Minimum length of a word that looks like a credential: `(with a digit, without a digit)`.
const MIN_CREDENTIAL_BYTES: (usize, usize) = (8, 20);
/// Minimum length of a credential that follows its name without `=` or `:`. It must also contain a
/// digit.
const MIN_UNDELIMITED_CREDENTIAL_BYTES: usize = 16;
/// Maximum number of times to rescan the non-secret remainder of a value. Beyond this, whole values
/// are treated as secret.
const MAX_RESCANS: usize = 64;

/// Returns the spans of the secrets in `body`, sorted by position.
pub(super) fn find_secrets(body: &str) -> Vec<Span> {
    let mut candidates = fields::spans(body);
    let mut secrets = find_undelimited_credentials(body);
    let mut rescans = 0;
    while let Some(span) = candidates.pop() {
        let start = span.range.start;
        let end = span.range.end;
        let secret_end = start
            + if rescans < MAX_RESCANS { secret_prefix_len(body, &span) } else { end - start };
        if secret_end < end {
            rescans += 1;
            let to_absolute = |inner: Span| Span {
                range: secret_end + inner.range.start..secret_end + inner.range.end,
                ..inner
            };
            if span.json {
                candidates
                    .extend(fields::spans(&body[secret_end..end]).into_iter().map(to_absolute))
            } else {
                candidates.extend(text::spans(&body[secret_end..end], secret_end, false))
            }
        }
        secrets.extend((start < secret_end).then_some(Span { range: start..secret_end, ..span }));
    }
    sort_and_dedup(secrets)
}

/// Returns how many leading bytes of the value in `span` are secret.
fn secret_prefix_len(body: &str, span: &Span) -> usize {
    let preceding_text = &body[..span.range.start];
    let mut value = &body[span.range.clone()];
    if span.json && value.starts_with(['{', '[']) {
        let status = serde_json::from_str(value).map(|json: Value| json["status"].to_string());
        return if is_status_value(value) || status.is_ok_and(|status| is_status_value(&status)) {
            0
        } else {
            value.len()
        };
    }

    if !preceding_text.ends_with('>') && !value.starts_with(['"', '\'', '\\']) {
        let terminators =
            ["<", "\">", "'>", "\" ", "\"}"].iter().filter_map(|terminator| value.find(terminator));
        value = &value[..terminators.min().unwrap_or(value.len())];
    }

    let preceding_text = preceding_text.trim_end_matches(|c: char| !c.is_alphanumeric());
    let name = preceding_text
        .rsplit([' ', '"', '\n', '<', '>'])
        .next()
        .unwrap_or(preceding_text)
        .to_lowercase();
    let is_sentence = value.trim().contains(' ') && !value.contains('=') && !name.contains("pass");
    let is_explanation =
        is_sentence || ERROR_NAME_SUFFIXES.iter().any(|suffix| name.ends_with(suffix));
    let has_credential = value.split([' ', ':']).any(is_credential);
    if is_status_value(value) || (is_explanation && !has_credential) { 0 } else { value.len() }
}

/// Finds long credentials that follow a sensitive name in arbitrary markup, such as adjacent table
/// cells.
fn find_undelimited_credentials(body: &str) -> Vec<Span> {
    let is_word_char = |c: char| c.is_ascii_alphanumeric() || "_-".contains(c);
    let mut spans = Vec::new();
    let mut name = "";
    let mut pos = 0;
    while let Some(start) = body[pos..].find(is_word_char).map(|offset| pos + offset) {
        let find_end = |is_end: &dyn Fn(char) -> bool| {
            body[start..].find(is_end).map_or(body.len(), |offset| start + offset)
        };
        pos = find_end(&|c| !is_word_char(c));
        let word = &body[start..pos];

        if word.len() >= MIN_UNDELIMITED_CREDENTIAL_BYTES
            && word.contains(|c: char| c.is_ascii_digit())
            && names::is_secret(name)
        {
            pos = find_end(&|c| !is_word_char(c) && !"+/.~".contains(c));
            spans.push(Span::new(start..pos, PathHash::ROOT));
            name = "";
        } else if !MARKUP_TOKENS.iter().any(|token| word.eq_ignore_ascii_case(token)) {
            name = word;
        }
    }
    spans
}

/// Returns `true` if `word` looks more like a credential than natural language.
pub fn is_credential(word: &str) -> bool {
    let (min_with_digit, min_without_digit) = MIN_CREDENTIAL_BYTES;
    let trimmed_word = word.trim_matches(|c: char| !c.is_alphanumeric());
    trimmed_word.len()
        >= if trimmed_word.contains(|c: char| c.is_ascii_digit()) {
            min_with_digit
        } else {
            min_without_digit
        }
}

/// Returns `true` if `value` is one of [`STATUS_WORDS`], or is JSON whose strings are all status
/// words.
pub(super) fn is_status_value(value: &str) -> bool {
    fn collect_strings<'a>(json: &'a Value, strings: &mut Vec<&'a str>) {
        match json {
            Value::String(text) => strings.push(text),
            Value::Array(items) => items.iter().for_each(|item| collect_strings(item, strings)),
            Value::Object(fields) => {
                fields.values().for_each(|value| collect_strings(value, strings))
            }
            _ => {}
        }
    }

    let json = serde_json::from_str(value).unwrap_or_else(|_| Value::from(value));
    let mut strings = Vec::new();
    collect_strings(&json, &mut strings);
    let is_status_word =
        |text: &&str| STATUS_WORDS.iter().any(|word| text.eq_ignore_ascii_case(word));
    !strings.is_empty() && strings.iter().all(is_status_word)
}
