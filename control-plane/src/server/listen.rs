//! Accepts TCP connections. Every port serves both TLS and plain HTTP.
//!
//! axum's built-in accept loop lacks the connection limit and idle timeouts that a public listener
//! needs (see `connection_limit.rs`).

use super::connection;
use super::connection_limit::{ConnectionLimiter, ConnectionSlot};
use crate::limits::{HTTP_IDLE_TIMEOUT, MAX_HTTP_CONNECTIONS};
use axum::Router;
use hyperverge_control_api::client::Connection;
use hyperverge_platform::open_files;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio_rustls::TlsAcceptor;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tracing::{debug, warn};

/// Delay after a failed `accept`, which avoids a busy loop when, for example, file descriptors run
/// out.
const ACCEPT_ERROR_BACKOFF: Duration = Duration::from_millis(100);
/// The first byte of a TLS connection. No HTTP request starts with it.
const TLS_HANDSHAKE_RECORD: u8 = 0x16;

/// A bound socket, and what it serves.
pub(crate) struct Listener {
    pub(crate) socket: TcpListener,
    /// The TLS configuration for new connections.
    pub(crate) tls: watch::Receiver<TlsAcceptor>,
    pub(crate) router: Router,
    /// Serves clients that send plain HTTP.
    pub(crate) plain_router: Router,
}

/// Serves until `stop` is cancelled, then waits for in-flight requests. The listeners share one
/// connection limit.
pub(crate) async fn serve(listeners: Vec<Listener>, stop: CancellationToken) {
    let limiter = ConnectionLimiter::new(max_connections());
    let accept = |listener| accept_connections(listener, limiter.clone(), stop.clone());
    futures_util::future::join_all(listeners.into_iter().map(accept)).await;
}

async fn accept_connections(
    listener: Listener,
    limiter: Arc<ConnectionLimiter>,
    stop: CancellationToken,
) {
    let Listener { socket, tls, router, plain_router } = listener;
    let tasks = TaskTracker::new();
    loop {
        let accept_result = tokio::select! {
            () = stop.cancelled() => break,
            accepted = socket.accept() => accepted,
        };
        let (stream, peer) = match accept_result {
            Ok(accepted) => accepted,
            Err(error) => {
                warn!(%error, "failed to accept a connection");
                limiter.evict_longest_idle();
                tokio::time::sleep(ACCEPT_ERROR_BACKOFF).await;
                continue;
            }
        };

        let slot = tokio::select! {
            () = stop.cancelled() => break,
            slot = limiter.acquire() => Arc::new(slot),
        };
        let router = router.clone();
        let tls = tls.borrow().clone();
        let stop = stop.clone();
        tasks.spawn(handle_connection(stream, peer, tls, router, plain_router.clone(), slot, stop));
    }

    drop(socket);
    tasks.close();
    tasks.wait().await;
}

/// Returns the connection limit, reserving half of the file descriptors for the database, agents
/// and notifications.
fn max_connections() -> usize {
    (open_files::limit() / 2).clamp(1, MAX_HTTP_CONNECTIONS)
}

async fn handle_connection(
    stream: TcpStream,
    peer: SocketAddr,
    tls: TlsAcceptor,
    router: Router,
    plain_router: Router,
    slot: Arc<ConnectionSlot>,
    stop: CancellationToken,
) {
    if let Err(error) = stream.set_nodelay(true) {
        debug!(%error, "failed to set TCP_NODELAY");
    }

    let Ok(local) = stream.local_addr() else { return };
    let mut first_byte = [0];
    let Some(Ok(_)) = wait_for_client(stream.peek(&mut first_byte), &slot, &stop).await else {
        return;
    };
    let info = Connection { local, is_tls: first_byte == [TLS_HANDSHAKE_RECORD] };
    if !info.is_tls {
        return connection::serve(stream, peer, info, plain_router, slot, stop).await;
    }

    match wait_for_client(tls.accept(stream), &slot, &stop).await {
        Some(Ok(stream)) => connection::serve(stream, peer, info, router, slot, stop).await,
        Some(Err(error)) => debug!(%error, "TLS handshake failed"),
        None => debug!("TLS handshake timed out"),
    }
}

/// Returns `None` if the connection times out or the server stops before `step` completes.
async fn wait_for_client<T>(
    step: impl Future<Output = T>,
    slot: &ConnectionSlot,
    stop: &CancellationToken,
) -> Option<T> {
    tokio::select! {
        () = stop.cancelled() => None,
        () = slot.timed_out_or_evicted(HTTP_IDLE_TIMEOUT) => None,
        output = step => Some(output),
    }
}
