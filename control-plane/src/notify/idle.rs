//! Keeps recent connections open, so that many messages to one receiver need only one handshake.

use crate::clock;
use crate::limits::{IDLE_RECEIVER_KEPT, IDLE_RECEIVERS};
use bytes::Bytes;
use http_body_util::Full;
use hyper::client::conn::http1::SendRequest;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Instant;
use tokio_util::task::AbortOnDropHandle;

/// An HTTP connection.
#[derive(Debug)]
pub(super) struct Link {
    pub(super) sender: SendRequest<Full<Bytes>>,
    /// Dropping this closes the connection.
    pub(super) _driver: AbortOnDropHandle<()>,
    pub(super) peer: SocketAddr,
}

#[derive(Debug)]
struct IdleConnection {
    origin: String,
    since: Instant,
    link: Link,
}

/// The open connections that are not in use.
#[derive(Debug, Clone, Default)]
pub(super) struct Idle(Arc<Mutex<Vec<IdleConnection>>>);

impl Idle {
    /// Takes a connection to `origin`, if there is one.
    pub(super) fn take(&self, origin: &str) -> Option<Link> {
        let mut kept = self.current();
        let ready = |one: &IdleConnection| one.origin == origin && one.link.sender.is_ready();
        let place = kept.iter().position(ready)?;
        Some(kept.swap_remove(place).link)
    }

    /// Keeps a connection for a short time.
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

    /// Removes connections that are too old or closed, and returns the others.
    fn current(&self) -> MutexGuard<'_, Vec<IdleConnection>> {
        let mut kept = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let now = clock::monotonic();
        kept.retain(|one| now - one.since < IDLE_RECEIVER_KEPT && !one.link.sender.is_closed());
        kept
    }
}
