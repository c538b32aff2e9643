//! Redacts secrets issued by a target from check results of any kind.

use super::failure::redact_credentials;
use super::message::redact_prose;
use super::{ELLIPSIS, MASK, MIN_TOKEN_BYTES, Redactor, redact_response, response_secrets};
use crate::failure::FailureMessage;
use crate::legacy::redact_message;
use crate::limits::{MAX_DETAIL_TEXT_BYTES, MAX_MESSAGE_BYTES, MAX_SAMPLE_BYTES};
use crate::wire::{ResultRow, fact};

/// Redacts a result row in place. Agents call this before sending a row, and the control plane
/// calls it for buffered batches that an earlier release wrote without redacting.
pub fn redact_row(row: &mut ResultRow) {
    // Skip rows with failure details: the agent has already redacted them, and the legacy parser
    // doesn't know their message format.
    if row.details.as_ref().is_none_or(|details| details.failure_json.is_empty()) {
        redact_fields(row, None);
    }
}

/// Redacts a failed check's row, and fills in its message and failure details from `message`.
pub fn redact_failed_row(row: &mut ResultRow, mut message: FailureMessage) {
    row.message.clear();
    redact_fields(row, Some(&mut message));

    let (text, details) = redact_credentials(message);
    row.message = truncate(text, MAX_MESSAGE_BYTES);
    row.details.get_or_insert_default().failure_json = details.to_json().into();
}

/// Redacts the row. Secrets found in its sample are also masked in `failure`.
fn redact_fields(row: &mut ResultRow, failure: Option<&mut FailureMessage>) {
    // Skip oversized rows, which would be slow to scan and are rejected by the control plane
    // anyway.
    if row.sample.len() > MAX_SAMPLE_BYTES || row.message.len() > MAX_MESSAGE_BYTES {
        return;
    }

    if let Some(redactor) = redactor_for_sample(&row.sample) {
        if let Some(failure) = failure {
            redactor.redact_failure(failure);
        }
        let truncation_points: Vec<usize> =
            row.message.match_indices(ELLIPSIS).map(|(index, _)| index).collect();
        row.message = redactor.redact(&row.message, &truncation_points);
        row.sample = redactor.redact_bytes(&row.sample, &[row.sample.len()]).into();
        for header in row.details.iter_mut().flat_map(|details| &mut details.headers) {
            header.value = redactor.redact(&header.value, &[]);
        }
    }

    if let Some(redacted_sample) = redact_sample(&row.sample) {
        row.sample = redacted_sample.into();
    }
    if let Some(redacted_message) = redact_message(&row.message) {
        row.message = truncate(redacted_message, MAX_MESSAGE_BYTES);
    }

    for fact in row.details.iter_mut().flat_map(|details| &mut details.facts) {
        if let Some(fact::Value::Text(text)) = &mut fact.value
            && text.len() <= MAX_DETAIL_TEXT_BYTES
        {
            *text = truncate(redact_prose(text), MAX_DETAIL_TEXT_BYTES);
        }
    }
}

/// Returns the redacted response sample, or `None` if it contains no secrets.
pub fn redact_sample(sample: &[u8]) -> Option<Vec<u8>> {
    let text = Some(String::from_utf8_lossy(sample)).filter(|text| !text.is_empty())?;
    let redacted_text = redact_response(&text);
    (redacted_text != text).then(|| truncate(redacted_text, MAX_SAMPLE_BYTES).into_bytes())
}

/// Builds a redactor for the secrets found in `sample`, so that they are also masked where they
/// appear without a sensitive field name.
pub(super) fn redactor_for_sample(sample: &[u8]) -> Option<Redactor> {
    let text = Some(String::from_utf8_lossy(sample)).filter(|text| !text.is_empty())?;
    let spans = response_secrets::find_secrets(&text).into_iter();
    let tokens: Vec<&str> = spans.filter_map(|span| extract_token(&text[span.range])).collect();
    (!tokens.is_empty()).then(|| Redactor::new(tokens, MASK))
}

/// Extracts the part of a secret that may be repeated elsewhere. For a cookie, this is the value
/// without its name or attributes.
fn extract_token(value: &str) -> Option<&str> {
    let first_segment = value.trim_matches('"').split(';').next()?;
    let token = first_segment.trim_end_matches('=').rsplit('=').next()?;
    (token.len() >= MIN_TOKEN_BYTES && !token.contains([' ', '"'])).then_some(token)
}

/// Truncates redacted text, which can exceed its limit when a mask is longer than the value it
/// replaced.
fn truncate(mut text: String, max_bytes: usize) -> String {
    text.truncate(text.floor_char_boundary(max_bytes));
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn detected_secret_is_also_redacted_in_other_fields() {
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
    fn cookie_echoed_in_body_is_redacted() {
        let sample = "Set-Cookie: sid=k4Jq81LmZ; Path=/\r\n\r\nhello k4Jq81LmZ".into();
        let mut row = ResultRow { sample, ..ResultRow::default() };
        redact_row(&mut row);
        assert_eq!(row.sample, "Set-Cookie: ***\r\n\r\nhello ***");
    }

    #[test]
    fn binary_sample_is_unchanged() {
        assert_eq!(redact_sample(b"\xff\x00 no secret"), None);
    }
}
