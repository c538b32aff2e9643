//! Measures DNS lookup time using kernel timestamps.
//!
//! hickory sends queries through sockets created by [`TimingProvider`], and performs UDP I/O in the
//! task that runs the lookup. The sockets can therefore record timestamps in a task-local value,
//! which [`timed`] reads.
//!
//! The measurement runs from the first query to the last response, excluding time spent in hickory
//! and the agent. It is `None` if the sockets didn't see the whole lookup, because TCP was used, a
//! response is missing or the lookup was deduplicated.

use super::arrival::{TimestampedReader, enable_timestamps};
use crate::clock;
use hickory_resolver::net::runtime::{
    DnsUdpSocket, RuntimeProvider, TokioRuntimeProvider, TokioTime,
};
use socket2::SockRef;
use std::cell::Cell;
use std::fmt;
use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::{Duration, Instant};
use tokio::io::Interest;
use tokio::net::UdpSocket;

/// A resolver whose lookups can be measured with [`timed`].
pub type Resolver = hickory_resolver::Resolver<TimingProvider>;

tokio::task_local! {
    static LOOKUP_TIMING: Cell<LookupTiming>;
}

/// Timestamps of the queries and responses in one lookup.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct LookupTiming {
    first_query_at: Option<Instant>,
    last_response_at: Option<Instant>,
    /// Bitmask of the record types queried, for comparison with `answered_types`.
    queried_types: u64,
    answered_types: u64,
    /// Whether part of the lookup could not be timed.
    is_incomplete: bool,
}

impl LookupTiming {
    fn record_query(&mut self, message: &[u8], at: Instant) {
        self.first_query_at.get_or_insert(at);
        self.queried_types |= query_type_bit(message);
    }

    fn record_response(&mut self, message: &[u8], at: Instant) {
        self.last_response_at = Some(at);
        self.answered_types |= query_type_bit(message);
        // A truncated response is retried over TCP, which isn't timed.
        self.is_incomplete |= message.get(2).is_some_and(|flags| flags & 0x02 != 0);
    }

    fn duration(&self) -> Option<Duration> {
        let is_complete = self.queried_types != 0
            && self.queried_types == self.answered_types
            && !self.is_incomplete;
        is_complete
            .then_some(self.last_response_at?.saturating_duration_since(self.first_query_at?))
    }
}

/// Returns a bitmask for the record type in the question section of `message` (RFC 1035, section
/// 4.1). A message without a question is treated as type 0.
fn query_type_bit(message: &[u8]) -> u64 {
    const HEADER_BYTES: usize = 12;
    let query_type = || {
        let mut rest = message.get(HEADER_BYTES..)?;
        loop {
            let (length, tail) = rest.split_first()?;
            rest = tail.get(usize::from(*length)..)?;
            if *length == 0 {
                return Some(u16::from_be_bytes(*rest.first_chunk()?));
            }
        }
    };
    1 << (query_type().unwrap_or(0) % 64)
}

/// Updates the timing of the current task's lookup, if there is one.
fn update_timing(update: impl FnOnce(&mut LookupTiming)) {
    // `try_with` fails outside a timed lookup, when there is nothing to record.
    let _result = LOOKUP_TIMING.try_with(|cell| {
        let mut timing = cell.get();
        update(&mut timing);
        cell.set(timing);
    });
}

/// Marks the timing of the current task's lookup as incomplete.
fn invalidate_timing() {
    update_timing(|timing| timing.is_incomplete = true);
}

/// Runs `lookup`, returning its output and the name servers' response time, if known.
pub async fn timed<F: Future>(lookup: F) -> (F::Output, Option<Duration>) {
    let (output, timing) = record(lookup).await;
    (output, timing.duration())
}

/// Runs `lookup` with a timing of its own.
pub(super) async fn record<F: Future>(lookup: F) -> (F::Output, LookupTiming) {
    let future = async { (lookup.await, LOOKUP_TIMING.with(Cell::get)) };
    LOOKUP_TIMING.scope(Cell::default(), future).await
}

/// Makes `timing` that of the current task's lookup.
pub(super) fn adopt(timing: LookupTiming) {
    update_timing(|current| *current = timing);
}

/// A Tokio runtime provider for hickory whose UDP sockets record lookup timings.
#[derive(Clone, Default)]
pub struct TimingProvider(TokioRuntimeProvider);

impl fmt::Debug for TimingProvider {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TimingProvider").finish_non_exhaustive()
    }
}

impl RuntimeProvider for TimingProvider {
    type Handle = <TokioRuntimeProvider as RuntimeProvider>::Handle;
    type Timer = TokioTime;
    type Udp = TimingSocket;
    type Tcp = <TokioRuntimeProvider as RuntimeProvider>::Tcp;

    fn create_handle(&self) -> Self::Handle {
        self.0.create_handle()
    }

    fn connect_tcp(
        &self,
        server: SocketAddr,
        bind_addr: Option<SocketAddr>,
        timeout: Option<Duration>,
    ) -> Pin<Box<dyn Send + Future<Output = Result<Self::Tcp, io::Error>>>> {
        invalidate_timing();
        self.0.connect_tcp(server, bind_addr, timeout)
    }

    fn bind_udp(
        &self,
        local: SocketAddr,
        _server: SocketAddr,
    ) -> Pin<Box<dyn Send + Future<Output = Result<Self::Udp, io::Error>>>> {
        Box::pin(async move {
            let socket = UdpSocket::bind(local).await?;
            enable_timestamps(&socket);
            Ok(TimingSocket { socket, reader: TimestampedReader::new() })
        })
    }
}

/// A UDP socket that records the timing of a single DNS query.
#[derive(Debug)]
pub struct TimingSocket {
    socket: UdpSocket,
    reader: TimestampedReader,
}

impl DnsUdpSocket for TimingSocket {
    type Time = TokioTime;

    fn poll_recv_from(
        &self,
        cx: &mut Context<'_>,
        buffer: &mut [u8],
    ) -> Poll<io::Result<(usize, SocketAddr)>> {
        loop {
            ready!(self.socket.poll_recv_ready(cx))?;
            let receive = || self.reader.receive(&self.socket, buffer);
            match self.socket.try_io(Interest::READABLE, receive) {
                Ok(arrival) => {
                    let Some(from) = arrival.source_addr else { continue };
                    update_timing(|timing| {
                        timing.record_response(&buffer[..arrival.bytes], arrival.arrived_at)
                    });
                    return Poll::Ready(Ok((arrival.bytes, from)));
                }
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                Err(error) => return Poll::Ready(Err(error)),
            }
        }
    }

    fn poll_send_to(
        &self,
        cx: &mut Context<'_>,
        message: &[u8],
        destination: SocketAddr,
    ) -> Poll<io::Result<usize>> {
        let now = clock::monotonic();
        // A new socket has room for the query, so don't wait for the runtime to find that out.
        let send_result = match SockRef::from(&self.socket).send_to(message, &destination.into()) {
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                ready!(self.socket.poll_send_to(cx, message, destination))
            }
            result => result,
        };
        update_timing(|timing| timing.record_query(message, now));
        Poll::Ready(send_result)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: Duration = Duration::from_millis(1);

    fn message(kind: u8, flags: u8) -> Vec<u8> {
        let mut message = vec![7, 7, flags, 0, 0, 1, 0, 0, 0, 0, 0, 0];
        message.extend(b"\x01a\x04test\x00\x00");
        message.extend([kind, 0, 1]);
        message
    }

    #[test]
    fn lookup_duration_spans_first_query_to_last_response() {
        let start = clock::monotonic();
        let mut timing = LookupTiming::default();
        assert_eq!(timing.duration(), None, "nothing was asked");
        timing.record_query(&message(1, 1), start);
        timing.record_query(&message(28, 1), start + MS);
        timing.record_response(&message(28, 0x81), start + MS * 20);
        assert_eq!(timing.duration(), None, "one answer is missing");
        // Retry the query with another server.
        timing.record_query(&message(1, 1), start + MS * 30);
        timing.record_response(&message(1, 0x81), start + MS * 50);
        assert_eq!(timing.duration(), Some(MS * 50));
        timing.record_response(&message(1, 0x83), start + MS * 60);
        assert_eq!(timing.duration(), None, "an answer was cut off");
    }

    #[test]
    fn malformed_dns_message_is_treated_as_query_type_zero() {
        for bytes in [&[][..], &[0; 11], &[0; 13], &[0xff; 40]] {
            assert_eq!(query_type_bit(bytes), 1, "{bytes:?}");
        }
    }

    #[tokio::test]
    async fn timing_updates_outside_dns_lookup_are_ignored() {
        update_timing(|timing| timing.is_incomplete = true);
        let (output, duration) = timed(async {}).await;
        assert_eq!((output, duration), ((), None));
    }
}
