//! Ping sockets shared by all ICMP checks in the process.
//!
//! Opening a socket per check would cost a file descriptor, six system calls and a wake-up.
//! Instead, one socket serves all checks with the same [`SocketConfig`]. A single task reads each
//! socket, matches messages to requests, and wakes a check only once all its responses have
//! arrived. Round-trip times end when the kernel receives the reply, not when the task reads it.

use super::fault::IcmpError;
use super::packet::{self, MAX_REQUEST_BYTES, Message, QuotedRequest, Token, Version};
use super::round::{PingResponse, ResponseCollector};
use super::socket::{Datagram, SocketConfig};
use super::timestamps::TimestampConverter;
use crate::clock;
use crate::probe::limits::{MAX_PING_SEND_ATTEMPTS, MAX_PING_SOCKETS, PING_READ_BATCH_SIZE};
use crate::probe::os::{RecvBuffer, is_transient, open_ping_socket};
use nix::errno::Errno;
use socket2::{SockAddr, Socket};
use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;
use tokio::task::JoinHandle;

/// Lower bound for a round-trip time, because zero means "not measured".
const MIN_ROUND_TRIP: Duration = Duration::from_micros(1);

/// A pool of ping sockets, each opened on first use.
#[derive(Debug, Default)]
pub(in crate::probe) struct PingSocketPool(Mutex<BTreeMap<SocketConfig, Entry>>);

#[derive(Debug)]
struct Entry {
    socket: Arc<PingSocket>,
    reader: JoinHandle<()>,
}

impl Drop for Entry {
    fn drop(&mut self) {
        self.reader.abort();
    }
}

impl PingSocketPool {
    /// Returns the socket for `config`, opening it if necessary. Errors aren't cached, because the
    /// host's settings may change.
    pub(super) fn get(&self, config: SocketConfig) -> io::Result<Arc<PingSocket>> {
        let mut entries = lock(&self.0);
        if let Some(entry) = entries.get(&config)
            && !entry.reader.is_finished()
            && !entry.socket.is_broken()
        {
            return Ok(Arc::clone(&entry.socket));
        }

        if entries.len() >= MAX_PING_SOCKETS {
            // Close idle sockets, which are referenced only by the pool and their reader task.
            entries.retain(|_, entry| Arc::strong_count(&entry.socket) > 2);
        }

        let socket = Arc::new(PingSocket::open(config)?);
        let reader = tokio::spawn(read_loop(Arc::clone(&socket)));
        entries.insert(config, Entry { socket: Arc::clone(&socket), reader });
        Ok(socket)
    }
}

/// A shared ICMP socket and its in-flight requests.
#[derive(Debug)]
pub(super) struct PingSocket {
    socket: AsyncFd<Socket>,
    version: Version,
    is_raw: bool,
    id: u16,
    nonce: u64,
    next_serial: AtomicU64,
    in_flight: Mutex<BTreeMap<u64, InFlightRequest>>,
    recv_state: Mutex<RecvState>,
    drop_count: AtomicU32,
    /// Whether a read has failed with a fatal error.
    has_fatal_error: AtomicBool,
}

#[derive(Debug)]
struct RecvState {
    buffer: RecvBuffer,
    timestamps: TimestampConverter,
}

/// An echo request that is awaiting a response.
#[derive(Debug)]
struct InFlightRequest {
    destination: IpAddr,
    sent_at: Instant,
    collector: Arc<ResponseCollector>,
    index: usize,
}

impl PingSocket {
    fn open(config: SocketConfig) -> io::Result<Self> {
        let [id_high, id_low, nonce @ .., _, _, _, _, _, _] = clock::random_id();
        let id = u16::from_be_bytes([id_high, id_low]);
        let (socket, is_raw) = open_ping_socket(config, id)?;
        Ok(Self {
            socket: register(socket)?,
            version: config.version,
            is_raw,
            id,
            nonce: u64::from_be_bytes(nonce),
            next_serial: AtomicU64::new(0),
            in_flight: Mutex::default(),
            recv_state: Mutex::new(RecvState {
                buffer: RecvBuffer::new(),
                timestamps: TimestampConverter::new(),
            }),
            drop_count: AtomicU32::new(0),
            has_fatal_error: AtomicBool::new(false),
        })
    }

    /// Returns the number of messages that the kernel has dropped since the socket was opened.
    pub(super) fn drop_count(&self) -> u32 {
        self.drop_count.load(Relaxed)
    }

    /// Returns `true` if the socket can no longer be read.
    pub(super) fn is_broken(&self) -> bool {
        self.has_fatal_error.load(Relaxed)
    }

    /// Sends a check's request number `index` and returns its serial number.
    ///
    /// The response is delivered to `collector`, unless [`Self::cancel`] is called first.
    pub(super) fn send(
        &self,
        destination: IpAddr,
        payload_len: u16,
        collector: &Arc<ResponseCollector>,
        index: usize,
    ) -> io::Result<u64> {
        let address = SockAddr::from(SocketAddr::new(destination, 0));
        let token = Token { nonce: self.nonce, serial: self.next_serial.fetch_add(1, Relaxed) };
        let mut buffer = [0; MAX_REQUEST_BYTES];
        let packet = packet::encode_request(self.version, self.id, token, payload_len, &mut buffer);

        let mut attempts_left = MAX_PING_SEND_ATTEMPTS;
        loop {
            attempts_left -= 1;
            let request = InFlightRequest {
                destination,
                sent_at: clock::monotonic(),
                collector: Arc::clone(collector),
                index,
            };
            lock(&self.in_flight).insert(token.serial, request);
            match self.socket.get_ref().send_to(packet, &address) {
                Ok(_) => return Ok(token.serial),
                // Retry, because every ICMP error makes one call on a ping socket fail, even if the
                // error belongs to another request.
                Err(_) if !self.is_raw && attempts_left > 0 => {}
                Err(error) => {
                    self.cancel(&[token.serial]);
                    return Err(error);
                }
            }
        }
    }

    /// Stops tracking the given requests.
    pub(super) fn cancel(&self, serials: &[u64]) {
        let mut in_flight = lock(&self.in_flight);
        for serial in serials {
            in_flight.remove(serial);
        }
    }

    /// Reads queued messages, returning `false` if more may remain.
    ///
    /// Checks also call this just before timing out, because a message that the kernel has already
    /// received arrived in time.
    pub(super) fn drain(&self, read_errors: bool) -> bool {
        let mut state = lock(&self.recv_state);
        let timestamps = state.timestamps.refresh();
        let buffer = &mut state.buffer;

        for from_error_queue in [read_errors && !self.is_raw, false] {
            let mut budget = PING_READ_BATCH_SIZE;
            loop {
                match buffer.receive(self.socket.get_ref(), from_error_queue) {
                    Ok(datagram) => self.handle_datagram(&datagram, &timestamps),
                    Err(Errno::EAGAIN) => break,
                    Err(errno) if is_transient(errno) => {}
                    Err(_) => {
                        self.has_fatal_error.store(true, Relaxed);
                        return true;
                    }
                }
                budget -= 1;
                if budget == 0 {
                    return false;
                }
            }
        }
        true
    }

    fn handle_datagram(&self, datagram: &Datagram<'_>, timestamps: &TimestampConverter) {
        if let Some(dropped) = datagram.drop_count {
            self.drop_count.store(dropped, Relaxed);
        }

        if let Some((kind, code, sender)) = datagram.error {
            let error = IcmpError::new(self.version, kind, code);
            let quoted_request =
                packet::parse_quoted_request(self.version, datagram.bytes, datagram.address);
            if let (Some(error), Some(quoted)) = (error, quoted_request) {
                self.handle_error(error, &quoted, sender);
            }
            return;
        }

        let bytes = match (self.is_raw, self.version) {
            (true, Version::V4) => packet::strip_ipv4_header(datagram.bytes),
            _ => Some(datagram.bytes),
        };
        match bytes.and_then(|bytes| packet::parse(self.version, bytes)) {
            Some(Message::Reply(token)) => {
                self.handle_reply(token, datagram.address, timestamps.convert(datagram.timestamp));
            }
            Some(Message::Error(error, quoted)) if quoted.id == self.id => {
                self.handle_error(error, &quoted, datagram.address);
            }
            Some(Message::Error(..)) | None => {}
        }
    }

    /// Matches an echo reply to its request, ignoring duplicates. The reply must come from the
    /// request's destination (RFC 1122, section 3.2.2.6).
    fn handle_reply(
        &self,
        token: Token,
        source_addr: Option<IpAddr>,
        received_at: Option<Instant>,
    ) {
        let matched_request = {
            let mut in_flight = lock(&self.in_flight);
            let request = in_flight.get(&token.serial);
            if token.nonce != self.nonce
                || request.map(|request| request.destination) != source_addr
            {
                return;
            }
            in_flight.remove(&token.serial)
        };

        if let Some(request) = matched_request {
            // Ignore a timestamp from before the request was sent, since it must be wrong.
            let at = received_at.filter(|at| *at > request.sent_at);
            if at.is_some_and(|at| request.collector.is_expired(at)) {
                return;
            }
            let received_at = at.unwrap_or_else(clock::monotonic);
            let rtt = received_at.saturating_duration_since(request.sent_at).max(MIN_ROUND_TRIP);
            request.collector.record(request.index, PingResponse::Reply(rtt));
        }
    }

    fn handle_error(
        &self,
        icmp_error: IcmpError,
        quoted_request: &QuotedRequest,
        sender: Option<IpAddr>,
    ) {
        let matched_request = {
            let mut in_flight = lock(&self.in_flight);
            let serial = match quoted_request.token {
                Some(token) if token.nonce == self.nonce => Some(token.serial),
                Some(_) => None,
                None => find_by_sequence(&in_flight, quoted_request),
            };
            serial.and_then(|serial| in_flight.remove(&serial))
        };
        if let Some(request) = matched_request {
            request.collector.record(request.index, PingResponse::Error(icmp_error, sender));
        }
    }
}

/// Registers the socket with the runtime for read and error events. Write events are excluded
/// because they would wake the task after every request.
#[expect(deprecated, reason = "a Socket keeps its one descriptor, as the unsafe successor asks")]
fn register(socket: Socket) -> io::Result<AsyncFd<Socket>> {
    AsyncFd::with_interest(socket, Interest::READABLE | Interest::ERROR)
}

/// Returns the serial number of the latest request that matches an ICMP error by sequence number
/// and destination. Used when the error doesn't include the request's payload.
fn find_by_sequence(
    in_flight: &BTreeMap<u64, InFlightRequest>,
    quoted_request: &QuotedRequest,
) -> Option<u64> {
    let min_serial = *in_flight.first_key_value()?.0;
    let max_serial = *in_flight.last_key_value()?.0;
    let sequence_period = u64::from(u16::MAX) + 1;
    let candidate = max_serial
        - (max_serial.wrapping_sub(quoted_request.sequence.into()) % sequence_period)
            .min(max_serial);
    std::iter::successors(Some(candidate), |serial| serial.checked_sub(sequence_period))
        .take_while(|serial| *serial >= min_serial)
        .find(|serial| {
            in_flight
                .get(serial)
                .is_some_and(|request| Some(request.destination) == quoted_request.destination)
        })
}

/// Reads from a socket until it fails, after which the next check opens a new socket.
async fn read_loop(socket: Arc<PingSocket>) {
    // `ready` fails only when the runtime is shutting down.
    while let Ok(mut ready) = socket.socket.ready(Interest::READABLE | Interest::ERROR).await {
        if socket.drain(ready.ready().is_error()) {
            if socket.is_broken() {
                return;
            }
            ready.clear_ready();
        } else {
            tokio::task::yield_now().await;
        }
    }
}

/// Locks `mutex`, ignoring poisoning because nothing panics while holding these locks.
pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn truncated_icmp_error_matches_request_by_sequence_and_destination() {
        let host_a: IpAddr = [192, 0, 2, 1].into();
        let host_b: IpAddr = [192, 0, 2, 2].into();
        let collector = Arc::new(ResponseCollector::new(1, clock::monotonic()));
        let request_to = |destination| InFlightRequest {
            destination,
            sent_at: clock::monotonic(),
            collector: Arc::clone(&collector),
            index: 0,
        };
        let sequence_period = 0x1_0000;
        let in_flight: BTreeMap<u64, InFlightRequest> = [
            (7, request_to(host_a)),
            (sequence_period + 7, request_to(host_b)),
            (sequence_period + 9, request_to(host_a)),
        ]
        .into();
        let find = |sequence, to| {
            find_by_sequence(
                &in_flight,
                &QuotedRequest { id: 0, sequence, token: None, destination: Some(to) },
            )
        };

        assert_eq!(find(7, host_b), Some(sequence_period + 7));
        assert_eq!(find(7, host_a), Some(7));
        assert_eq!(find(9, host_a), Some(sequence_period + 9));
        assert_eq!(find(9, host_b), None);
        assert_eq!(find(8, host_a), None);
        assert_eq!(find(60_000, host_a), None);
    }

    #[tokio::test]
    async fn reply_received_after_deadline_is_ignored() {
        let config = SocketConfig { version: Version::V4, ttl: None, dont_fragment: false };
        // Skip the test if this host does not allow pings.
        let Ok(socket) = PingSocket::open(config) else { return };
        let destination: IpAddr = [192, 0, 2, 1].into();
        let sent_at = clock::monotonic();
        let deadline = sent_at + Duration::from_secs(1);
        for (serial, received_at, expected_pending) in
            [(1, deadline, 0), (2, deadline + Duration::from_millis(1), 1)]
        {
            let collector = Arc::new(ResponseCollector::new(1, deadline));
            let request = InFlightRequest {
                destination,
                sent_at,
                collector: Arc::clone(&collector),
                index: 0,
            };
            lock(&socket.in_flight).insert(serial, request);
            socket.handle_reply(
                Token { nonce: socket.nonce, serial },
                Some(destination),
                Some(received_at),
            );
            assert_eq!(collector.pending_count(), expected_pending);
        }
    }
}
