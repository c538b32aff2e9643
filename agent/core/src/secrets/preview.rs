//! Builds the response previews shown to a user during a test run.
//!
//! This redacts the secrets that only the agent knows (cookies, tokens and extracted values), as
//! well as those that the monitor sends. JSON bodies stay valid, so that the control plane can find
//! fields with sensitive names.

use super::gather::{Found, gather, received};
use super::{MASK, Secrets, json, shown_headers};
use hyperverge_protocol::limits::{MAX_DETAIL_TEXT_BYTES, MAX_PREVIEW_BYTES};
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::ResponseHeader;
use hyperverge_protocol::wire::{Preview, PreviewAnswer};
use serde_json::Value;

/// Separates strings that are redacted in one pass. This byte never occurs in UTF-8.
const SEPARATOR: u8 = 0xff;

/// Builds a size-limited preview of a response. It still contains secrets until [`redact_preview`]
/// is called.
pub fn previewed(
    step: &str,
    status: u16,
    headers: &[(String, String)],
    body: &[u8],
    is_cut: bool,
) -> PreviewAnswer {
    // Decode a few extra bytes, so that a character spanning the limit isn't corrupted.
    let whole = String::from_utf8_lossy(&body[..body.len().min(MAX_PREVIEW_BYTES + size_of::<char>())]);
    let truncated = is_cut || whole.len() > MAX_PREVIEW_BYTES;
    let text = whole[..whole.floor_char_boundary(MAX_PREVIEW_BYTES)]
        .trim_start_matches('\u{feff}')
        .trim_end_matches(char::REPLACEMENT_CHARACTER);
    PreviewAnswer {
        step: step.to_owned(),
        status: status.into(),
        headers: ResponseHeader::to_wire(&shown_headers(headers)),
        body: json::closed(text).filter(|_| truncated).unwrap_or_else(|| text.to_owned()),
        truncated,
    }
}

/// Redacts the secrets in `spec`, and the `received_secrets` that the target sent during the check.
pub fn hide_in_preview(preview: &mut Preview, spec: &MonitorSpec, given: &[String]) {
    let mut found = Found(received(given));
    for value in given {
        // A flow step may extract an entire JSON object.
        let _no_json = found.documents(value);
    }

    let secrets =
        |spec: &MonitorSpec| Secrets::of([gather(spec), found.0.clone()].concat(), usize::MAX);
    let mut bodiless = spec.clone();
    (bodiless.http.body, bodiless.http.graphql) = (None, None);
    bodiless.flow.steps.iter_mut().for_each(|step| step.body = None);
    let (all, in_names) = (secrets(spec), secrets(&bodiless));

    for answer in &mut preview.answers {
        for header in &mut answer.headers {
            in_names.redact_text(&mut header.name, &[]);
            all.redact_excerpt(&mut header.value, MAX_DETAIL_TEXT_BYTES);
        }
        match redacted_json(&answer.body, &all, &in_names) {
            Some(body) => answer.body = body,
            None => {
                let end = answer.body.len();
                all.redact_text(&mut answer.body, &[end]);
            }
        }
    }
}

/// Redacts a JSON body, or returns `None` if it is not valid JSON.
///
/// Responses often repeat the request's field names, as in GraphQL. Keys that are plain words are
/// therefore only checked against `key_secrets`, which excludes request bodies.
fn redacted_json(body: &str, all: &Secrets, in_names: &Secrets) -> Option<String> {
    let tokens = json::is_valid(body).then(|| json::tokens(body))?;
    let written: Vec<&str> = tokens.into_iter().map(|token| &body[token]).collect();
    let decoded = |token: &&str| match serde_json::from_str(token) {
        Ok(Value::String(text)) => text,
        Ok(Value::Number(_)) => (*token).to_owned(),
        _ => String::new(),
    };
    let texts: Vec<String> = written.iter().map(decoded).collect();
    let (values, names) = (redacted_each(&texts, all)?, redacted_each(&texts, in_names)?);

    let mut shown = String::new();
    for (index, text) in texts.iter().enumerate() {
        let is_word = text.bytes().all(|byte| byte.is_ascii_alphabetic() || byte == b'_');
        let is_name = is_word && written.get(index + 1) == Some(&":");
        let left = if is_name { &names[index] } else { &values[index] };
        if left == text {
            shown.push_str(written[index]);
        } else {
            let left = if written[index].starts_with('"') { left.as_str() } else { MASK };
            shown.push_str(&Value::from(left).to_string());
        }
    }
    Some(shown)
}

/// Redacts all `texts` in a single pass, because each pass has to process every secret.
fn redacted_each(texts: &[String], secrets: &Secrets) -> Option<Vec<String>> {
    let joined = texts.iter().map(String::as_bytes).collect::<Vec<_>>().join(&SEPARATOR);
    let left = secrets.redacted(&joined, &[]);
    let left = left.split(|byte| *byte == SEPARATOR);
    let left: Vec<_> = left.map(|text| String::from_utf8_lossy(text).into_owned()).collect();
    (left.len() == texts.len()).then_some(left)
}
