//! Limits the number of connections, and closes idle ones.
//!
//! A connection is either processing a request or idle, meaning that it is waiting for the client
//! to send a request or read a response. Idle connections are closed according to [`IdleTimeouts`],
//! which can allow more time between requests. When all slots are taken, a new connection evicts
//! the one that has been idle longest, so idle connections can never block `/ready`.

use http::Version;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore, watch};
use tokio_util::sync::CancellationToken;

/// Limits the number of concurrent connections to a listener.
pub(super) struct ConnectionLimiter {
    permits: Arc<Semaphore>,
    idle_queue: Mutex<IdleQueue>,
    became_idle: Notify,
}

/// Idle connections, ordered with the longest idle first.
#[derive(Default)]
struct IdleQueue {
    last_key: u64,
    connections: BTreeMap<u64, CancellationToken>,
}

impl ConnectionLimiter {
    pub(super) fn new(max_connections: usize) -> Arc<Self> {
        let permits = Arc::new(Semaphore::new(max_connections));
        Arc::new(Self { permits, idle_queue: Mutex::default(), became_idle: Notify::new() })
    }

    /// Reserves capacity for a new connection. If the connection limit has been reached, an idle
    /// connection is closed to make room.
    pub(super) async fn acquire(self: &Arc<Self>) -> ConnectionSlot {
        loop {
            let idle_notification = self.became_idle.notified();
            tokio::pin!(idle_notification);
            idle_notification.as_mut().enable();
            if let Ok(permit) = self.permits.clone().try_acquire_owned() {
                return ConnectionSlot::new(self.clone(), permit);
            }

            self.evict_longest_idle();
            tokio::select! {
                Ok(permit) = self.permits.clone().acquire_owned() => {
                    return ConnectionSlot::new(self.clone(), permit);
                }
                () = idle_notification => {}
            }
        }
    }

    /// Closes the connection that has been idle longest.
    pub(super) fn evict_longest_idle(&self) {
        if let Some((_, connection)) = self.lock_idle().connections.pop_first() {
            connection.cancel();
        }
    }

    fn mark_idle(&self, connection: CancellationToken) -> u64 {
        let mut idle_queue = self.lock_idle();
        idle_queue.last_key += 1;
        let key = idle_queue.last_key;
        idle_queue.connections.insert(key, connection);
        drop(idle_queue);
        self.became_idle.notify_waiters();
        key
    }

    fn lock_idle(&self) -> MutexGuard<'_, IdleQueue> {
        self.idle_queue.lock().unwrap_or_else(|poisoned| poisoned.into_inner())
    }
}

/// Holds a connection's permit and tracks the connection's activity.
pub(super) struct ConnectionSlot {
    limiter: Arc<ConnectionLimiter>,
    eviction_token: CancellationToken,
    activity: watch::Sender<Activity>,
    _permit: OwnedSemaphorePermit,
}

/// How long the server waits for an idle client.
#[derive(Debug, Clone, Copy)]
pub(super) struct IdleTimeouts {
    /// Time allowed to finish sending a request or to read a response.
    pub(super) within_request: Duration,
    /// Time allowed to start the next request.
    pub(super) between_requests: Duration,
}

impl From<Duration> for IdleTimeouts {
    fn from(timeout: Duration) -> Self {
        Self { within_request: timeout, between_requests: timeout }
    }
}

#[derive(Default)]
struct Activity {
    /// Whether the client has received all responses and hasn't started another request.
    between_requests: bool,
    /// Number of responses being sent.
    active_responses: usize,
    /// Whether a completed response may still be buffered.
    has_unflushed_response: bool,
    /// Whether the connection uses HTTP/2, where incoming bytes don't necessarily start a request.
    is_multiplexed: bool,
    /// Number of requests being processed.
    active_requests: usize,
    /// The connection's key in the idle queue, if it is idle.
    idle_key: Option<u64>,
}

impl ConnectionSlot {
    fn new(limiter: Arc<ConnectionLimiter>, permit: OwnedSemaphorePermit) -> Self {
        let eviction_token = CancellationToken::new();
        let idle_key = Some(limiter.mark_idle(eviction_token.clone()));
        let activity = watch::Sender::new(Activity { idle_key, ..Activity::default() });
        Self { limiter, eviction_token, activity, _permit: permit }
    }

    /// Resets the idle timer after the client sends a request or reads part of a response.
    pub(super) fn reset_idle_timer(&self) {
        self.activity.send_modify(|_| {});
    }

    /// Records incoming data. Between requests, this starts the timeout for the next request.
    pub(super) fn on_data_received(&self) {
        self.activity.send_if_modified(|activity| {
            let starts_request = activity.between_requests && !activity.is_multiplexed;
            activity.between_requests &= !starts_request;
            starts_request
        });
    }

    pub(super) fn start_response(&self) {
        self.activity.send_modify(|activity| activity.active_responses += 1);
    }

    pub(super) fn finish_response(&self) {
        self.activity.send_modify(|activity| {
            activity.active_responses -= 1;
            activity.has_unflushed_response = true;
        });
    }

    /// Records that all written data has been flushed to the client.
    pub(super) fn on_flush(&self) {
        self.activity.send_if_modified(|activity| {
            let is_complete = activity.has_unflushed_response
                && activity.active_responses == 0
                && activity.active_requests == 0;
            activity.between_requests |= is_complete;
            activity.has_unflushed_response &= !is_complete;
            is_complete
        });
    }

    /// Marks the connection as busy until the returned guard is dropped.
    pub(super) fn start_request(self: &Arc<Self>, version: Version) -> RequestGuard {
        self.activity.send_modify(|activity| {
            activity.between_requests = false;
            activity.is_multiplexed = version == Version::HTTP_2;
            activity.active_requests += 1;
            if let Some(key) = activity.idle_key.take() {
                self.limiter.lock_idle().connections.remove(&key);
            }
        });
        RequestGuard(self.clone())
    }

    /// Completes when an idle timeout expires, or when the connection is evicted to make room for a
    /// new one.
    pub(super) async fn timed_out_or_evicted(&self, timeouts: impl Into<IdleTimeouts>) {
        let timeouts = timeouts.into();
        let mut activity = self.activity.subscribe();
        loop {
            let (is_busy, between_requests) = {
                let activity = activity.borrow_and_update();
                (activity.active_requests > 0, activity.between_requests)
            };
            let idle_timeout = match (is_busy, between_requests) {
                (true, _) => Duration::MAX,
                (false, true) => timeouts.between_requests,
                (false, false) => timeouts.within_request,
            };
            tokio::select! {
                () = self.eviction_token.cancelled(), if !is_busy => return,
                changed = tokio::time::timeout(idle_timeout, activity.changed()) => {
                    if changed.is_err() {
                        return;
                    }
                }
            }
        }
    }
}

impl Drop for ConnectionSlot {
    fn drop(&mut self) {
        if let Some(key) = self.activity.borrow().idle_key {
            self.limiter.lock_idle().connections.remove(&key);
        }
    }
}

/// Keeps a connection marked as busy while a request is being processed.
pub(super) struct RequestGuard(Arc<ConnectionSlot>);

impl Drop for RequestGuard {
    fn drop(&mut self) {
        let slot = &self.0;
        slot.activity.send_modify(|activity| {
            activity.active_requests -= 1;
            if activity.active_requests == 0 {
                activity.idle_key = Some(slot.limiter.mark_idle(slot.eviction_token.clone()));
            }
        });
    }
}
