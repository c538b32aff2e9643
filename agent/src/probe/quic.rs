//! Connects to a target over QUIC.
//!
//! QUIC combines connection setup with the TLS handshake, so only the `tls` phase is recorded. As
//! in browsers, each connection uses its own UDP socket, because load balancers and NATs keep
//! routing a source port to the same server even after that server has gone. A closed port looks
//! like a timeout, because the kernel only reports ICMP errors on connected sockets.
//!
//! Each address is checked against the egress policy before anything is sent, and quinn only
//! accepts a connection's packets from that address.

use super::ProbeContext;
use super::connect::has_route;
use super::deadline::{Deadline, Phase};
use super::dial::{add_duration, elapsed_since};
use super::failure::Failure;
use super::limits;
use super::order::interleave_families;
use super::race::{AddressRace, AttemptError};
use super::route::Route;
use super::tls::{self, Handshake, TlsClient};
use crate::clock;
use hyperverge_protocol::egress::Destination;
use hyperverge_protocol::outcome::{Observation, Reason, TlsFacts};
use quinn::crypto::rustls::QuicClientConfig;
use quinn::{
    ClientConfig, ConnectionError, Endpoint, IdleTimeout, TransportConfig, TransportErrorCode,
};
use rustls_pki_types::ServerName;
use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::{Arc, Mutex, PoisonError};

/// Transport configuration shared by all QUIC checks.
#[derive(Debug, Clone)]
pub struct QuicSettings(Arc<TransportConfig>);

/// The target of a QUIC connection.
#[derive(Debug, Clone, Copy)]
pub struct QuicTarget<'a> {
    pub destination: &'a Destination,
    pub port: u16,
    /// The name used for SNI and certificate verification.
    pub name: &'a ServerName<'static>,
    /// Name used for the target in failure messages.
    pub display_name: &'a str,
}

impl QuicSettings {
    /// Creates a transport configuration from the constants in [`limits`].
    pub fn new() -> Self {
        let mut transport = TransportConfig::default();
        // A failed conversion would disable the timeout, but the constant always fits in a QUIC
        // varint.
        let idle_timeout = IdleTimeout::try_from(limits::QUIC_IDLE_TIMEOUT).ok();
        transport
            .max_concurrent_bidi_streams(0u8.into())
            .max_concurrent_uni_streams(limits::MAX_QUIC_PEER_STREAMS.into())
            .stream_receive_window(limits::QUIC_STREAM_WINDOW.into())
            .receive_window(limits::QUIC_CONNECTION_WINDOW.into())
            .send_window(limits::QUIC_CONNECTION_WINDOW.into())
            .max_idle_timeout(idle_timeout)
            .keep_alive_interval(Some(limits::QUIC_KEEP_ALIVE_INTERVAL))
            .datagram_receive_buffer_size(None)
            .mtu_discovery_config(None);
        Self(Arc::new(transport))
    }
}

impl Default for QuicSettings {
    fn default() -> Self {
        Self::new()
    }
}

fn socket_failure(error: &io::Error) -> Failure {
    Failure::from_local_error(error).unwrap_or_else(|| {
        let message = format!("the agent cannot open a UDP socket: {}", error.kind());
        Failure::unsupported(Reason::AgentFault, message)
    })
}

/// Resolves `target` using `route`, and connects to the first address that responds.
pub async fn connect(
    context: &ProbeContext,
    route: &Route,
    target: QuicTarget<'_>,
    client: &TlsClient,
    deadline: &mut Deadline<'_>,
    observation: &mut Observation,
) -> Result<quinn::Connection, Failure> {
    let addresses = route
        .resolve_endpoint(context, target.destination, target.port, deadline, observation)
        .await?;

    let start = clock::monotonic();
    let candidates = interleave_families(&addresses).take(limits::MAX_CONNECT_ADDRESSES);
    let candidates = candidates.map(|address| SocketAddr::new(address, target.port));
    let tls_facts = Mutex::new(None);
    let attempt = |address| connect_to_address(context, address, target, client, &tls_facts);
    let mut race = AddressRace::default();
    let result = deadline.run_phase(Phase::Tls, race.run(candidates, attempt)).await;
    add_duration(&mut observation.phases.tls, elapsed_since(start));
    if let Some(facts) = tls_facts.into_inner().unwrap_or_else(PoisonError::into_inner) {
        tls::record_facts(observation, target.display_name, facts);
    }

    match result.unwrap_or_else(|timeout| Err(race.handle_timeout(timeout))) {
        Ok((address, connection)) => {
            observation.address = Some(address);
            super::dial::record_failed_addresses(observation, race.failed_addresses);
            Ok(connection)
        }
        Err(error) => {
            observation.address = error.address;
            Err(error.failure)
        }
    }
}

/// Connects to one address, and stores the certificate details in `tls_facts`.
async fn connect_to_address(
    context: &ProbeContext,
    address: SocketAddr,
    target: QuicTarget<'_>,
    client: &TlsClient,
    tls_facts: &Mutex<Option<TlsFacts>>,
) -> Result<(SocketAddr, quinn::Connection), AttemptError> {
    if !has_route(address) {
        let message = format!("the agent's host has no route to {address}");
        return Err(AttemptError::Retryable(Failure::unsupported(
            Reason::UnsupportedFamily,
            message,
        )));
    }

    let handshake = client.new_handshake(target.name);
    let setup_error = |error: &dyn std::fmt::Display| {
        let message = format!("the agent cannot start a QUIC connection: {error}");
        AttemptError::Fatal(Failure::unsupported(Reason::AgentFault, message))
    };
    let crypto = QuicClientConfig::try_from(Arc::clone(handshake.config()));
    let mut config = ClientConfig::new(Arc::new(crypto.map_err(|error| setup_error(&error))?));
    config.transport_config(Arc::clone(&context.0.quic.0));

    let bind_addr: SocketAddr = match address {
        SocketAddr::V4(_) => (Ipv4Addr::UNSPECIFIED, 0).into(),
        SocketAddr::V6(_) => (Ipv6Addr::UNSPECIFIED, 0).into(),
    };
    let endpoint =
        Endpoint::client(bind_addr).map_err(|error| AttemptError::Fatal(socket_failure(&error)))?;
    let name = handshake.server_name().to_str();
    let connecting = endpoint.connect_with(config, address, &name);
    let result = connecting.map_err(|error| setup_error(&error))?.await;
    if let Some(facts) = handshake.take_quic_facts() {
        *tls_facts.lock().unwrap_or_else(PoisonError::into_inner) = Some(facts);
    }

    match result {
        Ok(connection) => Ok((address, connection)),
        Err(error) => Err(classify_error(address, target.display_name, &handshake, &error)),
    }
}

fn classify_error(
    address: SocketAddr,
    display_name: &str,
    handshake: &Handshake,
    error: &ConnectionError,
) -> AttemptError {
    let handshake_failure = |description: &str| {
        Failure::target(Reason::TlsHandshake, format!("{display_name} {description}"))
    };
    match error {
        ConnectionError::TimedOut => {
            let message = format!("{address} did not respond");
            AttemptError::Retryable(Failure::target(Reason::TimeoutTls, message))
        }
        ConnectionError::ConnectionClosed(close)
            if close.error_code == TransportErrorCode::CONNECTION_REFUSED =>
        {
            let message = format!("{address} refused the connection");
            AttemptError::Retryable(Failure::target(Reason::ConnectRefused, message))
        }
        ConnectionError::VersionMismatch => {
            AttemptError::Fatal(handshake_failure("does not support a compatible QUIC version"))
        }
        // A stateless reset means that the peer no longer recognises the connection.
        ConnectionError::Reset => {
            let message = format!("{display_name} reset the connection during the TLS handshake");
            AttemptError::Fatal(Failure::target(Reason::TlsReset, message))
        }
        error => AttemptError::Fatal(handshake.classify_quic_error(display_name, tls_alert(error))),
    }
}

fn tls_alert(error: &ConnectionError) -> Option<u8> {
    let code = match error {
        ConnectionError::TransportError(error) => u64::from(error.code),
        ConnectionError::ConnectionClosed(close) => u64::from(close.error_code),
        _ => return None,
    };
    tls::quic_alert(code)
}
