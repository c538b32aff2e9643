//! Runs a check over a single TCP connection.

use super::Steps;
use crate::probe::conversation::Conversation;
use crate::probe::deadline::{Deadline, timed};
use crate::probe::dial::dial;
use crate::probe::endpoint::Target;
use crate::probe::failure::Failure;
use crate::probe::route::Route;
use crate::probe::starttls;
use crate::probe::tls::TlsClient;
use crate::probe::{Ended, ProbeContext};
use hyperverge_agent_core::judge::{ResponseData, Evaluator};
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::monitor::{MonitorSpec, StartTls, Step};
use hyperverge_protocol::outcome::{Observation, Reason};
use rustls_pki_types::ServerName;

/// The default port of MySQL and MariaDB.
const MYSQL_PORT: u16 = 3306;

/// Configuration shared by all checks of a TCP or TLS monitor.
#[derive(Debug)]
pub struct Session {
    target: Target,
    route: Route,
    opening: Opening,
    /// `None` if the check doesn't use TLS.
    tls: Option<Secure>,
    steps: Steps,
    judge: Evaluator,
    timeout: Span,
}

/// Whether and how TLS is started when the connection opens.
#[derive(Debug, Clone, Copy)]
enum Opening {
    Plain,
    Tls,
    StartTls(StartTls),
}

/// The client and server name to use for a TLS handshake.
#[derive(Debug)]
pub(in crate::probe) struct Secure {
    pub(in crate::probe) client: TlsClient,
    pub(in crate::probe) name: ServerName<'static>,
}

impl Session {
    /// Prepares a session for `spec`. If `implicit_tls` is set, the handshake starts immediately
    /// after connecting.
    pub fn new(
        context: &ProbeContext,
        spec: &MonitorSpec,
        tls: bool,
        steps: &[Step],
    ) -> Result<Self, Failure> {
        let unsupported = |message| Failure::unsupported(Reason::UnsupportedSpec, message);
        let target = Target::new(&spec.target, None, &context.0.egress)?;
        let opening = match spec.tls.starttls {
            Some(protocol) => Opening::StartTls(protocol),
            None if tls => Opening::Tls,
            None => Opening::Plain,
        };
        let encrypted = !matches!(opening, Opening::Plain) || steps.contains(&Step::Starttls);
        let tls = encrypted.then(|| secure(context, spec, &target)).transpose()?;

        Ok(Self {
            target,
            route: Route::new(&spec.network),
            opening,
            tls,
            steps: Steps::new(steps).map_err(|problem| unsupported(problem.to_string()))?,
            judge: Evaluator::new(spec).map_err(|problem| unsupported(problem.to_string()))?,
            timeout: spec.timeout(),
        })
    }

    /// Runs one check, subject to the monitor's timeout.
    pub async fn run(&self, context: &ProbeContext) -> Ended {
        timed!(self.timeout, |deadline, seen| self.check(context, &mut deadline, &mut seen).await)
    }

    async fn check(
        &self,
        context: &ProbeContext,
        deadline: &mut Deadline<'_>,
        seen: &mut Observation,
    ) -> Result<(), Failure> {
        let (destination, port) = (&self.target.destination, self.target.port);
        let wire = dial(context, &self.route, destination, port, deadline, seen).await?;
        let mut talk = Conversation::new(wire, &self.target.shown);
        let talked = self.talk(&mut talk, deadline, seen).await;
        talk.note(seen);

        let judged = talked.and_then(|()| {
            let answer = ResponseData { body: talk.heard(), ..ResponseData::default() };
            Ok(self.judge.evaluate(seen, &answer, context.0.time.unix_ms())?)
        });
        if judged.is_err() {
            seen.sample = talk.sample();
        }
        judged
    }

    async fn talk(
        &self,
        talk: &mut Conversation<'_>,
        deadline: &mut Deadline<'_>,
        seen: &mut Observation,
    ) -> Result<(), Failure> {
        match (self.opening, &self.tls) {
            (Opening::Tls, Some(tls)) => starttls::secure(None, tls, talk, deadline, seen).await?,
            (Opening::StartTls(protocol), Some(tls)) => {
                starttls::secure(Some(protocol), tls, talk, deadline, seen).await?;
            }
            _ => {}
        }
        self.steps.take(talk, self.tls.as_ref(), deadline, seen).await?;

        // Close the session cleanly, unless the monitor has steps and is responsible for doing so.
        match self.opening {
            _ if !self.steps.is_empty() => {}
            Opening::StartTls(protocol) => starttls::leave(protocol, talk, deadline).await?,
            Opening::Plain if self.target.port == MYSQL_PORT => {
                starttls::leave_mysql(talk, deadline).await;
            }
            Opening::Plain | Opening::Tls => {}
        }
        talk.end(deadline).await
    }
}

/// Builds the parameters for a TLS handshake with the monitor's target.
pub(in crate::probe) fn secure(
    context: &ProbeContext,
    spec: &MonitorSpec,
    target: &Target,
) -> Result<Secure, Failure> {
    let protocols: Vec<&str> = spec.tls.alpn.iter().map(String::as_str).collect();
    let client = context.0.tls.client(&spec.tls, spec.verifies_certificates(), &protocols)?;
    let name = target.server_name.clone().ok_or_else(|| {
        Failure::unsupported(Reason::UnsupportedSpec, "target must name a host TLS can verify")
    })?;
    Ok(Secure { client, name })
}
