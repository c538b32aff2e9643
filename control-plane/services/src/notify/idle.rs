//! A connection pool, so that a burst of messages to one receiver needs only one handshake.

use crate::limits::{IDLE_RECEIVER_KEPT, IDLE_RECEIVERS};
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
pub(super) struct Link {
    pub(super) sender: SendRequest<Full<Bytes>>,
    /// Dropping this closes the connection.
    pub(super) _driver: AbortOnDropHandle<()>,
    pub(super) may_quote: bool,
    /// Set if requests are forwarded by a proxy rather than tunnelled. Holds the
    /// `Proxy-Authorization` value, which is empty if there are no credentials.
    pub(super) proxy_login: Option<Secret>,
}

impl Link {
    /// Sends a request for `url`, using the absolute URI form if it goes through a proxy.
    pub(super) async fn send(
        &mut self,
        url: &Url,
        mut request: Request<Full<Bytes>>,
    ) -> hyper::Result<Response<Incoming>> {
        if let Some(login) = &self.proxy_login {
            if let Ok(whole) = url[..Position::AfterQuery].parse() {
                *request.uri_mut() = whole;
            }
            let login =
                HeaderValue::from_str(login.expose()).ok().filter(|login| !login.is_empty());
            request.headers_mut().extend(login.map(|login| (PROXY_AUTHORIZATION, login)));
        }
        self.sender.send_request(request).await
    }
}

#[derive(Debug)]
struct IdleConnection {
    origin: String,
    since: Instant,
    link: Link,
}

/// A pool of idle HTTP connections.
#[derive(Debug, Clone, Default)]
pub(super) struct Idle(Arc<Mutex<Vec<IdleConnection>>>);

impl Idle {
    /// Removes and returns an idle connection to `origin`, if available.
    pub(super) fn take(&self, origin: &str) -> Option<Link> {
        let mut kept = self.current();
        let ready = |one: &IdleConnection| one.origin == origin && one.link.sender.is_ready();
        let place = kept.iter().position(ready)?;
        Some(kept.swap_remove(place).link)
    }

    /// Returns a connection to the pool, where it stays until `IDLE_CONNECTION_TIMEOUT` elapses.
    pub(super) fn keep(&self, origin: String, link: Link) {
        let mut kept = self.current();
        if kept.len() >= IDLE_RECEIVERS {
            return;
        }
        kept.push(IdleConnection { origin, since: clock::monotonic(), link });
        drop(kept);

        let all = self.clone();
        tokio::spawn(async move {
            tokio::time::sleep(IDLE_RECEIVER_KEPT).await;
            drop(all.current());
        });
    }

    /// Locks the pool and removes expired or closed connections.
    fn current(&self) -> MutexGuard<'_, Vec<IdleConnection>> {
        let mut kept = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let now = clock::monotonic();
        kept.retain(|one| now - one.since < IDLE_RECEIVER_KEPT && !one.link.sender.is_closed());
        kept
    }
}
