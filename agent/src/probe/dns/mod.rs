//! `kind: dns`: sends one query and evaluates the response.
//!
//! A check needs the server's exact response and its arrival time, so this is a minimal client
//! rather than a resolver. It doesn't follow referrals or cache anything, and only uses a library
//! to encode and decode messages.
//!
//! Each transport has a module that turns a [`query::Question`] into a [`answer::Reply`]: `udp.rs`,
//! `stream.rs` (TCP and TLS), `https.rs` and `quic.rs`. To add a transport, add a `DnsTransport`
//! variant, a module, and a match arm in [`DnsProbe::query`].

mod answer;
mod https;
mod message;
mod own;
mod query;
mod quic;
mod server;
mod stream;
mod udp;

use super::connect::connect_judged;
use super::deadline::Deadline;
use super::dial::{add, dial, secure, since};
use super::failure::Failure;
use super::order::in_order;
use super::quic::QuicTarget;
use super::race::{Lost, Race};
use super::route::Route;
use super::tls::{self, TlsClient};
use super::wire::Wire;
use super::{CheckId, Ended, Probe, ProbeContext, limits};
use crate::clock;
use answer::Reply;
use hyperverge_agent_core::judge::{ResponseData, Evaluator};
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::monitor::{DnsTransport, Family, MonitorSpec};
use hyperverge_protocol::outcome::{Observation, Outcome, Reason};
use query::Question;
use server::{Named, Server};
use std::net::SocketAddr;
use std::pin::pin;
use tokio_rustls::client::TlsStream;

pub use server::NameServers;

/// Response codes of servers that do not support EDNS (RFC 6891, section 7).
const EDNS_REFUSED: [&str; 2] = ["FORMERR", "NOTIMP"];

/// The probe for `kind: dns` monitors.
#[derive(Debug)]
pub struct DnsProbe {
    question: Question,
    /// The query to retry with if the server rejects EDNS. `None` if the monitor expects that
    /// rejection.
    plain: Option<Question>,
    /// The queried name, for use in messages.
    target: String,
    server: Server,
    transport: DnsTransport,
    /// Set if and only if the transport is encrypted.
    tls: Option<TlsClient>,
    route: Route,
    family: Family,
    judge: Evaluator,
    timeout: Span,
}

impl Probe for DnsProbe {
    fn prepare(context: &ProbeContext, spec: &MonitorSpec) -> Result<Self, Failure> {
        let unusable = |rule: String| Failure::unsupported(Reason::UnsupportedSpec, rule);
        let question =
            Question::new(&spec.target, &spec.dns).map_err(|error| unusable(error.to_string()))?;
        let server = Server::new(&spec.dns, &context.0.egress)?;
        if let Server::System = server {
            own::may_ask(&question, &context.0.egress)?;
        }

        let refusal_is_good =
            spec.expect.rcode.iter().any(|code| EDNS_REFUSED.contains(&code.as_str()));
        let plain = (!refusal_is_good).then(|| question.plain()).transpose();
        Ok(Self {
            plain: plain.map_err(|error| unusable(error.to_string()))?,
            question,
            server,
            target: spec.target.clone(),
            transport: spec.dns.transport,
            tls: tls_client(context, spec)?,
            route: Route::new(&spec.network),
            family: spec.network.family,
            judge: Evaluator::new(spec).map_err(|problem| unusable(problem.to_string()))?,
            timeout: spec.timeout(),
        })
    }

    async fn run(&self, context: &ProbeContext, _check: &CheckId<'_>) -> Ended {
        let started = clock::monotonic();
        let end = started + self.timeout.0;
        let timer = pin!(tokio::time::sleep_until(tokio::time::Instant::from_std(end)));
        let mut deadline = Deadline::new(end, self.timeout, timer);
        let mut seen = Observation::new(Outcome::Ok, None, "");

        let asked = Box::pin(self.ask(&self.question, context, &mut deadline, &mut seen)).await;
        let asked = match (asked, &self.plain) {
            (Ok(refusal), Some(plain)) if EDNS_REFUSED.contains(&refusal.facts.rcode.as_str()) => {
                match Box::pin(self.ask(plain, context, &mut deadline, &mut seen)).await {
                    // If the retry gets no response, report the original rejection. Local and
                    // policy errors pass through, so that the target isn't blamed for them.
                    Err(failure) if failure.outcome == Outcome::Fail => Ok(refusal),
                    again => again,
                }
            }
            (asked, _) => asked,
        };

        let took = since(started);
        let judged = asked
            .and_then(|reply| self.conclude(context, reply, &mut seen))
            .map_err(|failure| failure.unless_stalled(took, self.timeout));
        Ended { seen, judged, received: Vec::new() }
    }
}

impl DnsProbe {
    fn conclude(
        &self,
        context: &ProbeContext,
        reply: Reply,
        seen: &mut Observation,
    ) -> Result<(), Failure> {
        let Reply { facts, unwritten, authority, sample, .. } = reply;
        seen.details_mut().dns = Some(facts);
        seen.sample = sample;
        let answer = ResponseData { authority: &authority, opaque_record_count: unwritten, ..ResponseData::default() };
        Ok(self.judge.evaluate(seen, &answer, context.0.time.unix_ms())?)
    }

    /// Sends the query using the configured server and transport.
    async fn ask(
        &self,
        question: &Question,
        context: &ProbeContext,
        deadline: &mut Deadline<'_>,
        seen: &mut Observation,
    ) -> Result<Reply, Failure> {
        match (&self.server, self.transport) {
            (Server::System, _) => self.ask_own(question, context, deadline, seen).await,
            (Server::Named(named), DnsTransport::Udp) => {
                let to = (&named.destination, named.port);
                let addresses = self.route.addresses_for(context, to, deadline, seen).await?;
                let order = in_order(&addresses);
                let servers: Vec<SocketAddr> =
                    order.map(|address| (address, named.port).into()).collect();
                self.ask_any(question, &servers, deadline, seen).await
            }
            (Server::Named(named), DnsTransport::Tcp) => {
                let (to, port) = (&named.destination, named.port);
                let wire = dial(context, &self.route, to, port, deadline, seen).await?;
                stream::ask(question, wire, &named.shown, deadline, seen).await
            }
            (Server::Named(named), DnsTransport::Tls) => {
                let stream = self.secure(context, named, deadline, seen).await?;
                stream::ask(question, stream, &named.shown, deadline, seen).await
            }
            (Server::Named(named), DnsTransport::Https) => {
                let resource = named.resource.as_ref().ok_or_else(not_set_up)?;
                let stream = self.secure(context, named, deadline, seen).await?;
                let to = (resource, named.shown.as_str());
                https::ask(context, question, to, stream, deadline, seen).await
            }
            (Server::Named(named), DnsTransport::Quic) => {
                let tls = self.tls.as_ref().ok_or_else(not_set_up)?;
                let target = QuicTarget {
                    destination: &named.destination,
                    port: named.port,
                    name: &named.server_name,
                    shown: &named.shown,
                };
                let connecting =
                    super::quic::connect(context, &self.route, target, tls, deadline, seen);
                let connection = connecting.await?;
                quic::ask(question, &connection, &named.shown, deadline, seen).await
            }
        }
    }

    /// Connects to `server` and performs a TLS handshake.
    async fn secure(
        &self,
        context: &ProbeContext,
        named: &Named,
        deadline: &mut Deadline<'_>,
        seen: &mut Observation,
    ) -> Result<TlsStream<Wire>, Failure> {
        let tls = self.tls.as_ref().ok_or_else(not_set_up)?;
        let (to, port) = (&named.destination, named.port);
        let wire = dial(context, &self.route, to, port, deadline, seen).await?;
        let secured =
            secure(&tls.begin(&named.server_name), &named.shown, wire, deadline, seen).await?;
        Ok(secured.stream)
    }

    /// Races the query across `servers`, which must already have passed the egress policy. The
    /// first response wins.
    async fn ask_any(
        &self,
        question: &Question,
        servers: &[SocketAddr],
        deadline: &mut Deadline<'_>,
        seen: &mut Observation,
    ) -> Result<Reply, Failure> {
        if let [only] = servers {
            return self.ask_one(question, *only, deadline, seen).await;
        }

        let (began, end) = (clock::monotonic(), deadline.end());
        let ask = |server| async move {
            let timer = pin!(tokio::time::sleep_until(tokio::time::Instant::from_std(end)));
            let mut deadline = Deadline::new(end, self.timeout, timer);
            let mut seen = Observation::new(Outcome::Ok, None, "");
            let asked = self.ask_one(question, server, &mut deadline, &mut seen).await;
            asked.map(|reply| (reply, seen)).map_err(Lost::Next)
        };

        let mut race = Race::default();
        match race.run(servers.iter().copied().take(limits::CONNECT_ADDRESSES), ask).await {
            Ok((reply, by)) => {
                let (all, its) = (&mut seen.phases, by.phases);
                add(&mut all.connect, its.connect);
                add(&mut all.processing, its.processing);
                add(&mut all.transfer, its.transfer);
                (seen.address, seen.body_bytes) = (by.address, by.body_bytes);
                Ok(reply)
            }
            Err(lost) => {
                add(&mut seen.phases.processing, since(began));
                seen.address = lost.address;
                Err(lost.failure)
            }
        }
    }

    /// Queries one server, retrying over TCP if the UDP response is truncated.
    async fn ask_one(
        &self,
        question: &Question,
        server: SocketAddr,
        deadline: &mut Deadline<'_>,
        seen: &mut Observation,
    ) -> Result<Reply, Failure> {
        seen.address = Some(server);
        if self.transport == DnsTransport::Udp
            && let Some(reply) = udp::ask(question, server, deadline, seen).await?
        {
            return Ok(reply);
        }

        let began = clock::monotonic();
        let connected = connect_judged(server, deadline).await;
        let took = connected.as_ref().map_or_else(|_| since(began), |connected| connected.took);
        add(&mut seen.phases.connect, took);
        let shown = server.to_string();
        let asked = match connected {
            Ok(connected) => stream::ask(question, connected.wire, &shown, deadline, seen).await,
            Err(failure) => Err(failure),
        };
        match (asked, self.transport) {
            (Ok(mut reply), DnsTransport::Udp) => {
                reply.facts.truncated = true;
                Ok(reply)
            }
            (Err(failure), DnsTransport::Udp) => Err(after_truncation(failure)),
            (asked, _) => asked,
        }
    }
}

fn tls_client(context: &ProbeContext, spec: &MonitorSpec) -> Result<Option<TlsClient>, Failure> {
    let protocols = match spec.dns.transport {
        DnsTransport::Udp | DnsTransport::Tcp => return Ok(None),
        DnsTransport::Tls => tls::alpn::DNS_TLS,
        DnsTransport::Https => tls::alpn::HTTP_2,
        DnsTransport::Quic => tls::alpn::DNS_QUIC,
    };
    Ok(Some(context.0.tls.client(&spec.tls, spec.tls.verify, protocols)?))
}

/// The failure for missing transport state. This should be unreachable, because `prepare` sets up
/// the transport.
fn not_set_up() -> Failure {
    Failure::unsupported(Reason::AgentFault, "the transport of this check is not set up")
}

fn after_truncation(failure: Failure) -> Failure {
    let message = format!("{} (over TCP, after a truncated answer over UDP)", failure.message);
    Failure { message, ..failure }
}
