//! Connects to the control plane by racing several routes. The first handshake with a pinned key
//! wins.

use super::tls::TlsSetupError;
use super::{quic, websocket};
use crate::clock;
use crate::config::{self, Config};
use crate::identity::Enrolled;
use crate::key::AgentKey;
use ed25519_dalek::{SigningKey, VerifyingKey};
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use hyperverge_agent_core::routes::{Attempt, Route};
use hyperverge_tunnel::Stream;
use hyperverge_tunnel::websocket::RelayHandle;
use std::net::SocketAddr;
use std::time::Duration;

/// An error connecting to the control plane. `doctor` uses the variant to report which layer
/// failed.
#[derive(Debug, thiserror::Error)]
pub enum ConnectError {
    #[error("cannot look up {address}: {cause}")]
    Lookup { address: String, cause: std::io::Error },
    #[error("cannot open a UDP socket: {0}")]
    Socket(std::io::Error),
    #[error("no answer from {peer} over UDP")]
    NoAnswer { peer: SocketAddr },
    #[error("{peer} shows a key that the enrolment does not pin")]
    WrongPin { peer: String },
    #[error("the handshake with {peer} failed: {rule}")]
    Handshake { peer: String, rule: String },
    #[error("no WebSocket at {url}: {cause}")]
    WebSocket { url: String, cause: String },
    #[error("the proxy {0}")]
    Proxy(String),
    #[error(transparent)]
    Tls(#[from] TlsSetupError),
    #[error("no addresses to try")]
    Nothing,
    #[error("{}", .0.iter().map(ToString::to_string).collect::<Vec<_>>().join("; "))]
    Several(Vec<Self>),
}

impl ConnectError {
    /// Returns `true` if any peer presented a key that isn't pinned.
    pub fn has_wrong_pin(&self) -> bool {
        match self {
            Self::Several(all) => all.iter().any(Self::has_wrong_pin),
            other => matches!(other, Self::WrongPin { .. }),
        }
    }
}

/// An authenticated stream to the control plane.
pub struct Link {
    pub route: Route,
    pub stream: Box<dyn Stream>,
    pub carrier: Carrier,
}

impl std::fmt::Debug for Link {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Link").field("route", &self.route).finish_non_exhaustive()
    }
}

/// The underlying transport of a [`Link`].
#[derive(Debug)]
pub enum Carrier {
    Quic { connection: quinn::Connection, endpoint: quinn::Endpoint },
    WebSocket(RelayHandle),
}

impl Carrier {
    /// Returns the total number of packets received.
    pub(super) fn packets(&self) -> u64 {
        match self {
            Self::Quic { connection, .. } => connection.stats().udp_rx.datagrams,
            Self::WebSocket(pump) => pump.received_count(),
        }
    }

    /// Returns the gateway's address, if connected directly.
    pub(super) fn peer(&self) -> Option<SocketAddr> {
        match self {
            Self::Quic { connection, .. } => Some(connection.remote_address()),
            Self::WebSocket(_) => None,
        }
    }

    /// Closes the connection, discarding any unsent data.
    pub async fn close(self) {
        if let Self::Quic { connection, endpoint } = self {
            connection.close(quinn::VarInt::from_u32(0), b"");
            let _late = tokio::time::timeout(crate::limits::FLUSH, endpoint.wait_idle()).await;
        }
    }
}

/// Opens authenticated connections to the control plane.
#[derive(Debug, Clone)]
pub struct Connector {
    pub key: SigningKey,
    pub pins: Vec<VerifyingKey>,
    pub settings: config::Link,
}

impl Connector {
    /// Creates a connector that authenticates with `key` and trusts the enrolment's pinned keys.
    pub fn new(config: &Config, key: AgentKey, enrolled: &Enrolled) -> Self {
        Self { key: key.signing, pins: enrolled.pins.clone(), settings: config.link.clone() }
    }

    /// Races `attempts` and returns the first link to connect. QUIC attempts skip `excluded_peer`.
    pub async fn connect(
        &self,
        attempts: Vec<Attempt>,
        skip: Option<SocketAddr>,
    ) -> Result<Link, ConnectError> {
        let open = |Attempt { route, delay_ms: after_ms }| {
            (Duration::from_millis(after_ms.unsigned_abs()), self.open(route, skip))
        };
        race(attempts.into_iter().map(open).collect()).await
    }

    /// Connects using a single route.
    pub async fn open(&self, route: Route, skip: Option<SocketAddr>) -> Result<Link, ConnectError> {
        let (stream, carrier) = match &route {
            Route::Quic(address) => quic::connect(self, address, skip).await?,
            Route::WebSocket(url) => websocket::connect(self, url).await?,
        };
        Ok(Link { route, stream, carrier })
    }
}

/// Starts each attempt after its delay, or as soon as all earlier attempts have failed. The first
/// success cancels the rest.
pub(super) async fn race<T>(
    attempts: Vec<(Duration, impl Future<Output = Result<T, ConnectError>>)>,
) -> Result<T, ConnectError> {
    let began = clock::monotonic();
    let mut waiting = attempts.into_iter().peekable();
    let (mut running, mut errors) = (FuturesUnordered::new(), Vec::new());
    while waiting.peek().is_some() || !running.is_empty() {
        let delay = waiting.peek().map(|(delay, _)| *delay);
        let left = delay.filter(|_| !running.is_empty()).unwrap_or_default();
        tokio::select! {
            biased;
            Some(ended) = running.next() => match ended {
                Ok(connected) => return Ok(connected),
                Err(error) => errors.push(error),
            },
            () = tokio::time::sleep_until((began + left).into()), if delay.is_some() => {
                running.extend(waiting.next().map(|(_, attempt)| attempt));
            }
        }
    }

    match errors.len() {
        0 | 1 => Err(errors.pop().unwrap_or(ConnectError::Nothing)),
        _ => Err(ConnectError::Several(errors)),
    }
}
