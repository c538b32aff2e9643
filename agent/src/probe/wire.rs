//! A TCP stream that records when data arrives.
//!
//! Reads use the kernel timestamps from [`super::arrival`]. The stream also accumulates the time
//! spent waiting for the peer, so that a phase with several reads, such as a TLS handshake,
//! excludes the agent's scheduling delays and CPU time.

use super::arrival::Arrivals;
use super::limits;
use crate::clock;
use std::cell::RefCell;
use std::io::{self, IoSlice};
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::{Duration, Instant};
use tokio::io::{AsyncRead, AsyncWrite, Interest, ReadBuf};
use tokio::net::TcpStream;
use tokio_rustls::client::TlsStream;

/// Maximum number of bytes per read.
const READ_BYTES: usize = 16 * 1024;
/// A first write of up to this size always fits in one segment, so Nagle's algorithm can't delay
/// any of it.
const FIRST_WRITE_BYTES: usize = 512;

thread_local! {
    /// Scratch buffer for reads. Using it avoids zeroing callers' buffers, which are large and
    /// rarely filled.
    static ROOM: RefCell<Vec<u8>> = RefCell::new(vec![0; READ_BYTES]);
}

/// A stream that records the times of its reads and writes. Wrappers delegate to the inner stream.
pub trait Stamped: AsyncRead + AsyncWrite + Unpin {
    /// Returns when the latest data or EOF arrived, or `None` before the first read.
    fn arrived(&self) -> Option<Instant>;

    /// Returns when data was last passed to the kernel, or `None` before the first write.
    ///
    /// The time is taken before the system call, because the receiver may be scheduled before the
    /// call returns.
    fn written(&self) -> Option<Instant>;

    /// Returns the total time spent waiting for the peer, summed from each read or write to the
    /// next arrival of data.
    fn waited(&self) -> Duration;
}

impl<S: Stamped> Stamped for TlsStream<S> {
    fn arrived(&self) -> Option<Instant> {
        self.get_ref().0.arrived()
    }

    fn written(&self) -> Option<Instant> {
        self.get_ref().0.written()
    }

    fn waited(&self) -> Duration {
        self.get_ref().0.waited()
    }
}

impl Stamped for Wire {
    fn arrived(&self) -> Option<Instant> {
        self.arrived
    }

    fn written(&self) -> Option<Instant> {
        self.written
    }

    fn waited(&self) -> Duration {
        self.waited
    }
}

/// The peer exceeded the limit on bytes read from one connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("more than {} bytes came", limits::WIRE_BYTES)]
pub struct Flood;

impl Flood {
    /// Returns `true` if `error` wraps a `ReadLimitExceeded`.
    pub fn is_in(error: &io::Error) -> bool {
        error.get_ref().is_some_and(|inner| inner.is::<Self>())
    }
}

/// The TCP stream used by all probes, which records I/O timings.
#[derive(Debug)]
pub struct Wire {
    stream: TcpStream,
    arrivals: Arrivals,
    /// When the kernel last received data.
    arrived: Option<Instant>,
    /// When data was last passed to the kernel.
    written: Option<Instant>,
    /// Whether Nagle's algorithm is off.
    undelayed: bool,
    /// When the agent last read from or wrote to the stream.
    attended: Instant,
    /// Whether the last read found no data.
    waiting: bool,
    waited: Duration,
    count: u64,
    /// Whether the peer may send TCP urgent data. See [`Self::allow_urgent_data`].
    urgent: bool,
}

impl Wire {
    /// Wraps an established connection. Kernel timestamps must have been enabled before connecting.
    pub fn new(stream: TcpStream) -> Self {
        Self {
            stream,
            arrivals: Arrivals::new(),
            arrived: None,
            written: None,
            undelayed: false,
            attended: clock::monotonic(),
            waiting: false,
            waited: Duration::ZERO,
            count: 0,
            urgent: false,
        }
    }

    /// Enables support for protocols that send TCP urgent data (RFC 9293, section 3.8.5), such as
    /// Telnet and FTP. A read stops at the urgent mark even if more data is available.
    pub fn may_be_urgent(self) -> Self {
        Self { urgent: true, ..self }
    }

    fn note(&mut self, at: Instant, read: Instant) {
        self.waited += at.saturating_duration_since(self.attended);
        self.attended = read;
        self.arrived = Some(at);
        self.waiting = false;
    }

    /// Records the end of the stream, which has no kernel timestamp.
    ///
    /// An EOF read immediately after data is assumed to have arrived with that data. Otherwise
    /// `read_at` is used.
    fn note_end(&mut self, found: Instant) {
        if self.waiting || self.arrived.is_none() {
            self.arrived = Some(found);
        }
        self.attended = found;
        self.waiting = false;
    }

    /// Disables Nagle's algorithm if it could delay an upcoming write of `len` bytes. Most checks
    /// write a single segment, and so avoid the system call.
    fn undelay(&mut self, bytes: usize) -> io::Result<()> {
        if !self.undelayed && (self.written.is_some() || bytes > FIRST_WRITE_BYTES) {
            self.stream.set_nodelay(true)?;
            self.undelayed = true;
        }
        Ok(())
    }

    fn note_write(&mut self, handed_over: Instant) {
        self.written = Some(handed_over);
        self.attended = handed_over;
    }

    /// Attempts a single non-blocking read.
    fn try_read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let (stream, arrivals, urgent) = (&self.stream, &self.arrivals, self.urgent);
        let mut short = None;
        let tried = stream.try_io(Interest::READABLE, || {
            let arrival = arrivals.receive(stream, buffer)?;
            if urgent || arrival.bytes == 0 || arrival.bytes == buffer.len() {
                return Ok(arrival);
            }
            // A short read means that the socket is drained. Return `WouldBlock` to clear its
            // readiness and avoid a redundant system call.
            short = Some(arrival);
            Err(io::ErrorKind::WouldBlock.into())
        });
        let arrival = match short {
            Some(arrival) => arrival,
            None => tried?,
        };

        match arrival.bytes {
            0 if !buffer.is_empty() => self.note_end(arrival.read),
            0 => {}
            _ => self.note(arrival.at, arrival.read),
        }

        self.count += arrival.bytes as u64;
        if self.count > limits::WIRE_BYTES {
            return Err(io::Error::new(io::ErrorKind::InvalidData, Flood));
        }
        Ok(arrival.bytes)
    }
}

impl AsyncRead for Wire {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        loop {
            let Poll::Ready(readable) = self.stream.poll_read_ready(cx) else {
                self.waiting = true;
                return Poll::Pending;
            };
            readable?;

            let read = ROOM.with_borrow_mut(|room| {
                let room = &mut room[..buffer.remaining().min(READ_BYTES)];
                let bytes = self.try_read(room)?;
                buffer.put_slice(&room[..bytes]);
                Ok::<_, io::Error>(())
            });
            match read {
                Ok(()) => return Poll::Ready(Ok(())),
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Poll::Ready(Err(error)),
            }
        }
    }
}

impl AsyncWrite for Wire {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.undelay(bytes.len())?;
        let now = clock::monotonic();
        let written = ready!(Pin::new(&mut self.stream).poll_write(cx, bytes));
        self.note_write(now);
        Poll::Ready(written)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.undelay(slices.iter().map(|slice| slice.len()).sum())?;
        let now = clock::monotonic();
        let written = ready!(Pin::new(&mut self.stream).poll_write_vectored(cx, slices));
        self.note_write(now);
        Poll::Ready(written)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpListener;

    #[tokio::test]
    async fn only_what_could_be_held_back_is_sent_without_delay() {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let address = listener.local_addr().expect("its address");
        for (writes, undelayed) in [
            (&[][..], false),
            (&[FIRST_WRITE_BYTES], false),
            (&[FIRST_WRITE_BYTES + 1], true),
            (&[1, 1], true),
        ] {
            let mut wire = Wire::new(TcpStream::connect(address).await.expect("a connection"));
            for bytes in writes {
                wire.write_all(&vec![0; *bytes]).await.expect("sent");
            }
            assert_eq!(wire.stream.nodelay().expect("an option"), undelayed, "{writes:?}");
        }
    }

    #[tokio::test]
    async fn a_flood_is_not_read_for_ever() {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let address = listener.local_addr().expect("its address");
        let flood = tokio::spawn(async move {
            let (mut stream, _) = listener.accept().await.expect("a client");
            while stream.write_all(&[0; 64 * 1024]).await.is_ok() {}
        });

        let mut wire = Wire::new(TcpStream::connect(address).await.expect("a connection"));
        let (mut room, mut count) = (vec![0; 64 * 1024], 0);
        let error = loop {
            match wire.read(&mut room).await {
                Ok(bytes) => count += bytes as u64,
                Err(error) => break error,
            }
        };
        assert!(Flood::is_in(&error), "{error:?}");
        assert!(count <= limits::WIRE_BYTES);
        drop(wire);
        flood.await.expect("the other side");
    }
}
