//! A single flow step: one request, repeated until its `until` condition holds.

use crate::clock;
use crate::probe::deadline::Deadline;
use crate::probe::failure::Failure;
use crate::probe::http::{HttpProbe, RequestText, Session, request_to};
use crate::probe::{CheckId, Probe, ProbeContext};
use hyperverge_protocol::egress::parse_url;
use hyperverge_protocol::failure::Context;
use hyperverge_protocol::monitor::{HttpOptions, MonitorSpec};
use hyperverge_protocol::outcome::{Observation, Outcome, Reason};
use hyperverge_protocol::placeholders::{expand_template, is_built_in, names};
use hyperverge_protocol::probes::flow::FlowStep;
use url::Origin;

#[derive(Debug)]
pub(super) struct Step {
    pub(super) spec: FlowStep,
    /// The prepared request, with `x` substituted for placeholders whose values aren't known yet.
    call: HttpProbe,
    /// The request template, if it contains placeholders.
    text: Option<RequestText>,
    /// For a step that follows a link, the target's origin, which the link must stay within.
    origin: Option<Origin>,
}

impl Step {
    pub(super) fn new(
        context: &ProbeContext,
        flow: &MonitorSpec,
        step: &FlowStep,
    ) -> Result<Self, Failure> {
        let (url, unknown) = (step.address(&flow.target), |_: &str| "x".to_owned());
        let mut call = request_to(flow, &expand_template(&url, unknown));
        call.http.body_limit = flow.http.body_limit;
        let has_header = step.headers.keys().any(|name| name.eq_ignore_ascii_case("authorization"));
        let (method, headers, body) = (step.method, step.headers.clone(), step.body.clone());
        let options =
            HttpOptions { method, headers, body, auth: step.auth.clone(), ..call.http.clone() };
        let mut text = RequestText { url, options };
        text.declare_json();

        // Don't expand placeholders in the flow's own credentials, because a password may contain
        // `{{`.
        let inherited = call.http.auth.take().filter(|_| step.auth.is_none() && !has_header);
        call.http = text.filled(unknown).options;
        call.http.auth = call.http.auth.take().or(inherited);

        (call.expect.status, call.assert) = (step.status.clone(), step.assert.clone());
        call.warn.schema.clone_from(&step.warn.schema);
        if step.status.iter().all(|range| range.first >= 300 && range.last < 400) {
            call.http.redirects = 0;
        }

        // Include the step in the spec, so that its evaluator extracts values from the response.
        call.flow.steps = vec![step.clone()];
        let text = step.placeholders().next().map(|_| text);
        let origin = step.link().and_then(|_| parse_url(&flow.target).ok()).map(|it| it.origin());
        Ok(Self { spec: step.clone(), call: HttpProbe::prepare(context, &call)?, text, origin })
    }

    /// Returns `true` if every placeholder in this step has a value.
    pub(super) fn has_values(&self, session: &Session) -> bool {
        self.spec.placeholders().all(|name| session.values.contains_key(name) || is_built_in(name))
    }

    /// Rejects a cleanup step if a URL placeholder is empty or a dot segment. For example,
    /// `DELETE /orders/{{id}}` with an empty ID would delete every order.
    fn lost_path(&self, session: &Session) -> Option<Failure> {
        if !self.spec.cleanup {
            return None;
        }
        let url = &self.text.as_ref()?.url;
        let value = |name: &str| session.values.get(name)?.as_str();
        let name = names(url).find(|name| matches!(value(name), Some("" | "." | "..")))?;
        let message = format!("not sent, because `{name}` is empty or only dots");
        Some(Failure::target(Reason::Assertion, message))
    }

    /// Resolves the URL for a step that follows a link. Cross-origin links are rejected, so that a
    /// response can't redirect credentials elsewhere.
    fn link(&self, session: &Session) -> Result<Option<String>, Failure> {
        let Some(name) = self.spec.link() else { return Ok(None) };
        let refused = |why: String| {
            Failure::target(Reason::Assertion, format!("not sent, because `{name}` {why}"))
        };
        let mut url = session.resolve(name).ok_or_else(|| refused("is no link".to_owned()))?;
        if Some(url.origin()) != self.origin {
            let other = url.origin().ascii_serialization();
            return Err(refused(format!("leads to {other}, not to the origin of the target")));
        }
        if !url.username().is_empty() || url.password().is_some() {
            return Err(refused("has a user or a password".to_owned()));
        }
        url.set_fragment(None);
        Ok(Some(url.into()))
    }

    /// Runs the step, and returns the observation and result of its last attempt.
    pub(super) async fn run(
        &self,
        context: &ProbeContext,
        check: &CheckId<'_>,
        session: &mut Session,
        deadline: &mut Deadline<'_>,
    ) -> (Observation, Result<(), Failure>) {
        match self.lost_path(session).map_or_else(|| self.link(session), Err) {
            Ok(link) => session.link = link,
            Err(failure) => return (Observation::new(Outcome::Ok, None, ""), Err(failure)),
        }

        let (mut tries, mut pending) = (0, None);
        // When polling, retry on an unexpected status too, because the resource may not exist or be
        // ready yet.
        let is_early = |it: &Failure| self.spec.until.is_some() && it.reason == Reason::Status;
        loop {
            let mut seen = Observation::new(Outcome::Ok, None, "");
            let asked = self
                .call
                .ask_with(context, check, self.text.as_ref(), session, deadline, &mut seen)
                .await;
            let left = deadline.remaining(clock::monotonic());
            match asked {
                Err(failure) if std::mem::take(&mut session.is_pending) || is_early(&failure) => {
                    tries += 1;
                    let last = (seen, Err(failure.with_context(Context::Retries { tries })));
                    if left <= self.spec.pause() {
                        return last;
                    }
                    pending = Some(last);
                }
                // Report the unmet condition, which is more useful than the final attempt's
                // timeout.
                Err(_) if left.is_zero() => return pending.unwrap_or((seen, asked)),
                _ => return (seen, asked),
            }
            tokio::time::sleep(self.spec.pause()).await;
        }
    }
}
