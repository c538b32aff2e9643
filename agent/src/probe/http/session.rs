//! What the requests of one check share.

use super::cookies::Jar;
use super::listed;
use crate::clock;
use crate::probe::{Ended, ProbeContext};
use ::http::HeaderMap;
use ::http::response::Parts;
use hyperverge_agent_core::secrets::previewed;
use hyperverge_protocol::expression::Values;
use hyperverge_protocol::placeholders::{UUID, time};
use hyperverge_protocol::wire::Preview;
use serde_json::Value;
use std::collections::BTreeMap;
use url::Url;

/// The state that the requests of one check share.
#[derive(Debug, Default)]
pub(in crate::probe) struct Session {
    pub(super) jar: Jar,
    /// The newest value of each name.
    pub(in crate::probe) values: Values,
    /// Tokens, and every value that was taken.
    pub(super) received: Vec<String>,
    /// The URL that has given the last answer of a flow.
    answered_at: Option<Url>,
    /// The same for each taken value. A relative link continues there.
    bases: BTreeMap<String, Url>,
    /// Replaces the URL of the next request.
    pub(in crate::probe) link: Option<String>,
    /// `until` of the last step is not true yet.
    pub(in crate::probe) is_pending: bool,
    /// Set if the caller reads the answer itself.
    pub(super) last: Option<Box<LastAnswer>>,
    /// Set if a person wants to see the answers.
    pub(super) preview: Option<Box<Preview>>,
}

/// The final answer of a request whose status was the expected one.
#[derive(Debug, Default)]
pub(in crate::probe) struct LastAnswer {
    /// Headers and trailers.
    pub(in crate::probe) fields: HeaderMap,
    pub(in crate::probe) body: Vec<u8>,
}

impl Session {
    /// A session that keeps the answer for [`Self::take_answer`].
    pub(in crate::probe) fn keeping_answer() -> Self {
        Self { last: Some(Box::default()), ..Self::default() }
    }

    pub(in crate::probe) fn take_answer(&mut self) -> LastAnswer {
        *self.last.take().unwrap_or_default()
    }

    /// A session whose requests may use `{{uuid}}`.
    pub(in crate::probe) fn with_id() -> Self {
        let id = uuid::Builder::from_random_bytes(clock::random_id()).into_uuid();
        Self {
            values: Values::from_iter([(UUID.to_owned(), id.to_string().into())]),
            ..Self::default()
        }
    }

    /// Keeps the cookies and the URL of a final answer for later steps.
    pub(super) fn note_answer(&mut self, url: &Url, head: &Parts) {
        self.jar.take(url, &head.headers);
        self.answered_at = Some(url.clone());
    }

    /// Keeps a value of an answer for later steps.
    pub(super) fn take(&mut self, name: String, value: Value) {
        let secret = text(&value);
        if !self.received.contains(&secret) {
            self.received.push(secret);
        }
        self.bases.extend(self.answered_at.clone().map(|url| (name.clone(), url)));
        self.values.insert(name, value);
    }

    /// Where the taken value `name` leads as a link. `None` if it is none.
    pub(in crate::probe) fn resolve(&self, name: &str) -> Option<Url> {
        let link = self.values.get(name)?.as_str().filter(|link| !link.trim().is_empty())?;
        self.bases.get(name)?.join(link).ok()
    }

    /// The text for `{{name}}`. A name that a step has taken wins over a built-in one.
    pub(super) fn value(&self, name: &str, now_ms: i64) -> String {
        self.values.get(name).map(text).or_else(|| time(name, now_ms)).unwrap_or_default()
    }

    /// Keeps a preview of the answers, if the context asks for that.
    pub(in crate::probe) fn within(self, context: &ProbeContext) -> Self {
        Self { preview: context.is_previewing().then(Box::default), ..self }
    }

    /// Adds an answer to the preview. It replaces an earlier try of the same step.
    pub(super) fn show(&mut self, step: Option<&str>, head: &Parts, body: &[u8], is_cut: bool) {
        let (Some(preview), step) = (&mut self.preview, step.unwrap_or_default()) else { return };
        preview.answers.retain(|answer| answer.step != step);
        preview.answers.push(previewed(step, head.status.as_u16(), &listed(head), body, is_cut));
    }

    /// Adds the preview, and everything that the target gave to this check for its later requests.
    pub(in crate::probe) fn end(self, mut ended: Ended) -> Ended {
        ended.seen.preview = self.preview;
        Ended { received: self.received.into_iter().chain(self.jar.values).collect(), ..ended }
    }
}

fn text(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        // JSON would write 3.0 for 3.
        Value::Number(number) if number.is_f64() => number.as_f64().unwrap_or_default().to_string(),
        other => other.to_string(),
    }
}
