//! Detects secrets in a response.
//!
//! Redaction of requests errs on the side of hiding too much, but a response must still show why
//! the check failed. Status words, sentences and any markup after a value are therefore preserved.

use super::diagnostics::{self, is_diagnostic_field};
use super::fields::span::{PathHash, Span};
use super::fields::{self, names, text};
use super::json_tokens;
use serde_json::Value;
use std::ops::Range;

/// Status words that health endpoints report for components with sensitive-looking names, such as
/// `auth` or `sessions`.
const STATUS_WORDS: [&str; 33] = [
    "active",
    "available",
    "connected",
    "critical",
    "degraded",
    "disabled",
    "disconnected",
    "down",
    "enabled",
    "error",
    "expired",
    "fail",
    "failed",
    "healthy",
    "invalid",
    "missing",
    "offline",
    "ok",
    "online",
    "operational",
    "pass",
    "ready",
    "required",
    "running",
    "stopped",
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
/// How much of an object is searched for the fields that show it to be a health check.
const MAX_SIBLING_BYTES: usize = 256;

/// Returns the spans of the secrets in `body`, sorted by position.
pub(super) fn find_secrets(body: &str) -> Vec<Span> {
    // Samples are usually truncated. Completing the JSON shows where each value ends.
    let completed_json = json_tokens::complete(body);
    let mut spans = scan(completed_json.as_deref().unwrap_or(body));
    spans.retain(|span| span.range.start < body.len());
    for span in &mut spans {
        span.range.end = span.range.end.min(body.len());
    }

    // Merge overlapping spans.
    spans.sort_by_key(|span| (span.range.start, !span.json));
    spans.dedup_by(|next, previous| {
        let overlaps = next.range.start < previous.range.end;
        if overlaps {
            previous.range.end = previous.range.end.max(next.range.end);
        }
        overlaps
    });
    spans
}

fn scan(body: &str) -> Vec<Span> {
    let mut candidates = fields::spans(body);
    let mut secrets = find_undelimited_credentials(body);
    let mut rescans = 0;
    while let Some(candidate) = candidates.pop() {
        if rescans == MAX_RESCANS {
            secrets.push(candidate);
            continue;
        }

        let Range { start, end } = candidate.range;
        let parts = secret_parts(body, &candidate);
        // Whatever stays visible may contain further named secrets.
        let visible_start = start
            + parts.first().filter(|part| part.range.start == 0).map_or(0, |part| part.range.end);
        secrets.extend(shift(parts, start));
        if visible_start < end {
            rescans += 1;
            let rest = &body[visible_start..end];
            let nested =
                if candidate.json { fields::spans(rest) } else { text::spans(rest, 0, false) };
            candidates.extend(shift(nested, visible_start));
        }
    }
    secrets
}

fn shift(spans: Vec<Span>, offset: usize) -> impl Iterator<Item = Span> {
    spans
        .into_iter()
        .map(move |span| Span { range: offset + span.range.start..offset + span.range.end, ..span })
}

/// Returns the secret parts of a value that has a sensitive name, relative to the value's start.
fn secret_parts(body: &str, candidate: &Span) -> Vec<Span> {
    let preceding_text = &body[..candidate.range.start];
    let through_name = preceding_text.trim_end_matches(|c: char| !c.is_alphanumeric());
    let name_delimiters: &[char] =
        if candidate.json { &['"'] } else { &[' ', '"', '\n', '<', '>', '?', '&', '/'] };
    let name = through_name.rsplit(name_delimiters).next().unwrap_or_default();
    let separator = &preceding_text[through_name.len()..];
    let mut value = &body[candidate.range.clone()];
    let rest_of_line = body[candidate.range.start..].lines().next().unwrap_or_default();

    if candidate.json && value.starts_with(['{', '[']) {
        return container_secrets(name, value);
    }
    if (candidate.json && name == "key" && is_check_name(body, &candidate.range))
        || (separator == " " && diagnostics::is_prose_word(value))
        || (separator == ": " && diagnostics::is_program_message(rest_of_line))
    {
        return Vec::new();
    }
    // The text before a URL's password is a username, which says nothing about the value.
    if body[candidate.range.end..].starts_with('@') {
        return whole_value(value, false);
    }

    if !preceding_text.ends_with('>') && !value.starts_with(['"', '\'', '\\']) {
        let terminators =
            ["<", "\">", "'>", "\" ", "\"}"].iter().filter_map(|terminator| value.find(terminator));
        value = &value[..terminators.min().unwrap_or(value.len())];
        if separator == "=" {
            value = without_following_text(value);
        }
    }
    scalar_secrets(name, value, candidate.json)
}

/// An unquoted value can contain spaces. It ends early only before another `name=` field, or before
/// a command that failed, as in `PGPASSWORD=abc pg_dump: connection refused`.
fn without_following_text(value: &str) -> &str {
    let Some((first_word, rest)) = value.split_once(' ') else { return value };
    let starts_field = rest.split_once('=').is_some_and(|(name, text)| {
        diagnostics::is_plain_name(name) && !text.is_empty() && !text.starts_with('=')
    });
    let reports_failure =
        rest.split_once(": ").is_some_and(|(_, message)| diagnostics::mentions_failure(message));
    // More of the credential follows a scheme, or one cookie of several.
    let is_incomplete = first_word.ends_with([';', ','])
        || ["basic", "bearer", "digest"].contains(&&*first_word.to_ascii_lowercase());
    if (starts_field || reports_failure) && !is_incomplete { first_word } else { value }
}

fn whole_value(value: &str, json: bool) -> Vec<Span> {
    vec![Span { json, ..Span::new(0..value.len(), PathHash::ROOT) }]
}

fn credential_words(value: &str) -> Vec<Span> {
    diagnostics::credential_words(value).map(|range| Span::new(range, PathHash::ROOT)).collect()
}

fn scalar_secrets(name: &str, value: &str, is_json: bool) -> Vec<Span> {
    if value.is_empty() || is_status_value(value) {
        return Vec::new();
    }

    let lowercase_name = name.to_lowercase();
    let is_sentence =
        value.trim().contains(' ') && !value.contains('=') && !lowercase_name.contains("pass");
    let is_explanation =
        is_sentence || ERROR_NAME_SUFFIXES.iter().any(|suffix| lowercase_name.ends_with(suffix));

    if is_explanation && !value.split([' ', ':']).any(is_credential) {
        Vec::new()
    } else if diagnostics::is_component_state(name, value)
        || (is_explanation && diagnostics::mentions_failure(value))
    {
        credential_words(value)
    } else {
        whole_value(value, is_json)
    }
}

/// Returns the secrets in a JSON object or array that has the sensitive name `name`.
fn container_secrets(name: &str, json: &str) -> Vec<Span> {
    if is_status_value(json) {
        return Vec::new();
    }
    let is_component = diagnostics::is_component(name);
    let is_health_report = has_diagnostic_field(json);
    if !is_component && !is_health_report {
        return whole_value(json, true);
    }

    let mut secrets = Vec::new();
    let mut field = "";
    for range in json_tokens::tokens(json) {
        let token = &json[range.clone()];
        let is_key = is_key(json, &range);
        if is_key {
            field = token;
        }

        let is_descriptive = is_key
            || is_diagnostic_field(field)
            || (is_component && is_health_report && !diagnostics::is_payload_field(field));
        let parts = match token.chars().next() {
            Some('"') if is_descriptive => credential_words(token),
            Some('"' | '0'..='9') if !is_descriptive => scalar_secrets(name, token, true),
            _ => continue,
        };
        secrets.extend(shift(parts, range.start));
    }
    secrets
}

fn is_key(json: &str, token: &Range<usize>) -> bool {
    json[token.end..].trim_start().starts_with(':')
}

fn has_diagnostic_field(json: &str) -> bool {
    json_tokens::tokens(json).any(|token| is_key(json, &token) && is_diagnostic_field(&json[token]))
}

/// Returns `true` if `value` names a health check, as in `{"key": "database", "ok": false}`.
fn is_check_name(json: &str, value: &Range<usize>) -> bool {
    let name = json[value.clone()].trim_matches('"');
    let preceding_fields = json[..value.start].rsplit('{').next().unwrap_or_default();
    let following_fields = json[value.end..].split('}').next().unwrap_or_default();
    let is_nearby_report = |fields: &str| {
        has_diagnostic_field(&fields[..fields.floor_char_boundary(MAX_SIBLING_BYTES)])
    };

    diagnostics::is_plain_name(name)
        && (is_nearby_report(preceding_fields) || is_nearby_report(following_fields))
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
    !strings.is_empty() && strings.into_iter().all(is_status_word)
}

/// Returns `true` for a word such as `Degraded`, which is safe to show wherever it appears.
pub(crate) fn is_status_word(text: &str) -> bool {
    STATUS_WORDS.iter().any(|word| text.eq_ignore_ascii_case(word))
}
