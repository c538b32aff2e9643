//! Accepts TCP connections.
//!
//! The framework's own loop has no limits for all connections and for idle ones, which a public
//! listener needs (`connection_limit.rs`).

use super::connection;
use super::connection_limit::{Place, Room};
use crate::limits::{HTTP_CONNECTIONS, HTTP_IDLE};
use axum::Router;
use hyperverge_logging::{debug, warn};
use rustix::process::{Resource, getrlimit};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio_rustls::TlsAcceptor;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

/// The pause after a failed accept, for example without free file descriptors. It prevents a busy
/// loop.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// Serves `router` until `stop`, then finishes the requests under way. A new connection uses the
/// present certificate in `tls`.
pub async fn serve(
    listener: TcpListener,
    tls: watch::Receiver<Option<TlsAcceptor>>,
    router: Router,
    stop: CancellationToken,
) {
    let room = Room::new(places());
    let tasks = TaskTracker::new();
    loop {
        let accepted = tokio::select! {
            () = stop.cancelled() => break,
            accepted = listener.accept() => accepted,
        };
        let (stream, peer) = match accepted {
            Ok(accepted) => accepted,
            Err(error) => {
                warn!(%error, "a connection could not be accepted");
                room.close_longest_waiting();
                tokio::time::sleep(ACCEPT_PAUSE).await;
                continue;
            }
        };
        let place = tokio::select! {
            () = stop.cancelled() => break,
            place = room.enter() => Arc::new(place),
        };
        let (router, tls, stop) = (router.clone(), tls.borrow().clone(), stop.clone());
        tasks.spawn(begin(stream, peer, tls, router, place, stop));
    }
    drop(listener);
    tasks.close();
    tasks.wait().await;
}

/// How many connections are allowed at a time. Half of the files that this process may open are
/// kept for the database, agents and notifications.
fn places() -> usize {
    let files = getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX);
    usize::try_from(files / 2).unwrap_or(usize::MAX).clamp(1, HTTP_CONNECTIONS)
}

async fn begin(
    stream: TcpStream,
    peer: SocketAddr,
    tls: Option<TlsAcceptor>,
    router: Router,
    place: Arc<Place>,
    stop: CancellationToken,
) {
    if let Err(error) = stream.set_nodelay(true) {
        debug!(%error, "TCP_NODELAY was not set");
    }
    let Some(tls) = tls else {
        return connection::serve(stream, peer, router, place, stop).await;
    };
    let handshake = tokio::select! {
        () = stop.cancelled() => return,
        () = place.given_up(HTTP_IDLE) => return debug!("TLS handshake took too long"),
        handshake = tls.accept(stream) => handshake,
    };
    match handshake {
        Ok(stream) => connection::serve(stream, peer, router, place, stop).await,
        Err(error) => debug!(%error, "TLS handshake failed"),
    }
}
