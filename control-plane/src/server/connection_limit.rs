//! Limits the number of connections, and closes idle ones.
//!
//! A connection either works on a request or waits for its client: for a request, or for the client
//! to read an answer. It is closed after too long a wait, which may be longer between two requests
//! ([`Patience`]). If all places are taken, a new connection replaces the one that has waited
//! longest. So idle connections never block `/ready`.

use http::Version;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore, watch};
use tokio_util::sync::CancellationToken;

/// All connections of a listener.
pub(super) struct Room {
    places: Arc<Semaphore>,
    waiting: Mutex<Waiting>,
    began_to_wait: Notify,
}

/// Connections that wait for their client, the one that has waited longest first.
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

    /// Waits for a free place for a new connection.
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

    /// Closes the connection that has waited longest for its client.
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

/// The place of one connection.
pub(super) struct Place {
    room: Arc<Room>,
    needed: CancellationToken,
    activity: watch::Sender<Activity>,
    _permit: OwnedSemaphorePermit,
}

/// How long this process waits for a client.
#[derive(Debug, Clone, Copy)]
pub(super) struct Patience {
    /// To send a complete request, or to read an answer.
    pub(super) within_request: Duration,
    /// To begin the next request.
    pub(super) between_requests: Duration,
}

impl From<Duration> for Patience {
    fn from(always: Duration) -> Self {
        Self { within_request: always, between_requests: always }
    }
}

#[derive(Default)]
struct Activity {
    /// The client has every answer and has not begun another request.
    between_requests: bool,
    /// Answers that are being sent.
    answers: usize,
    /// An answer has ended and may still be in a buffer.
    unflushed: bool,
    /// HTTP/2, where received bytes may not begin a request.
    multiplexed: bool,
    /// Requests that this process works on.
    requests: usize,
    /// The connection's number among those that wait for their client.
    waits_as: Option<u64>,
}

impl Place {
    fn new(room: Arc<Room>, permit: OwnedSemaphorePermit) -> Self {
        let needed = CancellationToken::new();
        let waits_as = Some(room.begin_to_wait(needed.clone()));
        let activity = watch::Sender::new(Activity { waits_as, ..Activity::default() });
        Self { room, needed, activity, _permit: permit }
    }

    /// Restarts the wait, because the client sent a request or read some of an answer.
    pub(super) fn client_acted(&self) {
        self.activity.send_modify(|_| {});
    }

    /// Notes that the client sent something. Between two requests, this starts the time for the
    /// next one.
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

    /// Notes that the client has read everything that was written.
    pub(super) fn flushed(&self) {
        self.activity.send_if_modified(|activity| {
            let ends = activity.unflushed && activity.answers == 0 && activity.requests == 0;
            activity.between_requests |= ends;
            activity.unflushed &= !ends;
            ends
        });
    }

    /// Marks a request as being worked on, until the returned value is dropped.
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

    /// Returns when the client has taken longer than `patience`, or when a new connection needs the
    /// place.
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

/// A request that is being worked on.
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
