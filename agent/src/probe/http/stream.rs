//! The transport for a request: plain TCP, TLS, or TLS tunnelled through a proxy.

use crate::probe::wire::{TimedStream, TimedTcpStream};
use std::io::{self, IoSlice};
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::{Duration, Instant};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio_rustls::client::TlsStream;

/// A connection to a target or proxy. The large variants are boxed because every check holds a
/// `Stream`.
#[derive(Debug)]
pub(in crate::probe) enum Stream {
    Plain(TimedTcpStream),
    Tls(Box<TlsStream<TimedTcpStream>>),
    /// TLS to the target, tunnelled through a proxy.
    Tunnel(Box<TlsStream<Self>>),
}

impl Stream {
    /// Returns the protocol negotiated with ALPN.
    pub(super) fn alpn_protocol(&self) -> Option<&[u8]> {
        match self {
            Self::Plain(_) => None,
            Self::Tls(stream) => stream.get_ref().1.alpn_protocol(),
            Self::Tunnel(stream) => stream.get_ref().1.alpn_protocol(),
        }
    }
}

impl TimedStream for Stream {
    fn last_received_at(&self) -> Option<Instant> {
        match self {
            Self::Plain(stream) => stream.last_received_at(),
            Self::Tls(stream) => stream.last_received_at(),
            Self::Tunnel(stream) => stream.last_received_at(),
        }
    }

    fn last_written_at(&self) -> Option<Instant> {
        match self {
            Self::Plain(stream) => stream.last_written_at(),
            Self::Tls(stream) => stream.last_written_at(),
            Self::Tunnel(stream) => stream.last_written_at(),
        }
    }

    fn total_wait(&self) -> Duration {
        match self {
            Self::Plain(stream) => stream.total_wait(),
            Self::Tls(stream) => stream.total_wait(),
            Self::Tunnel(stream) => stream.total_wait(),
        }
    }
}

impl AsyncRead for Stream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        match &mut *self {
            Self::Plain(stream) => Pin::new(stream).poll_read(cx, buffer),
            Self::Tls(stream) => Pin::new(stream).poll_read(cx, buffer),
            Self::Tunnel(stream) => Pin::new(stream).poll_read(cx, buffer),
        }
    }
}

impl AsyncWrite for Stream {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        match &mut *self {
            Self::Plain(stream) => Pin::new(stream).poll_write(cx, bytes),
            Self::Tls(stream) => Pin::new(stream).poll_write(cx, bytes),
            Self::Tunnel(stream) => Pin::new(stream).poll_write(cx, bytes),
        }
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        match &mut *self {
            Self::Plain(stream) => Pin::new(stream).poll_write_vectored(cx, slices),
            Self::Tls(stream) => Pin::new(stream).poll_write_vectored(cx, slices),
            Self::Tunnel(stream) => Pin::new(stream).poll_write_vectored(cx, slices),
        }
    }

    fn is_write_vectored(&self) -> bool {
        match self {
            Self::Plain(stream) => stream.is_write_vectored(),
            Self::Tls(stream) => stream.is_write_vectored(),
            Self::Tunnel(stream) => stream.is_write_vectored(),
        }
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match &mut *self {
            Self::Plain(stream) => Pin::new(stream).poll_flush(cx),
            Self::Tls(stream) => Pin::new(stream).poll_flush(cx),
            Self::Tunnel(stream) => Pin::new(stream).poll_flush(cx),
        }
    }

    /// Sends `close_notify` on TLS streams. Plain connections are closed without a shutdown, which
    /// saves one system call per check.
    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match &mut *self {
            Self::Plain(_) => Poll::Ready(Ok(())),
            Self::Tls(stream) => {
                stream.get_mut().1.send_close_notify();
                Pin::new(stream).poll_flush(cx)
            }
            Self::Tunnel(stream) => {
                stream.get_mut().1.send_close_notify();
                Pin::new(stream).poll_flush(cx)
            }
        }
    }
}
