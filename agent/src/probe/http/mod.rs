//! The HTTP probe (`kind: http`), which sends a request, follows redirects and evaluates the
//! response.
//!
//! Each request uses a new connection. `send.rs` follows redirects, `connector.rs` handles DNS, TCP
//! and TLS, and `exchange/` sends the request using the negotiated HTTP version. The body is
//! decoded by `decode.rs` before it is evaluated.

mod connector;
mod cookies;
mod decode;
mod derived;
mod download;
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
mod response;
mod send;
mod session;
mod stream;
mod target;
mod tunnel;
mod unbrotli;

pub(super) use derived::derive_request_spec;
pub(super) use download::download;
pub(super) use placeholders::RawRequest;
pub(super) use session::{CapturedResponse, Session};
pub(super) use stream::Stream;
pub(super) use tunnel::Tunnel;

use super::auth::Credentials;
use super::deadline::{Deadline, with_deadline};
use super::failure::Failure;
use super::{CheckId, Probe, ProbeContext, ProbeOutput};
use ::http::HeaderValue;
use ::http::response::Parts;
use connector::Connector;
use hyperverge_agent_core::evaluator::Evaluator;
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::egress::UrlPrefix;
use hyperverge_protocol::monitor::{HttpOptions, MonitorSpec};
use hyperverge_protocol::outcome::{Observation, Reason};
use redirect::Hop;
use request::RequestTemplate;
use std::sync::Arc;
use target::Target;

/// A probe that sends an HTTP request and evaluates the response.
#[derive(Debug)]
pub struct HttpProbe {
    request: PreparedRequest,
    /// The request before placeholder substitution, or `None` if placeholders are disabled.
    raw_request: Option<Box<RawRequest>>,
    connector: Connector,
    evaluator: Evaluator,
    timeout: Span,
    max_redirects: u8,
    allowed_redirect_prefix: Option<Box<UrlPrefix>>,
    body_limit: usize,
    is_stream: bool,
    measures_first_byte: bool,
    credentials: Option<Box<Credentials>>,
    /// The step's name, if this request is part of a flow.
    step_name: Option<Box<str>>,
    node_header: Option<String>,
}

/// A request template together with its initial target.
#[derive(Debug)]
pub(in crate::probe) struct PreparedRequest {
    first_hop: Hop,
    template: RequestTemplate,
}

impl PreparedRequest {
    fn new(context: &ProbeContext, target: Target, options: &HttpOptions) -> Self {
        let first_hop = Hop::first(Arc::new(target), options.method);
        Self { first_hop, template: RequestTemplate::new(options, &context.0.default_headers) }
    }
}

impl Probe for HttpProbe {
    fn prepare(context: &ProbeContext, spec: &MonitorSpec) -> Result<Self, Failure> {
        let effective_options = spec.http.expand_graphql();
        // Exclude credentials from placeholder substitution, because a password may contain `{{`.
        let options = || HttpOptions { auth: None, ..HttpOptions::clone(&effective_options) };
        let raw_request = || Box::new(RawRequest { url: spec.target.clone(), options: options() });
        let redirect_prefix = spec.http.redirects_within.as_deref().map(str::parse::<UrlPrefix>);
        let redirect_prefix = redirect_prefix.transpose().map_err(|error| {
            Failure::unsupported(Reason::UnsupportedSpec, format!("http.redirects_within {error}"))
        })?;

        Ok(Self {
            request: PreparedRequest::new(
                context,
                Target::parse(context, &spec.target, "target")?,
                &effective_options,
            ),
            raw_request: spec.http.placeholders.then(raw_request),
            connector: Connector::new(context, spec)?,
            evaluator: Evaluator::new(spec).map_err(|error| {
                Failure::unsupported(Reason::UnsupportedSpec, error.to_string())
            })?,
            timeout: spec.timeout(),
            max_redirects: spec.http.redirects,
            allowed_redirect_prefix: redirect_prefix.map(Box::new),
            body_limit: spec.http.body_limit as usize,
            is_stream: spec.http.stream,
            measures_first_byte: spec.measures_first_byte(),
            credentials: Credentials::new(context, spec)?,
            step_name: spec.flow.steps.first().map(|step| step.name.as_str().into()),
            node_header: spec.http.node_header.clone(),
        })
    }

    async fn run(&self, context: &ProbeContext, check: &CheckId<'_>) -> ProbeOutput {
        let raw_request = self.raw_request.as_deref();
        let mut session =
            if raw_request.is_some() { Session::with_uuid() } else { Session::default() }
                .configure_preview(context);
        let output = with_deadline!(self.timeout, |deadline, observation| {
            self.send_with_placeholders(
                context,
                check,
                raw_request,
                &mut session,
                &mut deadline,
                &mut observation,
            )
            .await
        });
        session.finish(output)
    }
}

impl HttpProbe {
    /// Connects to the target, including the TLS handshake, without sending the request.
    pub(in crate::probe) async fn connect(
        &self,
        context: &ProbeContext,
        deadline: &mut Deadline<'_>,
        observation: &mut Observation,
    ) -> Result<(), Failure> {
        let hop = &self.request.first_hop;
        self.connector.connect(context, hop, true, deadline, observation).await.map(drop)
    }

    /// Like [`Self::send`], but first fills in the request's placeholders from `session`.
    pub(in crate::probe) async fn send_with_placeholders(
        &self,
        context: &ProbeContext,
        check: &CheckId<'_>,
        raw_request: Option<&RawRequest>,
        session: &mut Session,
        deadline: &mut Deadline<'_>,
        observation: &mut Observation,
    ) -> Result<(), Failure> {
        let request =
            raw_request.map(|raw| self.prepare_request(context, raw, session)).transpose()?;
        self.send(context, check, request.as_deref(), session, deadline, observation).await
    }

    fn prepare_request(
        &self,
        context: &ProbeContext,
        raw_request: &RawRequest,
        session: &Session,
    ) -> Result<Box<PreparedRequest>, Failure> {
        let now_ms = context.0.time.unix_ms();
        let lookup = |name: &str| session.placeholder_value(name, now_ms);
        if !raw_request.is_within_size_limit(lookup) {
            let max_bytes = placeholders::MAX_SUBSTITUTED_BYTES;
            let message =
                format!("placeholder values add more than {max_bytes} bytes to the request");
            return Err(Failure::unsupported(Reason::UnsupportedSpec, message));
        }

        let RawRequest { url, options } = raw_request.fill_placeholders(lookup);
        let url = session.url_override.clone().unwrap_or(url);
        let PreparedRequest { first_hop, template } = PreparedRequest::new(
            context,
            Target::parse(context, &url, "the request URL")?,
            &options,
        );

        // Fall back to the monitor's credentials if the request doesn't specify any.
        let template = match raw_request.options.auth {
            None if !raw_request
                .options
                .headers
                .keys()
                .any(|name| name.eq_ignore_ascii_case("authorization")) =>
            {
                template.inherit_authorization(&self.request.template)
            }
            _ => template,
        };
        Ok(Box::new(PreparedRequest { first_hop, template }))
    }

    /// Appends the responding server's name to the failure message, if `http.node_header` is set.
    fn annotate_with_node(&self, failure: Failure, head: &Parts) -> Failure {
        let value = self.node_header.as_deref().and_then(|name| head.headers.get(name));
        let Some(value) = value.filter(|value| !value.is_empty()) else { return failure };
        failure.map_message(|message| message.with_node(&String::from_utf8_lossy(value.as_bytes())))
    }
}

/// Returns the response headers as name and value strings.
fn header_pairs(head: &Parts) -> Vec<(String, String)> {
    let to_string = |value: &HeaderValue| String::from_utf8_lossy(value.as_bytes()).into_owned();
    head.headers.iter().map(|(name, value)| (name.as_str().to_owned(), to_string(value))).collect()
}
