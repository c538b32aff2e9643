//! Per-check state, such as cookies and extracted values.

use super::cookies::CookieJar;
use super::header_pairs;
use crate::clock;
use crate::probe::{ProbeContext, ProbeOutput};
use ::http::HeaderMap;
use ::http::response::Parts;
use hyperverge_agent_core::secrets::build_response_preview;
use hyperverge_protocol::expression::Values;
use hyperverge_protocol::placeholders::{UUID, time};
use hyperverge_protocol::wire::Preview;
use serde_json::Value;
use std::collections::BTreeMap;
use url::Url;

/// State shared by all the requests of one check.
#[derive(Debug, Default)]
pub(in crate::probe) struct Session {
    pub(super) jar: CookieJar,
    /// The latest value of each placeholder.
    pub(in crate::probe) values: Values,
    /// Tokens and extracted values received during the check.
    pub(super) secrets: Vec<String>,
    /// URL of the flow's most recent response.
    last_response_url: Option<Url>,
    /// Maps each extracted value to the URL it came from, for resolving relative links.
    base_urls: BTreeMap<String, Url>,
    /// Overrides the URL of the next request.
    pub(in crate::probe) url_override: Option<String>,
    /// Whether the last step's `until` condition is still unmet.
    pub(in crate::probe) is_pending: bool,
    /// Holds the final response, if the caller wants to inspect it.
    pub(super) captured_response: Option<Box<CapturedResponse>>,
    /// Receives the final body instead of the evaluator, if this is a download.
    pub(super) download: Option<Box<super::download::Download>>,
    /// Collects the responses, if a user requested a preview.
    pub(super) preview: Option<Box<Preview>>,
}

/// The final response to a request, captured if it had the expected status.
#[derive(Debug, Default)]
pub(in crate::probe) struct CapturedResponse {
    /// The response headers, including trailers.
    pub(in crate::probe) headers: HeaderMap,
    pub(in crate::probe) body: Vec<u8>,
}

impl Session {
    /// Creates a session that captures the final response for [`Self::take_response`].
    pub(in crate::probe) fn with_response_capture() -> Self {
        Self { captured_response: Some(Box::default()), ..Self::default() }
    }

    pub(in crate::probe) fn take_response(&mut self) -> CapturedResponse {
        *self.captured_response.take().unwrap_or_default()
    }

    /// Creates a session with a random value for the `{{uuid}}` placeholder.
    pub(in crate::probe) fn with_uuid() -> Self {
        let id = uuid::Builder::from_random_bytes(clock::random_id()).into_uuid();
        Self {
            values: Values::from_iter([(UUID.to_owned(), id.to_string().into())]),
            ..Self::default()
        }
    }

    /// Records the cookies and URL of a final response for later steps.
    pub(super) fn record_response(&mut self, url: &Url, head: &Parts) {
        self.jar.store_cookies(url, &head.headers);
        self.last_response_url = Some(url.clone());
    }

    /// Stores a value extracted from a response for later steps.
    pub(super) fn store_value(&mut self, name: String, value: Value) {
        let secret = value_to_string(&value);
        if !self.secrets.contains(&secret) {
            self.secrets.push(secret);
        }
        self.base_urls.extend(self.last_response_url.clone().map(|url| (name.clone(), url)));
        self.values.insert(name, value);
    }

    /// Resolves the extracted value `name` as a link. Returns `None` if it isn't a valid link.
    pub(in crate::probe) fn resolve_link(&self, name: &str) -> Option<Url> {
        let link = self.values.get(name)?.as_str().filter(|link| !link.trim().is_empty())?;
        self.base_urls.get(name)?.join(link).ok()
    }

    /// Returns the substitution for `{{name}}`. Extracted values take precedence over built-in
    /// placeholders.
    pub(super) fn placeholder_value(&self, name: &str, now_ms: i64) -> String {
        self.values
            .get(name)
            .map(value_to_string)
            .or_else(|| time(name, now_ms))
            .unwrap_or_default()
    }

    /// Enables response previews if `context` requests them.
    pub(in crate::probe) fn configure_preview(self, context: &ProbeContext) -> Self {
        Self { preview: context.is_previewing().then(Box::default), ..self }
    }

    /// Adds a response to the preview, replacing any earlier attempt at the same step.
    pub(super) fn record_preview(
        &mut self,
        step: Option<&str>,
        head: &Parts,
        body: &[u8],
        is_truncated: bool,
    ) {
        let Some(preview) = &mut self.preview else { return };
        let step = step.unwrap_or_default();
        preview.answers.retain(|response| response.step != step);
        preview.answers.push(build_response_preview(
            step,
            head.status.as_u16(),
            &header_pairs(head),
            body,
            is_truncated,
        ));
    }

    /// Adds the preview to `output`, along with the tokens, values and cookies received from the
    /// target.
    pub(in crate::probe) fn finish(self, mut output: ProbeOutput) -> ProbeOutput {
        output.observation.preview = self.preview;
        ProbeOutput {
            received_secrets: self.secrets.into_iter().chain(self.jar.values).collect(),
            ..output
        }
    }
}

fn value_to_string(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        // Format as an `f64`, because JSON serialisation would write 3 as `3.0`.
        Value::Number(number) if number.is_f64() => number.as_f64().unwrap_or_default().to_string(),
        other => other.to_string(),
    }
}
