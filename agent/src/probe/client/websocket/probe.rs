//! Runs a WebSocket check, reconnecting if the server requires different credentials.

use super::Websocket;
use crate::probe::auth::{Credentials, Login};
use crate::probe::client::{Dialogue, Server};
use crate::probe::conversation::Conversation;
use crate::probe::deadline::{Deadline, timed};
use crate::probe::failure::Failure;
use crate::probe::{CheckId, Ended, Probe, ProbeContext};
use ::http::header::AUTHORIZATION;
use ::http::{HeaderName, HeaderValue};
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
    /// Authentication and trace context headers.
    headers: Vec<(HeaderName, HeaderValue)>,
    /// The `WWW-Authenticate` values, set if the server responds with HTTP 401.
    challenges: OnceLock<String>,
}

impl Dialogue for Attempt<'_> {
    /// A close frame with status code 1000 (normal closure).
    const GOODBYE: &'static [u8] = &[0x88, 0x82, 0, 0, 0, 0, 3, 0xe8];

    async fn converse(
        &self,
        talk: &mut Conversation<'_>,
        deadline: &mut Deadline<'_>,
        _: &mut Observation,
    ) -> Result<(), Failure> {
        let opening = self.websocket.opening.open(&self.headers, &self.challenges, talk, deadline);
        let first_frame = opening.await?;
        self.websocket.ask(first_frame, talk, deadline).await
    }
}

impl Probe for WebsocketProbe {
    fn prepare(context: &ProbeContext, spec: &MonitorSpec) -> Result<Self, Failure> {
        let url = parse_url(&as_http(&spec.target));
        let url = url.map_err(|rule| {
            Failure::unsupported(Reason::UnsupportedSpec, format!("target {rule}"))
        })?;
        let (security, port) =
            if url.scheme() == "https" { (Security::Tls, 443) } else { (Security::None, 80) };
        let place = &url[Position::BeforeHost..Position::AfterPort];
        Ok(Self {
            server: Server::new(context, spec, (place, port), security, None)?,
            websocket: Websocket::new(context, spec, &url),
            credentials: Credentials::new(context, spec)?,
            url,
        })
    }

    async fn run(&self, context: &ProbeContext, check: &CheckId<'_>) -> Ended {
        let mut login = None;
        let ended = timed!(self.server.timeout, |deadline, seen| {
            self.check(context, check, &mut login, &mut deadline, &mut seen).await
        });
        Ended { received: login.into_iter().flat_map(Login::into_tokens).collect(), ..ended }
    }
}

impl WebsocketProbe {
    async fn check<'a>(
        &'a self,
        context: &ProbeContext,
        check: &CheckId<'_>,
        login: &mut Option<Login<'a>>,
        deadline: &mut Deadline<'_>,
        seen: &mut Observation,
    ) -> Result<(), Failure> {
        if let Some(credentials) = &self.credentials {
            *login = Some(credentials.login(context, deadline).await?);
        }

        let request = || Request { method: "GET", url: &self.url, headers: Vec::new(), body: &[] };
        let mut answer: Option<HeaderValue> = None;
        loop {
            let own = login.iter().flat_map(|login| login.headers(context, request));
            let credentials = own.chain(answer.clone().map(|it| (AUTHORIZATION, it)));
            let headers = credentials.chain(check.traceparent()).collect();
            let attempt =
                Attempt { websocket: &self.websocket, headers, challenges: OnceLock::new() };
            let judged = self.server.check(&attempt, context, deadline, seen).await;

            let Some(login) = login.as_mut().filter(|_| answer.is_none()) else { return judged };
            let Some(challenges) = attempt.challenges.get() else {
                return judged.inspect(|()| login.accept());
            };
            answer = login.answer(challenges, &request());
            if answer.is_none() {
                if !login.renew(context, deadline).await? {
                    return judged;
                }
                seen.phases = Default::default();
            }
        }
    }
}
