//! Redacts secrets issued by a target from check results of any kind.

use super::failure::redact_credentials;
use super::message::redact_words;
use super::{ELLIPSIS, MASK, Redactor, SHORTEST_TOKEN, answer_secrets, redact_answer};
use crate::failure::FailureMessage;
use crate::legacy::redact_message;
use crate::limits::{DETAIL_TEXT_BYTES, MESSAGE_BYTES, SAMPLE_BYTES};
use crate::wire::{ResultRow, fact};

/// Redacts a result row in place. Agents call this before sending a row, and the control plane
/// calls it on behalf of older agents.
pub fn redact_row(row: &mut ResultRow) {
    // An agent that sends failure details has already redacted the row, and its wording is unknown.
    if row.details.as_ref().is_none_or(|details| details.failure_json.is_empty()) {
        redact_fields(row, None);
    }
}

/// Redacts a failed check's row, and fills in its message and failure details from `message`.
pub fn redact_failed_row(row: &mut ResultRow, mut message: FailureMessage) {
    row.message.clear();
    redact_fields(row, Some(&mut message));

    let (text, details) = redact_credentials(message);
    row.message = cut(text, MESSAGE_BYTES);
    row.details.get_or_insert_default().failure_json = details.to_json().into();
}

/// Redacts the row. Secrets found in its sample are also masked in `failure`.
fn redact_fields(row: &mut ResultRow, failure: Option<&mut FailureMessage>) {
    // Skip oversized rows, which would be slow to scan and are rejected by the control plane
    // anyway.
    if row.sample.len() > SAMPLE_BYTES || row.message.len() > MESSAGE_BYTES {
        return;
    }

    if let Some(copies) = copies(&row.sample) {
        if let Some(failure) = failure {
            copies.redact_failure(failure);
        }
        let cuts: Vec<usize> = row.message.match_indices(ELLIPSIS).map(|(at, _)| at).collect();
        row.message = copies.text(&row.message, &cuts);
        row.sample = copies.bytes(&row.sample, &[row.sample.len()]).into();
        for header in row.details.iter_mut().flat_map(|details| &mut details.headers) {
            header.value = copies.text(&header.value, &[]);
        }
    }

    if let Some(shown) = redact_sample(&row.sample) {
        row.sample = shown.into();
    }
    if let Some(shown) = redact_message(&row.message) {
        row.message = cut(shown, MESSAGE_BYTES);
    }

    for fact in row.details.iter_mut().flat_map(|details| &mut details.facts) {
        if let Some(fact::Value::Text(text)) = &mut fact.value
            && text.len() <= DETAIL_TEXT_BYTES
        {
            *text = cut(redact_words(text), DETAIL_TEXT_BYTES);
        }
    }
}

/// Returns the redacted response sample, or `None` if it contains no secrets.
pub fn redact_sample(sample: &[u8]) -> Option<Vec<u8>> {
    let text = Some(String::from_utf8_lossy(sample)).filter(|text| !text.is_empty())?;
    let shown = redact_answer(&text);
    (shown != text).then(|| cut(shown, SAMPLE_BYTES).into_bytes())
}

/// Builds a redactor for the secrets found in `sample`, so that unlabelled copies of them can be
/// masked too.
fn copies(sample: &[u8]) -> Option<Redactor> {
    let text = Some(String::from_utf8_lossy(sample)).filter(|text| !text.is_empty())?;
    let spans = answer_secrets::secrets(&text).into_iter();
    let tokens: Vec<&str> = spans.filter_map(|span| token(&text[span.range])).collect();
    (!tokens.is_empty()).then(|| Redactor::new(tokens, MASK))
}

/// Extracts the part of a secret that may be repeated elsewhere. For a cookie, this is the value
/// without its name or attributes.
fn token(value: &str) -> Option<&str> {
    let first = value.trim_matches('"').split(';').next()?;
    let token = first.trim_end_matches('=').rsplit('=').next()?;
    (token.len() >= SHORTEST_TOKEN && !token.contains([' ', '"'])).then_some(token)
}

/// Truncates redacted text, which can exceed its limit when a mask is longer than the value it
/// replaced.
fn cut(mut text: String, bytes: usize) -> String {
    text.truncate(text.floor_char_boundary(bytes));
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secret_of_a_sample_is_hidden_where_it_has_no_name() {
        let mut row = ResultRow {
            message: r#"`a == b` is false: a is "k4Jq81LmZ""#.to_owned(),
            sample: r#"{"token":"k4Jq81LmZ","a":"k4Jq81LmZ"}"#.into(),
            ..ResultRow::default()
        };
        redact_row(&mut row);
        assert_eq!(row.message, r#"`a == b` is false: a is "***""#);
        assert_eq!(row.sample, r#"{"token":"***","a":"***"}"#);
    }

    #[test]
    fn cookie_of_a_raw_answer_is_hidden_in_its_body() {
        let sample = "Set-Cookie: sid=k4Jq81LmZ; Path=/\r\n\r\nhello k4Jq81LmZ".into();
        let mut row = ResultRow { sample, ..ResultRow::default() };
        redact_row(&mut row);
        assert_eq!(row.sample, "Set-Cookie: ***\r\n\r\nhello ***");
    }

    #[test]
    fn binary_sample_stays_as_it_is() {
        assert_eq!(redact_sample(b"\xff\x00 no secret"), None);
    }
}
