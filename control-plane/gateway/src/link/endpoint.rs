//! The UDP listener and its resource limits for unauthenticated clients.
//!
//! Flow control windows and stream limits are small, and pending handshakes and first frames are
//! limited in both number and time. Under load, clients must first validate their address with a
//! stateless Retry, so spoofed addresses consume no resources.

use super::clock::ControlClock;
use super::connection::Connection;
use super::contact::Contact;
use super::entrance::{Entrance, Upgrade};
use super::registry::{Ending, Registry};
use super::throttle::UnknownTokens;
use super::tls::{self, TlsSetupError};
use super::{Submit, arrival, reset, rounds};
use crate::limits::{
    FIRST_FRAME, GATEWAY_POLL, LINK_IDLE, PENDING_SESSIONS, RETRY_ABOVE, SHUTDOWN,
};
use futures_util::future::BoxFuture;
use hyper_util::rt::TokioIo;
use hyperverge_control_base::keys::Keys;
use hyperverge_control_services::metrics::labels::{self, Handshake};
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::StoreError;
use hyperverge_logging::{debug, error, warn};
use hyperverge_protocol::wire::Refusal;
use quinn::crypto::rustls::QuicServerConfig;
use quinn::udp::UdpSocketState;
use quinn::{Endpoint, IdleTimeout, Incoming, ServerConfig, TokioRuntime, TransportConfig, VarInt};
use std::net::{SocketAddr, UdpSocket};
use std::sync::Arc;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tokio_rustls::TlsAcceptor;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

/// Maximum number of streams per connection. A session needs only one.
const STREAMS: u32 = 1;
const STREAM_WINDOW: u32 = 256 * 1024;
const CONNECTION_WINDOW: u32 = 2 * 1024 * 1024;
const SEND_WINDOW: u64 = 2 * 1024 * 1024;
/// Maximum number of bytes buffered for a connection that hasn't been accepted yet.
const INCOMING_BYTES: u64 = 64 * 1024;
/// Maximum number of bytes buffered for all connections that haven't been accepted yet.
const INCOMING_BYTES_TOTAL: u64 = 16 * 1024 * 1024;
/// UDP receive buffer size, large enough for many agents connecting at once. Linux caps this at
/// `net.core.rmem_max`.
const SOCKET_BYTES: usize = 4 * 1024 * 1024;

/// An error that prevents the gateway from starting.
#[derive(Debug, thiserror::Error)]
pub enum BindError {
    #[error("link.listen: {address}: {source}")]
    Socket {
        address: String,
        #[source]
        source: std::io::Error,
    },
    #[error("link.listen: {0}: must be an address and a port")]
    Address(String),
    #[error(transparent)]
    Tls(#[from] TlsSetupError),
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// Accepts agent connections and runs their sessions.
pub struct Gateway {
    pub(super) shared: Arc<Shared>,
    pub(super) registry: Registry,
    pub(super) clock: ControlClock,
    pub(super) unknown_tokens: UnknownTokens,
    pub(super) submit: Submit,
    pub(super) contact: Arc<Contact>,
    endpoint: Endpoint,
    /// Accepts TLS connections tunnelled through WebSockets.
    tls: TlsAcceptor,
    entrance: Entrance,
    upgrades: Option<mpsc::Receiver<Upgrade>>,
}

impl std::fmt::Debug for Gateway {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Gateway").field("registry", &self.registry).finish_non_exhaustive()
    }
}

/// Binds the socket specified by `[link] listen`. Also returns the local address, since port 0
/// picks a free port.
pub fn bind(listen: &str, keys: &Keys) -> Result<(Endpoint, SocketAddr), BindError> {
    let address: SocketAddr = listen.parse().map_err(|_| BindError::Address(listen.to_owned()))?;
    let failed = |source| BindError::Socket { address: listen.to_owned(), source };
    let socket = UdpSocket::bind(address).map_err(failed)?;
    let state = UdpSocketState::new((&socket).into()).map_err(failed)?;
    if let Err(error) = state.set_recv_buffer_size((&socket).into(), SOCKET_BYTES) {
        debug!(%error, "the link keeps the default receive buffer");
    }

    let (config, server) = (reset::endpoint_config(&keys.link_key()), server_config(keys)?);
    let endpoint =
        Endpoint::new(config, Some(server), socket, Arc::new(TokioRuntime)).map_err(failed)?;
    let bound = endpoint.local_addr().map_err(failed)?;
    Ok((endpoint, bound))
}

fn server_config(keys: &Keys) -> Result<ServerConfig, TlsSetupError> {
    let tls = QuicServerConfig::try_from(tls::server_config(keys)?);
    let mut config = ServerConfig::with_crypto(Arc::new(tls.map_err(|_| TlsSetupError::Quic)?));
    config
        .max_incoming(PENDING_SESSIONS)
        .incoming_buffer_size(INCOMING_BYTES)
        .incoming_buffer_size_total(INCOMING_BYTES_TOTAL);

    let mut transport = TransportConfig::default();
    transport
        .max_idle_timeout(IdleTimeout::try_from(LINK_IDLE).ok())
        .max_concurrent_bidi_streams(VarInt::from_u32(STREAMS))
        .max_concurrent_uni_streams(VarInt::from_u32(0))
        .stream_receive_window(VarInt::from_u32(STREAM_WINDOW))
        .receive_window(VarInt::from_u32(CONNECTION_WINDOW))
        .send_window(SEND_WINDOW)
        .datagram_receive_buffer_size(None);
    config.transport_config(Arc::new(transport));
    Ok(config)
}

impl Gateway {
    /// Creates a gateway on an open socket.
    pub async fn new(
        shared: Arc<Shared>,
        endpoint: Endpoint,
        submit: Submit,
    ) -> Result<Self, BindError> {
        let clock = ControlClock::new(&shared.store).await?;
        let (registry, unknown_tokens) = (Registry::default(), UnknownTokens::default());
        let tls = TlsAcceptor::from(Arc::new(tls::server_config(&shared.keys)?));
        let contact = Arc::new(Contact::new(shared.store.dialect()));
        let (entrance, upgrades) = Entrance::new(contact.clone());
        let upgrades = Some(upgrades);

        Ok(Self {
            shared,
            registry,
            clock,
            unknown_tokens,
            submit,
            contact,
            endpoint,
            tls,
            entrance,
            upgrades,
        })
    }

    /// Returns the handle through which the HTTP server passes WebSockets to this gateway.
    pub fn entrance(&self) -> Entrance {
        self.entrance.clone()
    }

    /// Accepts agents until `stop` is cancelled, then waits for all sessions to finish their work.
    pub fn run(mut self, stop: CancellationToken) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            let upgrades = self.upgrades.take();
            let gateway = Arc::new(self);
            let sessions = TaskTracker::new();
            let after_sessions = CancellationToken::new();
            let rounds = tokio::spawn({
                let (gateway, stop) = (gateway.clone(), after_sessions.clone());
                async move {
                    tokio::join!(
                        rounds::run(&gateway, stop.clone()),
                        super::reports::run(&gateway, stop)
                    )
                }
            });

            tokio::select! {
                () = stop.cancelled() => {}
                () = gateway.accept(&sessions, &stop) => {}
                () = gateway.accept_websockets(upgrades, &sessions, &stop) => {}
                () = gateway.contact.probe(&gateway.shared.store) => {}
                () = gateway.send_away() => {}
            }

            // Refuse new connections and keep the existing ones.
            gateway.endpoint.set_server_config(None);
            sessions.close();
            sessions.wait().await;

            after_sessions.cancel();
            if let Err(error) = rounds.await {
                error!(%error, "the gateway's polling task failed");
            }

            gateway.endpoint.close(VarInt::from_u32(0), b"the control plane is stopping");
            if tokio::time::timeout(SHUTDOWN / 2, gateway.endpoint.wait_idle()).await.is_err() {
                debug!("some agents did not confirm that the link closed");
            }
        })
    }

    async fn accept(self: &Arc<Self>, sessions: &TaskTracker, stop: &CancellationToken) {
        let room = Arc::new(Semaphore::new(PENDING_SESSIONS));
        while let Some(incoming) = self.endpoint.accept().await {
            if self.contact.sends_away() {
                incoming.refuse();
                continue;
            }

            let under_way = PENDING_SESSIONS - room.available_permits();
            if under_way > RETRY_ABOVE && !incoming.remote_address_validated() {
                self.count_handshake(Handshake::Retry);
                if let Err(error) = incoming.retry() {
                    debug!(%error, "a retry was not possible");
                }
                continue;
            }

            let Ok(permit) = room.clone().try_acquire_owned() else {
                self.count_handshake(Handshake::Full);
                incoming.refuse();
                continue;
            };
            let (gateway, stop) = (self.clone(), stop.clone());
            sessions.spawn(async move { gateway.connection(incoming, permit, &stop).await });
        }
    }

    async fn accept_websockets(
        self: &Arc<Self>,
        upgrades: Option<mpsc::Receiver<Upgrade>>,
        sessions: &TaskTracker,
        stop: &CancellationToken,
    ) {
        let Some(mut upgrades) = upgrades else { return };
        while let Some(Upgrade { upgraded, address, pending }) = upgrades.recv().await {
            let (gateway, stop) = (self.clone(), stop.clone());
            sessions.spawn(async move {
                let handshake = async {
                    let upgraded = TokioIo::new(upgraded.await.map_err(std::io::Error::other)?);
                    Connection::of_websocket(upgraded, address, &gateway.tls).await
                };
                if let Some(connection) = gateway.handshake(handshake, &stop).await {
                    arrival::receive(&gateway, connection, pending, &stop).await;
                }
            });
        }
    }

    /// Closes all sessions whenever the database is unreachable.
    async fn send_away(&self) {
        loop {
            tokio::time::sleep(GATEWAY_POLL / 2).await;
            let agents = self.contact.sends_away().then(|| self.registry.agent_ids());
            let Some(agents) = agents.filter(|agents| !agents.is_empty()) else { continue };
            warn!(agents = agents.len(), "the database is lost, so agents are sent away");
            agents.iter().for_each(|agent| self.registry.end(agent, None, Ending::CutOff));
        }
    }

    async fn connection(
        &self,
        incoming: Incoming,
        permit: OwnedSemaphorePermit,
        stop: &CancellationToken,
    ) {
        let Some(connection) = self.handshake(incoming.into_future(), stop).await else { return };
        if let Some(Some(connection)) =
            stop.run_until_cancelled(Connection::of_quic(connection)).await
        {
            arrival::receive(self, connection, permit, stop).await;
        }
    }

    /// Runs a handshake with a timeout and records its outcome in the metrics.
    async fn handshake<T, E: std::fmt::Display>(
        &self,
        handshake: impl Future<Output = Result<T, E>>,
        stop: &CancellationToken,
    ) -> Option<T> {
        let ended = stop.run_until_cancelled(tokio::time::timeout(FIRST_FRAME, handshake)).await?;
        self.count_handshake(match &ended {
            Ok(Ok(_)) => Handshake::Ok,
            Ok(Err(error)) => {
                debug!(%error, "a handshake on the link failed");
                Handshake::Failed
            }
            Err(_) => Handshake::Slow,
        });
        ended.ok()?.ok()
    }

    fn count_handshake(&self, result: Handshake) {
        self.shared.metrics.link_handshakes_total.with_label_values(&[result]).inc();
    }

    pub(super) fn count_refusal(&self, refusal: &Refusal) {
        let code = labels::rejection_code(refusal.code());
        self.shared.metrics.link_refusals_total.with_label_values(&[&code]).inc();
    }
}
