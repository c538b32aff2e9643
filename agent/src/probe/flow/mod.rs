//! `kind: flow`: a sequence of requests that share cookies and pass values on.

mod body_form;

use super::deadline::{Deadline, timed};
use super::dial::add;
use super::failure::Failure;
use super::http::{HttpProbe, Session};
use super::{CheckId, Ended, Probe, ProbeContext};
use body_form::BodyForm;
use hyperverge_agent_core::judge::{Answer, Judge};
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::limits::MESSAGE_BYTES;
use hyperverge_protocol::monitor::{Expect, HttpOptions, Kind, MonitorSpec, Warn};
use hyperverge_protocol::outcome::{Observation, Outcome, Reason};
use hyperverge_protocol::probes::FactValue;
use hyperverge_protocol::probes::flow::{self, FlowOptions, FlowStep, filled, pieces, step_url};
use std::collections::BTreeMap;
use url::form_urlencoded::byte_serialize;

/// A prepared monitor of this kind.
#[derive(Debug)]
pub struct FlowProbe {
    steps: Vec<Step>,
    judge: Judge,
    timeout: Span,
}

#[derive(Debug)]
struct Step {
    spec: FlowStep,
    target: String,
    /// The request, with an `x` for each value that is not known yet.
    call: HttpProbe,
    has_gaps: bool,
}

impl Probe for FlowProbe {
    fn prepare(context: &ProbeContext, spec: &MonitorSpec) -> Result<Self, Failure> {
        let judge = Judge::new(spec)
            .map_err(|rule| Failure::unsupported(Reason::UnsupportedSpec, rule.to_string()))?;
        let steps = spec.flow.steps.iter().map(|step| {
            let mut call = spec.clone();
            let unknown = |_: &str| "x".to_owned();
            (call.kind, call.target) = (Kind::Http, url(&spec.target, step, unknown));
            call.http = HttpOptions { verify: spec.tls.verify, ..options(step, unknown) };
            call.tls.verify = true;
            call.expect = Expect { status: step.status.clone(), ..Expect::default() };
            call.warn = Warn::default();
            call.assert = step.assert.clone();
            // The judge of this step takes the values from the answer.
            call.flow = FlowOptions { steps: vec![step.clone()] };
            let mut texts = step.headers.values().chain(&step.body).chain([&step.path]);
            Ok::<_, Failure>(Step {
                spec: step.clone(),
                target: spec.target.clone(),
                call: HttpProbe::prepare(context, &call)?,
                has_gaps: texts.any(|text| pieces(text).any(|(_, name)| name.is_some())),
            })
        });
        Ok(Self { steps: steps.collect::<Result<_, _>>()?, judge, timeout: spec.timeout() })
    }

    async fn run(&self, context: &ProbeContext, check: &CheckId<'_>) -> Ended {
        let mut session = Session::default();
        let ended = timed!(self.timeout, |deadline, seen| {
            self.go(context, check, &mut session, &mut deadline, &mut seen).await
        });
        Ended { received: session.into_received(), ..ended }
    }
}

impl FlowProbe {
    async fn go(
        &self,
        context: &ProbeContext,
        check: &CheckId<'_>,
        session: &mut Session,
        deadline: &mut Deadline<'_>,
        seen: &mut Observation,
    ) -> Result<(), Failure> {
        let (mut passed, mut times, mut ended) = (0, Vec::new(), Ok(()));
        for (number, step) in self.steps.iter().enumerate() {
            let mut one = Observation::bare(Outcome::Ok, None, "");
            let went = step.go(context, check, session, deadline, &mut one).await;
            times.push(format!("{} {} ms", step.spec.name, one.phases.total().as_millis()));
            merge(seen, one);
            if let Err(failure) = went {
                let place = format!("step {}, {}: ", number + 1, step.spec.name);
                ended = Err(named(failure, &place));
                break;
            }
            passed += 1;
        }
        let facts = &mut seen.details_mut().facts;
        facts.add(&flow::PASSED, FactValue::Number(passed));
        facts.add(&flow::TIMES, FactValue::Text(times.join(", ")));
        ended?;
        Ok(self.judge.judge(seen, &Answer::default(), context.0.time.unix_s())?)
    }
}

impl Step {
    async fn go(
        &self,
        context: &ProbeContext,
        check: &CheckId<'_>,
        session: &mut Session,
        deadline: &mut Deadline<'_>,
        seen: &mut Observation,
    ) -> Result<(), Failure> {
        let value = |name: &str| session.value(name);
        let aim = self.has_gaps.then(|| {
            self.call.aim(
                context,
                &url(&self.target, &self.spec, value),
                &options(&self.spec, value),
            )
        });
        let aim = aim.transpose()?;
        self.call.ask(context, check, aim.as_ref(), session, deadline, seen).await
    }
}

/// Encodes each value, so that it stays one part of the path or query.
fn url(target: &str, step: &FlowStep, value: impl Fn(&str) -> String) -> String {
    let encoded =
        |name: &str| byte_serialize(value(name).as_bytes()).collect::<String>().replace('+', "%20");
    step_url(target, &filled(&step.path, encoded))
}

fn options(step: &FlowStep, value: impl Fn(&str) -> String) -> HttpOptions {
    let headers = step.headers.iter();
    // A line end in a value would begin another header.
    let line = |name: &str| value(name).chars().filter(|c| !c.is_control()).collect::<String>();
    let form = BodyForm::of(step);
    let in_body = |name: &str| form.escape(&value(name));
    let mut headers: BTreeMap<String, String> =
        headers.map(|(name, text)| (name.clone(), filled(text, line))).collect();
    if form == BodyForm::Json
        && !headers.keys().any(|name| name.eq_ignore_ascii_case("content-type"))
    {
        headers.insert("content-type".to_owned(), "application/json".to_owned());
    }
    HttpOptions {
        method: step.method,
        headers,
        body: step.body.as_ref().map(|body| filled(body, in_body)),
        ..HttpOptions::default()
    }
}

/// Adds the observation of one step to that of the flow.
fn merge(all: &mut Observation, one: Observation) {
    for (phase, took) in [
        (&mut all.phases.resolve, one.phases.resolve),
        (&mut all.phases.connect, one.phases.connect),
        (&mut all.phases.tls, one.phases.tls),
        (&mut all.phases.processing, one.phases.processing),
        (&mut all.phases.transfer, one.phases.transfer),
    ] {
        add(phase, took);
    }
    if let Some(tls) = one.details.and_then(|details| details.tls) {
        all.details_mut().tls.get_or_insert(tls);
    }
    all.status = one.status.or(all.status);
    all.address = one.address.or(all.address);
    all.body_bytes = all.body_bytes.saturating_add(one.body_bytes);
    all.redirects = all.redirects.saturating_add(one.redirects);
    all.certificate_expires_s = all.certificate_expires_s.or(one.certificate_expires_s);
}

/// Names the step in the message.
fn named(failure: Failure, place: &str) -> Failure {
    let mut message = format!("{place}{}", failure.message);
    message.truncate(message.floor_char_boundary(MESSAGE_BYTES));
    Failure { message, ..failure }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_stays_what_it_is_wherever_it_goes() {
        let step = serde_json::json!({ "name": "a", "path": "/x/{{v}}?q={{v}}", "headers": { "a": "b {{v}}" },
            "body": "{\"v\": \"{{v}}\"}" });
        let step: FlowStep = serde_json::from_value(step).expect("a step");
        let value = |_: &str| "a/b \"c\"\r\n&d".to_owned();
        let encoded = "a%2Fb%20%22c%22%0D%0A%26d";
        assert_eq!(
            url("https://a.example/y", &step, value),
            format!("https://a.example/x/{encoded}?q={encoded}")
        );
        let options = options(&step, value);
        assert_eq!(options.headers["a"], "b a/b \"c\"&d");
        assert_eq!(options.body.as_deref(), Some(r#"{"v": "a/b \"c\"\r\n&d"}"#));
    }
}
