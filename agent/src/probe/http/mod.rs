//! `kind: http`: one request, its redirects, and the expectations about the answer.
//!
//! Each request has its own connection. `way.rs` connects (resolve, connect, TLS), and `exchange/`
//! sends the request in the negotiated version of HTTP. The body passes through `decode.rs` to the
//! judge.

mod cookies;
mod decode;
mod digest;
mod exchange;
mod gunzip;
mod inflate;
mod meter;
pub(super) mod post;
mod proxy;
mod redirect;
pub(super) mod request;
mod session;
mod stream;
mod target;
mod unbrotli;
mod way;

use super::deadline::{Deadline, timed};
use super::dial::add;
use super::failure::Failure;
use super::{CheckId, Ended, Probe, ProbeContext};
use ::http::response::Parts;
use ::http::{HeaderValue, StatusCode};
use decode::Intake;
use exchange::Exchange;
use hyperverge_agent_core::judge::Judge;
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::egress::parse_url;
use hyperverge_protocol::monitor::{Auth, Basic, HttpOptions, MonitorSpec};
use hyperverge_protocol::outcome::{HttpFacts, Observation, Reason, with_node};
use redirect::Hop;
use request::Template;
pub(super) use session::{LastAnswer, Session};
use std::sync::Arc;
use target::Target;
use way::Way;

/// A prepared monitor of this kind.
#[derive(Debug)]
pub struct HttpProbe {
    first: Hop,
    way: Way,
    template: Template,
    judge: Judge,
    timeout: Span,
    redirects: u8,
    body_limit: usize,
    /// Credentials for servers that ask for digest authentication.
    digest: Option<Basic>,
    /// Whether this is a step of a flow.
    is_step: bool,
    node_header: Option<String>,
}

/// A request that replaces the monitor's own.
#[derive(Debug)]
pub(in crate::probe) struct Aim {
    first: Hop,
    template: Template,
}

impl Probe for HttpProbe {
    fn prepare(context: &ProbeContext, spec: &MonitorSpec) -> Result<Self, Failure> {
        let refuse =
            |rule: String| Failure::unsupported(Reason::UnsupportedSpec, format!("target {rule}"));
        let url = parse_url(&spec.target).map_err(|rule| refuse(rule.to_string()))?;
        let target = Target::new(url, &context.0.egress)
            .map_err(|error| error.into_failure(|rule| refuse(rule.to_owned())))?;
        Ok(Self {
            first: Hop::first(Arc::new(target), spec.http.method),
            way: Way::new(context, spec)?,
            template: Template::new(&spec.http, &context.0.plain_headers),
            judge: Judge::new(spec).map_err(|problem| {
                Failure::unsupported(Reason::UnsupportedSpec, problem.to_string())
            })?,
            timeout: spec.timeout(),
            redirects: spec.http.redirects,
            body_limit: spec.http.body_limit as usize,
            digest: match &spec.http.auth {
                Some(Auth::Digest(login)) => Some(login.clone()),
                _ => None,
            },
            is_step: !spec.flow.steps.is_empty(),
            node_header: spec.http.node_header.clone(),
        })
    }

    async fn run(&self, context: &ProbeContext, check: &CheckId<'_>) -> Ended {
        let mut session = Session::default();
        let ended = timed!(self.timeout, |deadline, seen| {
            self.ask(context, check, None, &mut session, &mut deadline, &mut seen).await
        });
        Ended { received: session.into_received(), ..ended }
    }
}

impl HttpProbe {
    /// Prepares another request to which the same rules apply.
    pub(in crate::probe) fn aim(
        &self,
        context: &ProbeContext,
        url: &str,
        options: &HttpOptions,
    ) -> Result<Aim, Failure> {
        let refuse =
            |rule: &str| Failure::unsupported(Reason::UnsupportedSpec, format!("its URL {rule}"));
        let url = parse_url(url).map_err(|rule| refuse(&rule.to_string()))?;
        let target = Target::new(url, &context.0.egress);
        let target = target.map_err(|error| error.into_failure(refuse))?;
        Ok(Aim {
            first: Hop::first(Arc::new(target), options.method),
            template: Template::new(options, &context.0.plain_headers),
        })
    }

    /// Sends the monitor's own request, or that of `aim`. Follows redirects, and judges the last
    /// answer.
    pub(in crate::probe) async fn ask(
        &self,
        context: &ProbeContext,
        check: &CheckId<'_>,
        aim: Option<&Aim>,
        session: &mut Session,
        deadline: &mut Deadline<'_>,
        seen: &mut Observation,
    ) -> Result<(), Failure> {
        let (first, template) =
            aim.map_or((&self.first, &self.template), |aim| (&aim.first, &aim.template));
        let mut hop = first.clone();
        loop {
            let own_host = hop.target.url.host() == first.target.url.host();
            let mut exchange = self.way.open(context, &hop, own_host, deadline, seen).await?;
            let proxy = self.way.proxy(context, &hop.target, own_host)?;
            let request = template.request(&hop, check, &session.jar, proxy);
            let sent = exchange.send(request, deadline).await;
            add(&mut seen.phases.processing, exchange.processing());
            let head = sent?;
            seen.status = Some(head.status.as_u16());
            let version = exchange::version(&head).to_owned();
            seen.details_mut().http = Some(HttpFacts { version, ..HttpFacts::default() });
            if head.status == StatusCode::PROXY_AUTHENTICATION_REQUIRED
                && let Some(proxy) = proxy.filter(|proxy| proxy.reads(&hop.target))
            {
                return Err(proxy.refusal());
            }
            if let Some(login) = self.digest.as_ref()
                && hop.login.is_none()
                && !hop.foreign
                && let Some(answer) = digest::answer(login, &head, &hop, &template.body)
            {
                hop.login = Some(answer);
                continue;
            }
            let next = match self.redirects {
                0 => None,
                _ => redirect::next(&hop, &head, !template.body.is_empty())?,
            };
            let Some(next) = next else {
                if self.is_step {
                    session.jar.take(&hop.target.url, &head.headers);
                }
                let judged = self.finish(context, exchange, &head, session, deadline, seen).await;
                return judged.map_err(|failure| self.with_node(failure, &head));
            };
            if seen.redirects >= self.redirects {
                let message = format!("redirected more than {} times", self.redirects);
                return Err(Failure::target(Reason::RedirectLimit, message));
            }
            let next = next.judged(&context.0.egress)?;
            session.jar.take(&hop.target.url, &head.headers);
            hop = next;
            seen.redirects += 1;
        }
    }

    /// Adds the server that answered to the message, if the monitor names its header.
    fn with_node(&self, failure: Failure, head: &Parts) -> Failure {
        let value = self.node_header.as_deref().and_then(|name| head.headers.get(name));
        let Some(value) = value.filter(|value| !value.is_empty()) else { return failure };
        let message = with_node(&failure.message, &String::from_utf8_lossy(value.as_bytes()));
        Failure { message, ..failure }
    }

    /// Reads and judges the final answer.
    async fn finish(
        &self,
        context: &ProbeContext,
        mut exchange: Exchange<'_>,
        head: &Parts,
        session: &mut Session,
        deadline: &mut Deadline<'_>,
        seen: &mut Observation,
    ) -> Result<(), Failure> {
        // Kept until the judge has seen the body.
        let mut share = context.0.bodies.share();
        if let Err(judgement) = self.judge.judge_status(head.status.as_u16()) {
            seen.sample = exchange.sample(&head.headers, &mut share, deadline).await;
            return Err(judgement.into());
        }
        let reader = self.judge.body_reader();
        let reader = if session.last.is_some() { reader.keeping_all() } else { reader };
        let mut intake = Intake::new(&head.headers, reader, self.body_limit);
        let read = exchange.read(&mut intake, &mut share, deadline).await;
        add(&mut seen.phases.transfer, exchange.transfer(read.is_ok()));
        let reader = intake.into_reader();
        seen.body_bytes = reader.bytes();
        if let Some(http) = seen.details.as_mut().and_then(|details| details.http.as_mut()) {
            http.body_sha256 = reader.sha256();
        }
        if let Some(last) = session.last.as_mut().filter(|_| read.is_ok()) {
            last.body = reader.answer(&[]).body.to_vec();
            last.fields = head.headers.clone();
            last.fields.extend(exchange.trailers(deadline).await?);
        }
        let judged = read.and_then(|()| {
            let headers = if self.judge.wants().headers { listed(head) } else { Vec::new() };
            let answer = reader.answer(&headers);
            let now_s = context.0.time.unix_s();
            let mut judged = self.judge.judge(seen, &answer, now_s);
            if self.is_step {
                // Also after a failure, because its message may show these values.
                for value in self.judge.take(seen, &answer, now_s) {
                    judged = judged.and(value.map(|value| session.taken.push(value)));
                }
            }
            Ok(judged?)
        });
        if judged.is_err() {
            seen.sample = reader.into_sample();
        }
        judged
    }
}

/// The headers of an answer, for the judge.
fn listed(head: &Parts) -> Vec<(String, String)> {
    let text = |value: &HeaderValue| String::from_utf8_lossy(value.as_bytes()).into_owned();
    head.headers.iter().map(|(name, value)| (name.as_str().to_owned(), text(value))).collect()
}
