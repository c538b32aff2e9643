//! The HTTP probe (`kind: http`), which sends a request, follows redirects and evaluates the
//! response.
//!
//! Each request uses a new connection. `send.rs` follows redirects, `connector.rs` handles DNS, TCP
//! and TLS, and `exchange/` sends the request using the negotiated HTTP version. The body is
//! decoded by `decode.rs` before it is evaluated.

mod answer;
mod ask;
mod cookies;
mod decode;
mod derived;
mod events;
mod exchange;
mod gunzip;
mod inflate;
mod meter;
mod placeholders;
pub(super) mod post;
mod proxy;
mod redirect;
pub(super) mod request;
mod session;
mod stream;
mod target;
mod tunnel;
mod unbrotli;
mod way;

pub(super) use derived::request_to;
pub(super) use placeholders::RequestText;
pub(super) use session::{LastAnswer, Session};
pub(super) use stream::Stream;
pub(super) use tunnel::Tunnel;

use super::auth::Credentials;
use super::deadline::{Deadline, timed};
use super::failure::Failure;
use super::{CheckId, Ended, Probe, ProbeContext};
use ::http::HeaderValue;
use ::http::response::Parts;
use hyperverge_agent_core::judge::Evaluator;
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::egress::UrlPrefix;
use hyperverge_protocol::monitor::{HttpOptions, MonitorSpec};
use hyperverge_protocol::outcome::{Observation, Reason};
use redirect::Hop;
use request::Template;
use std::sync::Arc;
use target::Target;
use way::Way;

/// A probe that sends an HTTP request and evaluates the response.
#[derive(Debug)]
pub struct HttpProbe {
    own: Aim,
    /// The request before placeholder substitution, or `None` if placeholders are disabled.
    text: Option<Box<RequestText>>,
    way: Way,
    judge: Evaluator,
    timeout: Span,
    redirects: u8,
    redirects_within: Option<Box<UrlPrefix>>,
    body_limit: usize,
    is_stream: bool,
    measures_first_byte: bool,
    credentials: Option<Box<Credentials>>,
    /// The step's name, if this request is part of a flow.
    step: Option<Box<str>>,
    node_header: Option<String>,
}

/// A request template together with its initial target.
#[derive(Debug)]
pub(in crate::probe) struct Aim {
    first: Hop,
    template: Template,
}

impl Aim {
    fn new(context: &ProbeContext, target: Target, options: &HttpOptions) -> Self {
        let first = Hop::first(Arc::new(target), options.method);
        Self { first, template: Template::new(options, &context.0.plain_headers) }
    }
}

impl Probe for HttpProbe {
    fn prepare(context: &ProbeContext, spec: &MonitorSpec) -> Result<Self, Failure> {
        let sent = spec.http.expand_graphql();
        // Exclude credentials from placeholder substitution, because a password may contain `{{`.
        let options = || HttpOptions { auth: None, ..HttpOptions::clone(&sent) };
        let text = || Box::new(RequestText { url: spec.target.clone(), options: options() });
        let within = spec.http.redirects_within.as_deref().map(str::parse::<UrlPrefix>);
        let within = within.transpose().map_err(|rule| {
            Failure::unsupported(Reason::UnsupportedSpec, format!("http.redirects_within {rule}"))
        })?;

        Ok(Self {
            own: Aim::new(context, Target::parse(context, &spec.target, "target")?, &sent),
            text: spec.http.placeholders.then(text),
            way: Way::new(context, spec)?,
            judge: Evaluator::new(spec).map_err(|problem| {
                Failure::unsupported(Reason::UnsupportedSpec, problem.to_string())
            })?,
            timeout: spec.timeout(),
            redirects: spec.http.redirects,
            redirects_within: within.map(Box::new),
            body_limit: spec.http.body_limit as usize,
            is_stream: spec.http.stream,
            measures_first_byte: spec.measures_first_byte(),
            credentials: Credentials::new(context, spec)?,
            step: spec.flow.steps.first().map(|step| step.name.as_str().into()),
            node_header: spec.http.node_header.clone(),
        })
    }

    async fn run(&self, context: &ProbeContext, check: &CheckId<'_>) -> Ended {
        let text = self.text.as_deref();
        let mut session =
            if text.is_some() { Session::with_id() } else { Session::default() }.within(context);
        let ended = timed!(self.timeout, |deadline, seen| {
            self.ask_with(context, check, text, &mut session, &mut deadline, &mut seen).await
        });
        session.end(ended)
    }
}

impl HttpProbe {
    /// Like [`Self::send`], but first fills in the request's placeholders from `session`.
    pub(in crate::probe) async fn ask_with(
        &self,
        context: &ProbeContext,
        check: &CheckId<'_>,
        text: Option<&RequestText>,
        session: &mut Session,
        deadline: &mut Deadline<'_>,
        seen: &mut Observation,
    ) -> Result<(), Failure> {
        let aim = text.map(|text| self.aim(context, text, session)).transpose()?;
        self.ask(context, check, aim.as_deref(), session, deadline, seen).await
    }

    fn aim(
        &self,
        context: &ProbeContext,
        text: &RequestText,
        session: &Session,
    ) -> Result<Box<Aim>, Failure> {
        let now_ms = context.0.time.unix_ms();
        let value = |name: &str| session.value(name, now_ms);
        if !text.fits(value) {
            let most = placeholders::FILLED_BYTES;
            let message = format!("the values of its placeholders add more than {most} bytes");
            return Err(Failure::unsupported(Reason::UnsupportedSpec, message));
        }

        let RequestText { url, options } = text.filled(value);
        let url = session.link.clone().unwrap_or(url);
        let Aim { first, template } =
            Aim::new(context, Target::parse(context, &url, "its URL")?, &options);

        // Fall back to the monitor's credentials if the request doesn't specify any.
        let template = match text.options.auth {
            None if !text
                .options
                .headers
                .keys()
                .any(|it| it.eq_ignore_ascii_case("authorization")) =>
            {
                template.with_authorization_of(&self.own.template)
            }
            _ => template,
        };
        Ok(Box::new(Aim { first, template }))
    }

    /// Appends the responding server's name to the failure message, if `http.node_header` is set.
    fn with_node(&self, failure: Failure, head: &Parts) -> Failure {
        let value = self.node_header.as_deref().and_then(|name| head.headers.get(name));
        let Some(value) = value.filter(|value| !value.is_empty()) else { return failure };
        failure.map_message(|message| message.with_node(&String::from_utf8_lossy(value.as_bytes())))
    }
}

/// Returns the response headers as name and value strings.
fn listed(head: &Parts) -> Vec<(String, String)> {
    let text = |value: &HeaderValue| String::from_utf8_lossy(value.as_bytes()).into_owned();
    head.headers.iter().map(|(name, value)| (name.as_str().to_owned(), text(value))).collect()
}
