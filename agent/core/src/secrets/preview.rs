//! Builds the response previews shown to a user during a test run.
//!
//! This redacts the secrets that only the agent knows (cookies, tokens and extracted values), as
//! well as those that the monitor sends. JSON bodies stay valid, so that the control plane can find
//! fields with sensitive names.

use super::gather::{SecretCollector, from_received_values, from_spec};
use super::{MASK, Secrets, json, sanitise_headers};
use encoding_rs::UTF_8;
use hyperverge_protocol::limits::{MAX_DETAIL_TEXT_BYTES, MAX_PREVIEW_BYTES};
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::ResponseHeader;
use hyperverge_protocol::wire::{Preview, PreviewAnswer};
use serde_json::Value;

/// Separates strings that are redacted in one pass. This byte never occurs in UTF-8.
const SEPARATOR: u8 = 0xff;

/// Builds a size-limited preview of a response. It still contains secrets until [`redact_preview`]
/// is called.
pub fn build_response_preview(
    step: &str,
    status: u16,
    headers: &[(String, String)],
    body: &[u8],
    is_truncated: bool,
) -> PreviewAnswer {
    // Decode a few extra bytes, so that a character spanning the limit isn't corrupted.
    let (decoded, _) = UTF_8
        .decode_with_bom_removal(&body[..body.len().min(MAX_PREVIEW_BYTES + size_of::<char>())]);
    let truncated = is_truncated || decoded.len() > MAX_PREVIEW_BYTES;
    let text = decoded[..decoded.floor_char_boundary(MAX_PREVIEW_BYTES)]
        .trim_end_matches(char::REPLACEMENT_CHARACTER);
    PreviewAnswer {
        step: step.to_owned(),
        status: status.into(),
        headers: ResponseHeader::to_wire(&sanitise_headers(headers)),
        body: json::repair_truncated(text).filter(|_| truncated).unwrap_or_else(|| text.to_owned()),
        truncated,
    }
}

/// Redacts the secrets in `spec`, and the `received_secrets` that the target sent during the check.
pub fn redact_preview(preview: &mut Preview, spec: &MonitorSpec, received_secrets: &[String]) {
    let mut collector = SecretCollector(from_received_values(received_secrets));
    for value in received_secrets {
        // A flow step may extract an entire JSON object.
        let _parse_result = collector.add_json_documents(value);
    }

    let secrets = |spec: &MonitorSpec| {
        Secrets::from_values([from_spec(spec), collector.0.clone()].concat(), usize::MAX)
    };
    let mut spec_without_bodies = spec.clone();
    (spec_without_bodies.http.body, spec_without_bodies.http.graphql) = (None, None);
    spec_without_bodies.flow.steps.iter_mut().for_each(|step| step.body = None);
    let value_secrets = secrets(spec);
    let key_secrets = secrets(&spec_without_bodies);

    for response in &mut preview.answers {
        for header in &mut response.headers {
            key_secrets.redact_text(&mut header.name, &[]);
            value_secrets.redact_excerpt(&mut header.value, MAX_DETAIL_TEXT_BYTES);
        }
        match redact_json(&response.body, &value_secrets, &key_secrets) {
            Some(body) => response.body = body,
            None => {
                let end = response.body.len();
                value_secrets.redact_text(&mut response.body, &[end]);
            }
        }
    }
}

/// Redacts a JSON body, or returns `None` if it is not valid JSON.
///
/// Keys that are plain words are only checked against `key_secrets`, which omits secrets taken from
/// request bodies. This keeps keys readable when a response repeats the request's field names, as
/// in GraphQL.
fn redact_json(body: &str, value_secrets: &Secrets, key_secrets: &Secrets) -> Option<String> {
    let tokens = json::is_valid(body).then(|| json::tokenise(body))?;
    let raw_tokens: Vec<&str> = tokens.into_iter().map(|token| &body[token]).collect();
    let decode = |token: &&str| match serde_json::from_str(token) {
        Ok(Value::String(text)) => text,
        Ok(Value::Number(_)) => (*token).to_owned(),
        _ => String::new(),
    };
    let texts: Vec<String> = raw_tokens.iter().map(decode).collect();
    let values = redact_all(&texts, value_secrets)?;
    let names = redact_all(&texts, key_secrets)?;

    let mut output = String::new();
    for (index, text) in texts.iter().enumerate() {
        let is_word = text.bytes().all(|byte| byte.is_ascii_alphabetic() || byte == b'_');
        let is_key = is_word && raw_tokens.get(index + 1) == Some(&":");
        let redacted = if is_key { &names[index] } else { &values[index] };
        if redacted == text {
            output.push_str(raw_tokens[index]);
        } else {
            let replacement =
                if raw_tokens[index].starts_with('"') { redacted.as_str() } else { MASK };
            output.push_str(&Value::from(replacement).to_string());
        }
    }
    Some(output)
}

/// Redacts all `texts` in a single pass, because each pass has to process every secret.
fn redact_all(texts: &[String], secrets: &Secrets) -> Option<Vec<String>> {
    let joined = texts.iter().map(String::as_bytes).collect::<Vec<_>>().join(&SEPARATOR);
    let redacted = secrets.redact_bytes(&joined, &[]);
    let pieces = redacted.split(|byte| *byte == SEPARATOR);
    let results: Vec<_> = pieces.map(|text| String::from_utf8_lossy(text).into_owned()).collect();
    (results.len() == texts.len()).then_some(results)
}
