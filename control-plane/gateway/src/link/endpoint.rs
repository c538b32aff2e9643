//! The UDP listener and its resource limits for unauthenticated clients.
//!
//! Flow control windows and stream limits are small, and pending handshakes and first frames are
//! limited in both number and time. Under load, clients must first validate their address with a
//! stateless Retry, so spoofed addresses consume no resources.

use super::clock::ControlClock;
use super::connection::Connection;
use super::contact::DatabaseHealth;
use super::entrance::{PendingUpgrade, WebSocketAcceptor};
use super::registry::{EvictionReason, Registry};
use super::throttle::TokenThrottle;
use super::tls::{self, TlsSetupError};
use super::{SubmitFn, arrival, reset, rounds};
use crate::limits::{
    ADDRESS_VALIDATION_THRESHOLD, FIRST_FRAME_TIMEOUT, GATEWAY_POLL_INTERVAL, LINK_IDLE_TIMEOUT,
    MAX_PENDING_SESSIONS, SHUTDOWN_TIMEOUT,
};
use futures_util::future::BoxFuture;
use hyper_util::rt::TokioIo;
use hyperverge_control_base::keys::Keys;
use hyperverge_control_services::metrics::labels::{self, Handshake};
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::StoreError;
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
use tracing::{debug, error, warn};

/// Maximum number of streams per connection. A session needs only one.
const MAX_STREAMS: u32 = 1;
const STREAM_WINDOW: u32 = 256 * 1024;
const CONNECTION_WINDOW: u32 = 2 * 1024 * 1024;
const SEND_WINDOW: u64 = 2 * 1024 * 1024;
/// Maximum number of bytes buffered for a connection that hasn't been accepted yet.
const INCOMING_BUFFER_SIZE: u64 = 64 * 1024;
/// Maximum number of bytes buffered for all connections that haven't been accepted yet.
const INCOMING_BUFFER_SIZE_TOTAL: u64 = 16 * 1024 * 1024;
/// UDP receive buffer size, large enough for many agents connecting at once. Linux caps this at
/// `net.core.rmem_max`.
const RECV_BUFFER_SIZE: usize = 4 * 1024 * 1024;

/// An error that prevents the gateway from starting.
#[derive(Debug, thiserror::Error)]
pub enum BindError {
    #[error("link.listen: {address}: {source}")]
    Socket {
        address: String,
        #[source]
        source: std::io::Error,
    },
    #[error("link.listen: {0}: must be an IP address and port")]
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
    pub(super) token_throttle: TokenThrottle,
    pub(super) submit_batch: SubmitFn,
    pub(super) db_health: Arc<DatabaseHealth>,
    endpoint: Endpoint,
    /// Accepts TLS connections tunnelled through WebSockets.
    tls: TlsAcceptor,
    websocket_acceptor: WebSocketAcceptor,
    upgrades: Option<mpsc::Receiver<PendingUpgrade>>,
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
    let socket_error = |source| BindError::Socket { address: listen.to_owned(), source };
    let socket = UdpSocket::bind(address).map_err(socket_error)?;
    let state = UdpSocketState::new((&socket).into()).map_err(socket_error)?;
    if let Err(error) = state.set_recv_buffer_size((&socket).into(), RECV_BUFFER_SIZE) {
        debug!(%error, "failed to increase the UDP receive buffer; using the default size");
    }

    let config = reset::endpoint_config(&keys.link_key());
    let server = server_config(keys)?;
    let endpoint = Endpoint::new(config, Some(server), socket, Arc::new(TokioRuntime))
        .map_err(socket_error)?;
    let local_addr = endpoint.local_addr().map_err(socket_error)?;
    Ok((endpoint, local_addr))
}

fn server_config(keys: &Keys) -> Result<ServerConfig, TlsSetupError> {
    let tls = QuicServerConfig::try_from(tls::server_config(keys)?);
    let mut config = ServerConfig::with_crypto(Arc::new(tls.map_err(|_| TlsSetupError::Quic)?));
    config
        .max_incoming(MAX_PENDING_SESSIONS)
        .incoming_buffer_size(INCOMING_BUFFER_SIZE)
        .incoming_buffer_size_total(INCOMING_BUFFER_SIZE_TOTAL);

    let mut transport = TransportConfig::default();
    transport
        .max_idle_timeout(IdleTimeout::try_from(LINK_IDLE_TIMEOUT).ok())
        .max_concurrent_bidi_streams(VarInt::from_u32(MAX_STREAMS))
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
        submit_batch: SubmitFn,
    ) -> Result<Self, BindError> {
        let clock = ControlClock::new(&shared.store).await?;
        let registry = Registry::default();
        let token_throttle = TokenThrottle::default();
        let tls = TlsAcceptor::from(Arc::new(tls::server_config(&shared.keys)?));
        let db_health = Arc::new(DatabaseHealth::new(shared.store.dialect()));
        let (websocket_acceptor, upgrades) = WebSocketAcceptor::new(db_health.clone());
        let upgrades = Some(upgrades);

        Ok(Self {
            shared,
            registry,
            clock,
            token_throttle,
            submit_batch,
            db_health,
            endpoint,
            tls,
            websocket_acceptor,
            upgrades,
        })
    }

    /// Returns the handle through which the HTTP server passes WebSockets to this gateway.
    pub fn websocket_acceptor(&self) -> WebSocketAcceptor {
        self.websocket_acceptor.clone()
    }

    /// Accepts agents until `stop` is cancelled, then waits for all sessions to finish their work.
    pub fn run(mut self, stop: CancellationToken) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            let upgrades = self.upgrades.take();
            let gateway = Arc::new(self);
            let sessions = TaskTracker::new();
            let stop_polling = CancellationToken::new();
            let poll_task = tokio::spawn({
                let gateway = gateway.clone();
                let stop = stop_polling.clone();
                async move {
                    tokio::join!(
                        rounds::run(&gateway, stop.clone()),
                        super::reports::run(&gateway, stop)
                    )
                }
            });

            tokio::select! {
                () = stop.cancelled() => {}
                () = gateway.accept_quic(&sessions, &stop) => {}
                () = gateway.accept_websockets(upgrades, &sessions, &stop) => {}
                () = gateway.db_health.probe_loop(&gateway.shared.store) => {}
                () = gateway.disconnect_on_database_loss() => {}
            }

            // Refuse new connections and keep the existing ones.
            gateway.endpoint.set_server_config(None);
            sessions.close();
            sessions.wait().await;

            stop_polling.cancel();
            if let Err(error) = poll_task.await {
                error!(%error, "the gateway's polling task failed");
            }

            gateway.endpoint.close(VarInt::from_u32(0), b"the control plane is shutting down");
            if tokio::time::timeout(SHUTDOWN_TIMEOUT / 2, gateway.endpoint.wait_idle())
                .await
                .is_err()
            {
                debug!("some agent connections did not close cleanly");
            }
        })
    }

    async fn accept_quic(self: &Arc<Self>, sessions: &TaskTracker, stop: &CancellationToken) {
        let permits = Arc::new(Semaphore::new(MAX_PENDING_SESSIONS));
        while let Some(incoming) = self.endpoint.accept().await {
            if self.db_health.should_fail_over() {
                incoming.refuse();
                continue;
            }

            let pending_count = MAX_PENDING_SESSIONS - permits.available_permits();
            if pending_count > ADDRESS_VALIDATION_THRESHOLD && !incoming.remote_address_validated()
            {
                self.count_handshake(Handshake::Retry);
                if let Err(error) = incoming.retry() {
                    debug!(%error, "failed to send a QUIC retry packet");
                }
                continue;
            }

            let Ok(permit) = permits.clone().try_acquire_owned() else {
                self.count_handshake(Handshake::Full);
                incoming.refuse();
                continue;
            };
            let gateway = self.clone();
            let stop = stop.clone();
            sessions.spawn(async move { gateway.handle_incoming(incoming, permit, &stop).await });
        }
    }

    async fn accept_websockets(
        self: &Arc<Self>,
        upgrades: Option<mpsc::Receiver<PendingUpgrade>>,
        sessions: &TaskTracker,
        stop: &CancellationToken,
    ) {
        let Some(mut upgrades) = upgrades else { return };
        while let Some(PendingUpgrade { on_upgrade, address, permit }) = upgrades.recv().await {
            let gateway = self.clone();
            let stop = stop.clone();
            sessions.spawn(async move {
                let handshake = async {
                    let upgraded = TokioIo::new(on_upgrade.await.map_err(std::io::Error::other)?);
                    Connection::from_websocket(upgraded, address, &gateway.tls).await
                };
                if let Some(connection) = gateway.run_handshake(handshake, &stop).await {
                    arrival::serve_connection(&gateway, connection, permit, &stop).await;
                }
            });
        }
    }

    /// Closes all sessions whenever the database is unreachable.
    async fn disconnect_on_database_loss(&self) {
        loop {
            self.db_health.wait_for_failover_check(GATEWAY_POLL_INTERVAL / 2).await;
            let agents = self.db_health.should_fail_over().then(|| self.registry.agent_ids());
            let Some(agents) = agents.filter(|agents| !agents.is_empty()) else { continue };
            warn!(agents = agents.len(), "the database is unavailable; disconnecting agents");
            agents.iter().for_each(|agent| {
                self.registry.evict(agent, None, EvictionReason::DatabaseUnreachable)
            });
        }
    }

    async fn handle_incoming(
        &self,
        incoming: Incoming,
        permit: OwnedSemaphorePermit,
        stop: &CancellationToken,
    ) {
        let Some(connection) = self.run_handshake(incoming.into_future(), stop).await else {
            return;
        };
        if let Some(Some(connection)) =
            stop.run_until_cancelled(Connection::from_quic(connection)).await
        {
            arrival::serve_connection(self, connection, permit, stop).await;
        }
    }

    /// Runs a handshake with a timeout and records its outcome in the metrics.
    async fn run_handshake<T, E: std::fmt::Display>(
        &self,
        handshake: impl Future<Output = Result<T, E>>,
        stop: &CancellationToken,
    ) -> Option<T> {
        let result =
            stop.run_until_cancelled(tokio::time::timeout(FIRST_FRAME_TIMEOUT, handshake)).await?;
        self.count_handshake(match &result {
            Ok(Ok(_)) => Handshake::Ok,
            Ok(Err(error)) => {
                debug!(%error, "agent handshake failed");
                Handshake::Failed
            }
            Err(_) => Handshake::Slow,
        });
        result.ok()?.ok()
    }

    fn count_handshake(&self, result: Handshake) {
        self.shared.metrics.link_handshakes_total.with_label_values(&[result]).inc();
    }

    pub(super) fn count_rejection(&self, rejection: &Refusal) {
        let code = labels::rejection_code(rejection.code());
        self.shared.metrics.link_refusals_total.with_label_values(&[&code]).inc();
    }
}
