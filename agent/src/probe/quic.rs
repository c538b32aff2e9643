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
use super::dial::{add, since};
use super::failure::Failure;
use super::limits;
use super::order::in_order;
use super::race::{Lost, Race};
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
    pub shown: &'a str,
}

impl QuicSettings {
    /// Creates a transport configuration from the constants in [`limits`].
    pub fn new() -> Self {
        let mut transport = TransportConfig::default();
        // A failed conversion would disable the timeout, but the constant always fits in a QUIC
        // varint.
        let idle = IdleTimeout::try_from(limits::QUIC_IDLE).ok();
        transport
            .max_concurrent_bidi_streams(0u8.into())
            .max_concurrent_uni_streams(limits::QUIC_PEER_STREAMS.into())
            .stream_receive_window(limits::QUIC_STREAM_WINDOW.into())
            .receive_window(limits::QUIC_WINDOW.into())
            .send_window(limits::QUIC_WINDOW.into())
            .max_idle_timeout(idle)
            .keep_alive_interval(Some(limits::QUIC_KEEP_ALIVE))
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

fn of_this_host(error: &io::Error) -> Failure {
    Failure::of_this_host(error).unwrap_or_else(|| {
        let message = format!("the agent's host gives no UDP socket: {}", error.kind());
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
    seen: &mut Observation,
) -> Result<quinn::Connection, Failure> {
    let to = (target.destination, target.port);
    let addresses = route.addresses_for(context, to, deadline, seen).await?;

    let began = clock::monotonic();
    let order = in_order(&addresses).take(limits::CONNECT_ADDRESSES);
    let order = order.map(|address| SocketAddr::new(address, target.port));
    let learnt = Mutex::new(None);
    let attempt = |address| attempt(context, address, target, client, &learnt);
    let mut race = Race::default();
    let shaken = deadline.within(Phase::Tls, race.run(order, attempt)).await;
    add(&mut seen.phases.tls, since(began));
    if let Some(facts) = learnt.into_inner().unwrap_or_else(PoisonError::into_inner) {
        tls::note(seen, facts);
    }

    match shaken.unwrap_or_else(|struck| Err(race.end(struck))) {
        Ok((address, connection)) => {
            seen.address = Some(address);
            super::dial::note_failed(seen, race.failed);
            Ok(connection)
        }
        Err(lost) => {
            seen.address = lost.address;
            Err(lost.failure)
        }
    }
}

/// Connects to one address, and stores the certificate details in `tls_facts`.
async fn attempt(
    context: &ProbeContext,
    address: SocketAddr,
    target: QuicTarget<'_>,
    client: &TlsClient,
    learnt: &Mutex<Option<TlsFacts>>,
) -> Result<(SocketAddr, quinn::Connection), Lost> {
    if !has_route(address) {
        let message = format!("the agent's host has no route to {address}");
        return Err(Lost::Next(Failure::unsupported(Reason::UnsupportedFamily, message)));
    }

    let handshake = client.begin(target.name);
    let unable = |error: &dyn std::fmt::Display| {
        let message = format!("the agent cannot speak QUIC: {error}");
        Lost::Final(Failure::unsupported(Reason::AgentFault, message))
    };
    let crypto = QuicClientConfig::try_from(Arc::clone(handshake.config()));
    let mut config = ClientConfig::new(Arc::new(crypto.map_err(|error| unable(&error))?));
    config.transport_config(Arc::clone(&context.0.quic.0));

    let local: SocketAddr = match address {
        SocketAddr::V4(_) => (Ipv4Addr::UNSPECIFIED, 0).into(),
        SocketAddr::V6(_) => (Ipv6Addr::UNSPECIFIED, 0).into(),
    };
    let endpoint = Endpoint::client(local).map_err(|error| Lost::Final(of_this_host(&error)))?;
    let name = handshake.name().to_str();
    let connecting = endpoint.connect_with(config, address, &name);
    let shaken = connecting.map_err(|error| unable(&error))?.await;
    if let Some(facts) = handshake.facts_in_quic() {
        *learnt.lock().unwrap_or_else(PoisonError::into_inner) = Some(facts);
    }

    match shaken {
        Ok(connection) => Ok((address, connection)),
        Err(error) => Err(lost(address, target.shown, &handshake, &error)),
    }
}

fn lost(address: SocketAddr, shown: &str, handshake: &Handshake, error: &ConnectionError) -> Lost {
    let failed = |what: &str| Failure::target(Reason::TlsHandshake, format!("{shown} {what}"));
    match error {
        ConnectionError::TimedOut => {
            let message = format!("{address} did not answer");
            Lost::Next(Failure::target(Reason::TimeoutTls, message))
        }
        ConnectionError::ConnectionClosed(close)
            if close.error_code == TransportErrorCode::CONNECTION_REFUSED =>
        {
            let message = format!("{address} refused the connection");
            Lost::Next(Failure::target(Reason::ConnectRefused, message))
        }
        ConnectionError::VersionMismatch => {
            Lost::Final(failed("speaks no version of QUIC known here"))
        }
        // A stateless reset means that the peer no longer recognises the connection.
        ConnectionError::Reset => {
            let message = format!("{shown} reset the connection in the TLS handshake");
            Lost::Final(Failure::target(Reason::TlsReset, message))
        }
        error => Lost::Final(handshake.failure_in_quic(shown, alert(error))),
    }
}

fn alert(error: &ConnectionError) -> Option<u8> {
    let code = match error {
        ConnectionError::TransportError(error) => u64::from(error.code),
        ConnectionError::ConnectionClosed(close) => u64::from(close.error_code),
        _ => return None,
    };
    tls::quic_alert(code)
}
