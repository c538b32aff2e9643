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
mod query;
mod quic;
mod server;
mod stream;
mod system;
mod udp;

use super::connect::connect_to_allowed_address;
use super::deadline::Deadline;
use super::dial::{add_duration, dial, elapsed_since, handshake_tls};
use super::failure::Failure;
use super::order::interleave_families;
use super::quic::QuicTarget;
use super::race::{AddressRace, AttemptError};
use super::retransmit::add_retransmissions;
use super::route::Route;
use super::tls::{self, TlsClient};
use super::wire::TimedTcpStream;
use super::{CheckId, Probe, ProbeContext, ProbeOutput, limits};
use crate::clock;
use answer::Reply;
use hyperverge_agent_core::evaluator::{Evaluator, ResponseData};
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::monitor::{DnsTransport, Family, MonitorSpec};
use hyperverge_protocol::outcome::{Observation, Outcome, Reason};
use query::Question;
use server::{CustomServer, Server};
use std::net::SocketAddr;
use std::pin::pin;
use tokio_rustls::client::TlsStream;

pub use server::NameServers;

/// Response codes of servers that do not support EDNS (RFC 6891, section 7).
const EDNS_UNSUPPORTED_RCODES: [&str; 2] = ["FORMERR", "NOTIMP"];

/// The probe for `kind: dns` monitors.
#[derive(Debug)]
pub struct DnsProbe {
    question: Question,
    /// The query to retry with if the server rejects EDNS. `None` if the monitor expects that
    /// rejection.
    fallback_question: Option<Question>,
    /// The queried name, for use in messages.
    target: String,
    server: Server,
    transport: DnsTransport,
    /// Set if and only if the transport is encrypted.
    tls: Option<TlsClient>,
    route: Route,
    family: Family,
    evaluator: Evaluator,
    timeout: Span,
}

impl Probe for DnsProbe {
    fn prepare(context: &ProbeContext, spec: &MonitorSpec) -> Result<Self, Failure> {
        let invalid_spec = |message: String| Failure::unsupported(Reason::UnsupportedSpec, message);
        let question = Question::new(&spec.target, &spec.dns)
            .map_err(|error| invalid_spec(error.to_string()))?;
        let server = Server::new(&spec.dns, &context.0.egress)?;
        if let Server::System = server {
            system::check_query_allowed(&question, &context.0.egress)?;
        }

        let expects_edns_rejection =
            spec.expect.rcode.iter().any(|code| EDNS_UNSUPPORTED_RCODES.contains(&code.as_str()));
        let fallback = (!expects_edns_rejection).then(|| question.without_edns()).transpose();
        Ok(Self {
            fallback_question: fallback.map_err(|error| invalid_spec(error.to_string()))?,
            question,
            server,
            target: spec.target.clone(),
            transport: spec.dns.transport,
            tls: tls_client(context, spec)?,
            route: Route::new(&spec.network),
            family: spec.network.family,
            evaluator: Evaluator::new(spec).map_err(|problem| invalid_spec(problem.to_string()))?,
            timeout: spec.timeout(),
        })
    }

    async fn run(&self, context: &ProbeContext, _check: &CheckId<'_>) -> ProbeOutput {
        let started_at = clock::monotonic();
        let end = started_at + self.timeout.0;
        let timer = pin!(tokio::time::sleep_until(tokio::time::Instant::from_std(end)));
        let mut deadline = Deadline::new(end, self.timeout, timer);
        let mut observation = Observation::new(Outcome::Ok, None, "");

        let response =
            Box::pin(self.query(&self.question, context, &mut deadline, &mut observation)).await;
        let response = match (response, &self.fallback_question) {
            (Ok(rejection), Some(fallback))
                if EDNS_UNSUPPORTED_RCODES.contains(&rejection.facts.rcode.as_str()) =>
            {
                match Box::pin(self.query(fallback, context, &mut deadline, &mut observation)).await
                {
                    // If the retry gets no response, report the original rejection. Local and
                    // policy errors pass through, so that the target isn't blamed for them.
                    Err(failure) if failure.outcome == Outcome::Fail => Ok(rejection),
                    retry_result => retry_result,
                }
            }
            (response, _) => response,
        };

        let elapsed = elapsed_since(started_at);
        let result = response
            .and_then(|reply| self.evaluate_reply(context, reply, &mut observation))
            .map_err(|failure| failure.ignore_if_stalled(elapsed, self.timeout));
        ProbeOutput { observation, result, received_secrets: Vec::new() }
    }
}

impl DnsProbe {
    fn evaluate_reply(
        &self,
        context: &ProbeContext,
        reply: Reply,
        observation: &mut Observation,
    ) -> Result<(), Failure> {
        let Reply { facts, opaque_record_count, authority, sample, .. } = reply;
        observation.details_mut().dns = Some(facts);
        observation.sample = sample;
        let response =
            ResponseData { authority: &authority, opaque_record_count, ..ResponseData::default() };
        Ok(self.evaluator.evaluate(observation, &response, context.0.time.unix_ms())?)
    }

    /// Sends the query using the configured server and transport.
    async fn query(
        &self,
        question: &Question,
        context: &ProbeContext,
        deadline: &mut Deadline<'_>,
        observation: &mut Observation,
    ) -> Result<Reply, Failure> {
        match (&self.server, self.transport) {
            (Server::System, _) => {
                self.query_system(question, context, deadline, observation).await
            }
            (Server::Custom(server), DnsTransport::Udp) => {
                let addresses = self
                    .route
                    .resolve_endpoint(
                        context,
                        &server.destination,
                        server.port,
                        deadline,
                        observation,
                    )
                    .await?;
                let ordered_addresses = interleave_families(&addresses);
                let servers: Vec<SocketAddr> =
                    ordered_addresses.map(|address| (address, server.port).into()).collect();
                self.query_any(question, &servers, deadline, observation).await
            }
            (Server::Custom(server), DnsTransport::Tcp) => {
                let destination = &server.destination;
                let port = server.port;
                let tcp_stream =
                    dial(context, &self.route, destination, port, deadline, observation).await?;
                stream::send_query(
                    question,
                    tcp_stream,
                    &server.display_name,
                    deadline,
                    observation,
                )
                .await
            }
            (Server::Custom(server), DnsTransport::Tls) => {
                let stream = self.connect_tls(context, server, deadline, observation).await?;
                stream::send_query(question, stream, &server.display_name, deadline, observation)
                    .await
            }
            (Server::Custom(server), DnsTransport::Https) => {
                let resource = server.doh_endpoint.as_ref().ok_or_else(missing_transport)?;
                let stream = self.connect_tls(context, server, deadline, observation).await?;
                https::send_query(
                    context,
                    question,
                    resource,
                    server.display_name.as_str(),
                    stream,
                    deadline,
                    observation,
                )
                .await
            }
            (Server::Custom(server), DnsTransport::Quic) => {
                let tls = self.tls.as_ref().ok_or_else(missing_transport)?;
                let target = QuicTarget {
                    destination: &server.destination,
                    port: server.port,
                    name: &server.server_name,
                    display_name: &server.display_name,
                };
                let connecting =
                    super::quic::connect(context, &self.route, target, tls, deadline, observation);
                let connection = connecting.await?;
                quic::send_query(question, &connection, &server.display_name, deadline, observation)
                    .await
            }
        }
    }

    /// Connects to `server` and performs a TLS handshake.
    async fn connect_tls(
        &self,
        context: &ProbeContext,
        server: &CustomServer,
        deadline: &mut Deadline<'_>,
        observation: &mut Observation,
    ) -> Result<TlsStream<TimedTcpStream>, Failure> {
        let tls = self.tls.as_ref().ok_or_else(missing_transport)?;
        let destination = &server.destination;
        let port = server.port;
        let tcp_stream =
            dial(context, &self.route, destination, port, deadline, observation).await?;
        let verified_stream = handshake_tls(
            &tls.new_handshake(&server.server_name),
            &server.display_name,
            tcp_stream,
            deadline,
            observation,
        )
        .await?;
        Ok(verified_stream.stream)
    }

    /// Races the query across `servers`, which must already have passed the egress policy. The
    /// first response wins.
    async fn query_any(
        &self,
        question: &Question,
        servers: &[SocketAddr],
        deadline: &mut Deadline<'_>,
        observation: &mut Observation,
    ) -> Result<Reply, Failure> {
        if let [single_server] = servers {
            return self.query_one(question, *single_server, deadline, observation).await;
        }

        let start = clock::monotonic();
        let end = deadline.expires_at();
        let attempt = |server| async move {
            let (result, observation) = self.query_separately(question, server, end).await;
            result.map(|reply| (reply, observation)).map_err(AttemptError::Retryable)
        };

        let mut race = AddressRace::default();
        match race.run(servers.iter().copied().take(limits::MAX_CONNECT_ADDRESSES), attempt).await {
            Ok((reply, winner)) => {
                add_measurements(observation, winner);
                Ok(reply)
            }
            Err(error) => {
                add_duration(&mut observation.phases.processing, elapsed_since(start));
                observation.address = error.address;
                Err(error.failure)
            }
        }
    }

    /// Queries one of several servers, and measures it in an observation of its own.
    async fn query_separately(
        &self,
        question: &Question,
        server: SocketAddr,
        end: std::time::Instant,
    ) -> (Result<Reply, Failure>, Observation) {
        let timer = pin!(tokio::time::sleep_until(tokio::time::Instant::from_std(end)));
        let mut deadline = Deadline::new(end, self.timeout, timer);
        let mut observation = Observation::new(Outcome::Ok, None, "");
        (self.query_one(question, server, &mut deadline, &mut observation).await, observation)
    }

    /// Queries one server, retrying over TCP if the UDP response is truncated.
    async fn query_one(
        &self,
        question: &Question,
        server: SocketAddr,
        deadline: &mut Deadline<'_>,
        observation: &mut Observation,
    ) -> Result<Reply, Failure> {
        observation.address = Some(server);
        if self.transport == DnsTransport::Udp
            && let Some(reply) = udp::send_query(question, server, deadline, observation).await?
        {
            return Ok(reply);
        }

        let start = clock::monotonic();
        let connect_result = connect_to_allowed_address(server, deadline).await;
        let elapsed = connect_result
            .as_ref()
            .map_or_else(|_| elapsed_since(start), |connected| connected.duration);
        add_duration(&mut observation.phases.connect, elapsed);
        let display_name = server.to_string();
        let result = match connect_result {
            Ok(connected) => {
                stream::send_query(question, connected.stream, &display_name, deadline, observation)
                    .await
            }
            Err(failure) => Err(failure),
        };
        match (result, self.transport) {
            (Ok(mut reply), DnsTransport::Udp) => {
                reply.facts.truncated = true;
                Ok(reply)
            }
            (Err(failure), DnsTransport::Udp) => Err(with_truncation_context(failure)),
            (result, _) => result,
        }
    }
}

fn add_measurements(observation: &mut Observation, query: Observation) {
    let total = &mut observation.phases;
    add_duration(&mut total.connect, query.phases.connect);
    add_duration(&mut total.processing, query.phases.processing);
    add_duration(&mut total.transfer, query.phases.transfer);
    (observation.address, observation.body_bytes) = (query.address, query.body_bytes);
    let retransmissions = query.details.and_then(|details| details.retransmissions);
    add_retransmissions(observation, retransmissions.unwrap_or(0));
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
fn missing_transport() -> Failure {
    Failure::unsupported(Reason::AgentFault, "the DNS transport for this check is not configured")
}

fn with_truncation_context(failure: Failure) -> Failure {
    let message = format!("{} (over TCP, after a truncated UDP response)", failure.message);
    Failure { message, ..failure }
}
