//! Accepts TCP connections.
//!
//! axum's built-in accept loop lacks the connection limit and idle timeouts that a public listener
//! needs (see `connection_limit.rs`).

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

/// Delay after a failed `accept`, which avoids a busy loop when, for example, file descriptors run
/// out.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// Serves `router` until `stop` is cancelled, then waits for in-flight requests. Each new
/// connection uses the current certificate in `tls`.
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

/// Returns the connection limit, reserving half of the file descriptors for the database, agents
/// and notifications.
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
