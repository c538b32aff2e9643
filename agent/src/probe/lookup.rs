//! Measures DNS lookup time using kernel timestamps.
//!
//! hickory sends queries through sockets created by [`TimingProvider`], and performs UDP I/O in the
//! task that runs the lookup. The sockets can therefore record timestamps in a task-local value,
//! which [`timed`] reads.
//!
//! The measurement runs from the first query to the last response, excluding time spent in hickory
//! and the agent. It is `None` if the sockets didn't see the whole lookup, because TCP was used, a
//! response is missing or the lookup was deduplicated.

use super::arrival::{Arrivals, ask_for_stamps};
use crate::clock;
use hickory_resolver::net::runtime::{
    DnsUdpSocket, RuntimeProvider, TokioRuntimeProvider, TokioTime,
};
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
pub type Resolver = hickory_resolver::Resolver<Provider>;

tokio::task_local! {
    static NOTES: Cell<Notes>;
}

/// Timestamps of the queries and responses in one lookup.
#[derive(Debug, Clone, Copy, Default)]
struct Notes {
    first_question: Option<Instant>,
    last_answer: Option<Instant>,
    /// Bitmask of the record types queried, for comparison with `answered_types`.
    asked: u64,
    answered: u64,
    /// Whether part of the lookup could not be timed.
    unstamped: bool,
}

impl Notes {
    fn question(&mut self, message: &[u8], at: Instant) {
        self.first_question.get_or_insert(at);
        self.asked |= bit(message);
    }

    fn answer(&mut self, message: &[u8], at: Instant) {
        self.last_answer = Some(at);
        self.answered |= bit(message);
        // A truncated response is retried over TCP, which isn't timed.
        self.unstamped |= message.get(2).is_some_and(|flags| flags & 0x02 != 0);
    }

    fn took(&self) -> Option<Duration> {
        let all = self.asked != 0 && self.asked == self.answered && !self.unstamped;
        all.then_some(self.last_answer?.saturating_duration_since(self.first_question?))
    }
}

/// Returns a bitmask for the record type in the question section of `message` (RFC 1035, section
/// 4.1). A message without a question is treated as type 0.
fn bit(message: &[u8]) -> u64 {
    const HEADER_BYTES: usize = 12;
    let kind = || {
        let mut rest = message.get(HEADER_BYTES..)?;
        loop {
            let (length, behind) = rest.split_first()?;
            rest = behind.get(usize::from(*length)..)?;
            if *length == 0 {
                return Some(u16::from_be_bytes(*rest.first_chunk()?));
            }
        }
    };
    1 << (kind().unwrap_or(0) % 64)
}

/// Updates the timing of the current task's lookup, if there is one.
fn note(write: impl FnOnce(&mut Notes)) {
    // `try_with` fails outside a timed lookup, when there is nothing to record.
    let _nobody = NOTES.try_with(|cell| {
        let mut notes = cell.get();
        write(&mut notes);
        cell.set(notes);
    });
}

/// Marks the timing of the current task's lookup as incomplete.
pub(super) fn doubt() {
    note(|notes| notes.unstamped = true);
}

/// Runs `lookup`, returning its output and the name servers' response time, if known.
pub async fn timed<F: Future>(lookup: F) -> (F::Output, Option<Duration>) {
    let noted = async { (lookup.await, NOTES.with(Cell::get).took()) };
    NOTES.scope(Cell::default(), noted).await
}

/// A Tokio runtime provider for hickory whose UDP sockets record lookup timings.
#[derive(Clone, Default)]
pub struct Provider(TokioRuntimeProvider);

impl fmt::Debug for Provider {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Provider").finish_non_exhaustive()
    }
}

impl RuntimeProvider for Provider {
    type Handle = <TokioRuntimeProvider as RuntimeProvider>::Handle;
    type Timer = TokioTime;
    type Udp = Socket;
    type Tcp = <TokioRuntimeProvider as RuntimeProvider>::Tcp;

    fn create_handle(&self) -> Self::Handle {
        self.0.create_handle()
    }

    fn connect_tcp(
        &self,
        server: SocketAddr,
        from: Option<SocketAddr>,
        timeout: Option<Duration>,
    ) -> Pin<Box<dyn Send + Future<Output = Result<Self::Tcp, io::Error>>>> {
        doubt();
        self.0.connect_tcp(server, from, timeout)
    }

    fn bind_udp(
        &self,
        local: SocketAddr,
        _server: SocketAddr,
    ) -> Pin<Box<dyn Send + Future<Output = Result<Self::Udp, io::Error>>>> {
        Box::pin(async move {
            let socket = UdpSocket::bind(local).await?;
            ask_for_stamps(&socket);
            Ok(Socket { socket, arrivals: Arrivals::new() })
        })
    }
}

/// A UDP socket that records the timing of a single DNS query.
#[derive(Debug)]
pub struct Socket {
    socket: UdpSocket,
    arrivals: Arrivals,
}

impl DnsUdpSocket for Socket {
    type Time = TokioTime;

    fn poll_recv_from(
        &self,
        cx: &mut Context<'_>,
        buffer: &mut [u8],
    ) -> Poll<io::Result<(usize, SocketAddr)>> {
        loop {
            ready!(self.socket.poll_recv_ready(cx))?;
            let receive = || self.arrivals.receive(&self.socket, buffer);
            match self.socket.try_io(Interest::READABLE, receive) {
                Ok(arrival) => {
                    let Some(from) = arrival.from else { continue };
                    note(|notes| notes.answer(&buffer[..arrival.bytes], arrival.at));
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
        to: SocketAddr,
    ) -> Poll<io::Result<usize>> {
        let now = clock::monotonic();
        let sent = ready!(self.socket.poll_send_to(cx, message, to));
        note(|notes| notes.question(message, now));
        Poll::Ready(sent)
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
    fn a_lookup_takes_from_its_first_question_to_its_last_answer() {
        let start = clock::monotonic();
        let mut notes = Notes::default();
        assert_eq!(notes.took(), None, "nothing was asked");
        notes.question(&message(1, 1), start);
        notes.question(&message(28, 1), start + MS);
        notes.answer(&message(28, 0x81), start + MS * 20);
        assert_eq!(notes.took(), None, "one answer is missing");
        // Retry the query with another server.
        notes.question(&message(1, 1), start + MS * 30);
        notes.answer(&message(1, 0x81), start + MS * 50);
        assert_eq!(notes.took(), Some(MS * 50));
        notes.answer(&message(1, 0x83), start + MS * 60);
        assert_eq!(notes.took(), None, "an answer was cut off");
    }

    #[test]
    fn what_is_no_message_does_no_harm() {
        for bytes in [&[][..], &[0; 11], &[0; 13], &[0xff; 40]] {
            assert_eq!(bit(bytes), 1, "{bytes:?}");
        }
    }

    #[tokio::test]
    async fn what_others_send_is_not_noted() {
        note(|notes| notes.unstamped = true);
        let (nothing, took) = timed(async {}).await;
        assert_eq!((nothing, took), ((), None));
    }
}
