//! Runs a WebSocket check, reconnecting if the server requires different credentials.

use super::Websocket;
use crate::probe::auth::{AuthSession, Credentials};
use crate::probe::client::{Dialogue, Server};
use crate::probe::conversation::Conversation;
use crate::probe::deadline::{Deadline, with_deadline};
use crate::probe::failure::Failure;
use crate::probe::{CheckId, Probe, ProbeContext, ProbeOutput};
use ::http::header::AUTHORIZATION;
use ::http::{HeaderName, HeaderValue};
use hyperverge_agent_core::evaluator::Evaluator;
use hyperverge_protocol::egress::parse_url;
use hyperverge_protocol::monitor::{MonitorSpec, Security};
use hyperverge_protocol::outcome::{Observation, Reason};
use hyperverge_protocol::probes::websocket::as_http;
use hyperverge_protocol::sigv4::Request;
use std::sync::OnceLock;
use url::{Position, Url};

/// The probe for `kind: websocket` monitors.
#[derive(Debug)]
pub struct WebsocketProbe {
    server: Server,
    url: Url,
    websocket: Websocket,
    credentials: Option<Box<Credentials>>,
}

/// A single connection attempt.
struct Attempt<'a> {
    websocket: &'a Websocket,
    evaluator: &'a Evaluator,
    /// Authentication and trace context headers.
    headers: Vec<(HeaderName, HeaderValue)>,
    /// The `WWW-Authenticate` values, set if the server responds with HTTP 401.
    challenges: OnceLock<String>,
}

impl Dialogue for Attempt<'_> {
    /// A close frame with status code 1000 (normal closure).
    const QUIT_COMMAND: &'static [u8] = &[0x88, 0x82, 0, 0, 0, 0, 3, 0xe8];

    async fn exchange(
        &self,
        conn: &mut Conversation<'_>,
        deadline: &mut Deadline<'_>,
        _: &mut Observation,
    ) -> Result<(), Failure> {
        let upgrade = self.websocket.upgrade.send(
            &self.headers,
            self.evaluator,
            &self.challenges,
            conn,
            deadline,
        );
        let first_frame = upgrade.await?;
        self.websocket.exchange_messages(first_frame, conn, deadline).await
    }
}

impl Probe for WebsocketProbe {
    fn prepare(context: &ProbeContext, spec: &MonitorSpec) -> Result<Self, Failure> {
        let url = parse_url(&as_http(&spec.target));
        let url = url.map_err(|error| {
            Failure::unsupported(Reason::UnsupportedSpec, format!("target {error}"))
        })?;
        let (security, port) =
            if url.scheme() == "https" { (Security::Tls, 443) } else { (Security::None, 80) };
        let authority = &url[Position::BeforeHost..Position::AfterPort];
        Ok(Self {
            server: Server::new(context, spec, authority, port, security, None)?,
            websocket: Websocket::new(context, spec, &url),
            credentials: Credentials::new(context, spec)?,
            url,
        })
    }

    async fn run(&self, context: &ProbeContext, check: &CheckId<'_>) -> ProbeOutput {
        let mut auth_session = None;
        let output = with_deadline!(self.server.timeout, |deadline, observation| {
            self.check(context, check, &mut auth_session, &mut deadline, &mut observation).await
        });
        ProbeOutput {
            received_secrets: auth_session.into_iter().flat_map(AuthSession::into_tokens).collect(),
            ..output
        }
    }
}

impl WebsocketProbe {
    async fn check<'a>(
        &'a self,
        context: &ProbeContext,
        check: &CheckId<'_>,
        auth_session: &mut Option<AuthSession<'a>>,
        deadline: &mut Deadline<'_>,
        observation: &mut Observation,
    ) -> Result<(), Failure> {
        if let Some(credentials) = &self.credentials {
            *auth_session = Some(credentials.start_session(context, deadline).await?);
        }

        let request = || Request { method: "GET", url: &self.url, headers: Vec::new(), body: &[] };
        let mut digest_header: Option<HeaderValue> = None;
        loop {
            let auth_headers =
                auth_session.iter().flat_map(|login| login.headers(context, request));
            let credentials =
                auth_headers.chain(digest_header.clone().map(|value| (AUTHORIZATION, value)));
            let headers = credentials.chain(check.traceparent()).collect();
            let attempt = Attempt {
                websocket: &self.websocket,
                evaluator: &self.server.evaluator,
                headers,
                challenges: OnceLock::new(),
            };
            let result = self.server.check(&attempt, context, deadline, observation).await;

            let Some(auth_session) = auth_session.as_mut().filter(|_| digest_header.is_none())
            else {
                return result;
            };
            let Some(challenges) = attempt.challenges.get() else {
                return result.inspect(|()| auth_session.mark_accepted());
            };
            digest_header = auth_session.digest_response(challenges, &request());
            if digest_header.is_none() {
                if !auth_session.refresh_token(context, deadline).await? {
                    return result;
                }
                observation.phases = Default::default();
            }
        }
    }
}
