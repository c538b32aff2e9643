//! A connection pool, so that a burst of messages to one receiver needs only one handshake.

use crate::limits::{IDLE_CONNECTION_TIMEOUT, MAX_IDLE_CONNECTIONS};
use bytes::Bytes;
use http::header::PROXY_AUTHORIZATION;
use http::{HeaderValue, Request, Response};
use http_body_util::Full;
use hyper::body::Incoming;
use hyper::client::conn::http1::SendRequest;
use hyperverge_control_base::clock;
use hyperverge_control_base::settings::Secret;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Instant;
use tokio_util::task::AbortOnDropHandle;
use url::{Position, Url};

/// An HTTP connection.
#[derive(Debug)]
pub(super) struct HttpConnection {
    pub(super) sender: SendRequest<Full<Bytes>>,
    /// Dropping this closes the connection.
    pub(super) _driver: AbortOnDropHandle<()>,
    pub(super) may_show_response: bool,
    /// Set if requests are forwarded by a proxy rather than tunnelled. Holds the
    /// `Proxy-Authorization` value, which is empty if there are no credentials.
    pub(super) proxy_authorization: Option<Secret>,
}

impl HttpConnection {
    /// Sends a request for `url`, using the absolute URI form if it goes through a proxy.
    pub(super) async fn send(
        &mut self,
        url: &Url,
        mut request: Request<Full<Bytes>>,
    ) -> hyper::Result<Response<Incoming>> {
        if let Some(login) = &self.proxy_authorization {
            if let Ok(absolute_uri) = url[..Position::AfterQuery].parse() {
                *request.uri_mut() = absolute_uri;
            }
            let login =
                HeaderValue::from_str(login.expose()).ok().filter(|login| !login.is_empty());
            if let Some(login) = login {
                request.headers_mut().insert(PROXY_AUTHORIZATION, login);
            }
        }
        self.sender.send_request(request).await
    }
}

#[derive(Debug)]
struct IdleConnection {
    origin: String,
    idle_since: Instant,
    connection: HttpConnection,
}

/// A pool of idle HTTP connections.
#[derive(Debug, Clone, Default)]
pub(super) struct ConnectionPool(Arc<Mutex<Vec<IdleConnection>>>);

impl ConnectionPool {
    /// Removes and returns an idle connection to `origin`, if available.
    pub(super) fn take(&self, origin: &str) -> Option<HttpConnection> {
        let mut connections = self.lock_and_prune();
        let is_usable =
            |idle: &IdleConnection| idle.origin == origin && idle.connection.sender.is_ready();
        let index = connections.iter().position(is_usable)?;
        Some(connections.swap_remove(index).connection)
    }

    /// Returns a connection to the pool, where it stays until `IDLE_CONNECTION_TIMEOUT` elapses.
    pub(super) fn put(&self, origin: String, connection: HttpConnection) {
        let mut connections = self.lock_and_prune();
        if connections.len() >= MAX_IDLE_CONNECTIONS {
            return;
        }
        connections.push(IdleConnection { origin, idle_since: clock::monotonic(), connection });
        drop(connections);

        let pool = self.clone();
        tokio::spawn(async move {
            tokio::time::sleep(IDLE_CONNECTION_TIMEOUT).await;
            drop(pool.lock_and_prune());
        });
    }

    /// Locks the pool and removes expired or closed connections.
    fn lock_and_prune(&self) -> MutexGuard<'_, Vec<IdleConnection>> {
        let mut connections = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let now = clock::monotonic();
        connections.retain(|idle| {
            now - idle.idle_since < IDLE_CONNECTION_TIMEOUT && !idle.connection.sender.is_closed()
        });
        connections
    }
}
