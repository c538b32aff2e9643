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
pub(super) struct Room {
    places: Arc<Semaphore>,
    waiting: Mutex<Waiting>,
    began_to_wait: Notify,
}

/// Idle connections, ordered with the longest idle first.
#[derive(Default)]
struct Waiting {
    next: u64,
    connections: BTreeMap<u64, CancellationToken>,
}

impl Room {
    pub(super) fn new(places: usize) -> Arc<Self> {
        let places = Arc::new(Semaphore::new(places));
        Arc::new(Self { places, waiting: Mutex::default(), began_to_wait: Notify::new() })
    }

    /// Acquires a slot for a new connection, evicting an idle connection if necessary.
    pub(super) async fn enter(self: &Arc<Self>) -> Place {
        loop {
            let woken = self.began_to_wait.notified();
            tokio::pin!(woken);
            woken.as_mut().enable();
            if let Ok(permit) = self.places.clone().try_acquire_owned() {
                return Place::new(self.clone(), permit);
            }

            self.close_longest_waiting();
            tokio::select! {
                Ok(permit) = self.places.clone().acquire_owned() => {
                    return Place::new(self.clone(), permit);
                }
                () = woken => {}
            }
        }
    }

    /// Closes the connection that has been idle longest.
    pub(super) fn close_longest_waiting(&self) {
        if let Some((_, connection)) = self.waiting().connections.pop_first() {
            connection.cancel();
        }
    }

    fn begin_to_wait(&self, connection: CancellationToken) -> u64 {
        let mut waiting = self.waiting();
        waiting.next += 1;
        let number = waiting.next;
        waiting.connections.insert(number, connection);
        drop(waiting);
        self.began_to_wait.notify_waiters();
        number
    }

    fn waiting(&self) -> MutexGuard<'_, Waiting> {
        self.waiting.lock().unwrap_or_else(|poisoned| poisoned.into_inner())
    }
}

/// Holds a connection's permit and tracks the connection's activity.
pub(super) struct Place {
    room: Arc<Room>,
    needed: CancellationToken,
    activity: watch::Sender<Activity>,
    _permit: OwnedSemaphorePermit,
}

/// How long the server waits for an idle client.
#[derive(Debug, Clone, Copy)]
pub(super) struct Patience {
    /// Time allowed to finish sending a request or to read a response.
    pub(super) within_request: Duration,
    /// Time allowed to start the next request.
    pub(super) between_requests: Duration,
}

impl From<Duration> for Patience {
    fn from(always: Duration) -> Self {
        Self { within_request: always, between_requests: always }
    }
}

#[derive(Default)]
struct Activity {
    /// Whether the client has received all responses and hasn't started another request.
    between_requests: bool,
    /// Number of responses being sent.
    answers: usize,
    /// Whether a completed response may still be buffered.
    unflushed: bool,
    /// Whether the connection uses HTTP/2, where incoming bytes don't necessarily start a request.
    multiplexed: bool,
    /// Number of requests being processed.
    requests: usize,
    /// The connection's key in the idle queue, if it is idle.
    waits_as: Option<u64>,
}

impl Place {
    fn new(room: Arc<Room>, permit: OwnedSemaphorePermit) -> Self {
        let needed = CancellationToken::new();
        let waits_as = Some(room.begin_to_wait(needed.clone()));
        let activity = watch::Sender::new(Activity { waits_as, ..Activity::default() });
        Self { room, needed, activity, _permit: permit }
    }

    /// Resets the idle timer after the client sends a request or reads part of a response.
    pub(super) fn client_acted(&self) {
        self.activity.send_modify(|_| {});
    }

    /// Records incoming data. Between requests, this starts the timeout for the next request.
    pub(super) fn received(&self) {
        self.activity.send_if_modified(|activity| {
            let begins = activity.between_requests && !activity.multiplexed;
            activity.between_requests &= !begins;
            begins
        });
    }

    pub(super) fn begin_answer(&self) {
        self.activity.send_modify(|activity| activity.answers += 1);
    }

    pub(super) fn end_answer(&self) {
        self.activity.send_modify(|activity| {
            activity.answers -= 1;
            activity.unflushed = true;
        });
    }

    /// Records that all written data has been flushed to the client.
    pub(super) fn flushed(&self) {
        self.activity.send_if_modified(|activity| {
            let ends = activity.unflushed && activity.answers == 0 && activity.requests == 0;
            activity.between_requests |= ends;
            activity.unflushed &= !ends;
            ends
        });
    }

    /// Marks the connection as busy until the returned guard is dropped.
    pub(super) fn begin_request(self: &Arc<Self>, version: Version) -> Request {
        self.activity.send_modify(|activity| {
            activity.between_requests = false;
            activity.multiplexed = version == Version::HTTP_2;
            activity.requests += 1;
            if let Some(number) = activity.waits_as.take() {
                self.room.waiting().connections.remove(&number);
            }
        });
        Request(self.clone())
    }

    /// Completes when an idle timeout expires, or when the connection is evicted to make room for a
    /// new one.
    pub(super) async fn given_up(&self, patience: impl Into<Patience>) {
        let patience = patience.into();
        let mut activity = self.activity.subscribe();
        loop {
            let (works, between) = {
                let activity = activity.borrow_and_update();
                (activity.requests > 0, activity.between_requests)
            };
            let patience = match (works, between) {
                (true, _) => Duration::MAX,
                (false, true) => patience.between_requests,
                (false, false) => patience.within_request,
            };
            tokio::select! {
                () = self.needed.cancelled(), if !works => return,
                changed = tokio::time::timeout(patience, activity.changed()) => {
                    if changed.is_err() {
                        return;
                    }
                }
            }
        }
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        if let Some(number) = self.activity.borrow().waits_as {
            self.room.waiting().connections.remove(&number);
        }
    }
}

/// Keeps a connection marked as busy while a request is being processed.
pub(super) struct Request(Arc<Place>);

impl Drop for Request {
    fn drop(&mut self) {
        let place = &self.0;
        place.activity.send_modify(|activity| {
            activity.requests -= 1;
            if activity.requests == 0 {
                activity.waits_as = Some(place.room.begin_to_wait(place.needed.clone()));
            }
        });
    }
}
