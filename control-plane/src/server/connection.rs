//! Serves HTTP on a single TCP connection.
//!
//! hyper has timeouts for some stages, but not for the first byte, an idle HTTP/2 connection or a
//! client that doesn't read its response. The connection's [`ConnectionSlot`] enforces timeouts for
//! all stages (see `connection_limit.rs`).

use super::connection_limit::{ConnectionSlot, IdleTimeouts};
use super::drain::DrainOnDrop;
use crate::limits::{
    HTTP_BUFFER_BYTES, HTTP_IDLE_TIMEOUT, HTTP_KEEP_ALIVE_TIMEOUT, HTTP_SHUTDOWN_IDLE_TIMEOUT,
};
use axum::Router;
use axum::body::Body;
use axum::extract::ConnectInfo;
use axum::response::Response;
use bytes::Bytes;
use futures_util::FutureExt;
use hyper::body::{Frame, Incoming, SizeHint};
use hyper_util::rt::{TokioExecutor, TokioIo};
use hyper_util::server::conn::auto;
use hyper_util::service::TowerToHyperService;
use hyperverge_control_api::client::Connection;
use std::io::{self, IoSlice};
use std::net::SocketAddr;
use std::pin::{Pin, pin};
use std::sync::{Arc, Weak};
use std::task::{Context, Poll};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio_util::sync::CancellationToken;
use tower::ServiceExt;
use tracing::debug;

const IDLE_TIMEOUTS: IdleTimeouts =
    IdleTimeouts { within_request: HTTP_IDLE_TIMEOUT, between_requests: HTTP_KEEP_ALIVE_TIMEOUT };

/// Serves a client's requests until `stop` is cancelled or an idle timeout expires.
pub(super) async fn serve<S>(
    stream: S,
    peer: SocketAddr,
    info: Connection,
    router: Router,
    slot: Arc<ConnectionSlot>,
    stop: CancellationToken,
) where
    S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
{
    let service_slot = slot.clone();
    let service = tower::service_fn(move |mut request: http::Request<Incoming>| {
        let request_guard = service_slot.start_request(request.version());
        request.extensions_mut().insert(ConnectInfo(peer));
        request.extensions_mut().insert(info);
        let router = router.clone();
        let request_slot = service_slot.clone();
        async move {
            let response: Response =
                router.oneshot(request.map(|body| Body::new(DrainOnDrop::from(body)))).await?;
            request_slot.start_response();
            drop(request_guard);
            Ok::<_, std::convert::Infallible>(
                response.map(|body| TrackedBody { body, slot: request_slot }),
            )
        }
    });

    let mut builder = auto::Builder::new(TokioExecutor::new());
    builder.http1().max_buf_size(HTTP_BUFFER_BYTES);
    let stream =
        TokioIo::new(TrackedStream { stream, slot: Arc::downgrade(&slot), write_blocked: false });
    let connection =
        builder.serve_connection_with_upgrades(stream, TowerToHyperService::new(service));
    let mut connection = pin!(connection);

    let result = tokio::select! {
        ended = connection.as_mut() => ended,
        () = stop.cancelled() => {
            connection.as_mut().graceful_shutdown();
            tokio::select! {
                ended = connection.as_mut() => ended,
                () = slot.timed_out_or_evicted(HTTP_SHUTDOWN_IDLE_TIMEOUT) => Ok(()),
            }
        }
        () = slot.timed_out_or_evicted(IDLE_TIMEOUTS) => {
            connection.as_mut().graceful_shutdown();
            // Poll once to notify an HTTP/2 client, which costs one write, but don't wait for a
            // reply.
            connection.now_or_never().unwrap_or(Ok(()))
        }
    };
    if let Err(error) = result {
        debug!(error = %error, "connection closed");
    }
}

/// A response body that resets the idle timer whenever the client reads from it.
struct TrackedBody {
    body: Body,
    slot: Arc<ConnectionSlot>,
}

impl hyper::body::Body for TrackedBody {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        self.slot.reset_idle_timer();
        Pin::new(&mut self.body).poll_frame(cx)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

impl Drop for TrackedBody {
    fn drop(&mut self) {
        self.slot.finish_response();
    }
}

/// A stream that reports reads and writes to the connection's idle timer.
struct TrackedStream<S> {
    stream: S,
    /// A weak reference, so that a connection upgraded to a WebSocket no longer counts towards the
    /// HTTP connection limit. The gateway enforces its own limits.
    slot: Weak<ConnectionSlot>,
    /// Whether the last write was blocked waiting for the client.
    write_blocked: bool,
}

impl<S> TrackedStream<S> {
    fn track_write<T>(&mut self, result: Poll<T>) -> Poll<T> {
        if self.write_blocked && result.is_ready() {
            self.slot.upgrade().inspect(|slot| slot.reset_idle_timer());
        }
        self.write_blocked = result.is_pending();
        result
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for TrackedStream<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let filled_before = buffer.filled().len();
        let result = Pin::new(&mut self.stream).poll_read(cx, buffer);
        if buffer.filled().len() > filled_before {
            self.slot.upgrade().inspect(|slot| slot.on_data_received());
        }
        result
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for TrackedStream<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let result = Pin::new(&mut self.stream).poll_write(cx, bytes);
        self.track_write(result)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let result = Pin::new(&mut self.stream).poll_write_vectored(cx, slices);
        self.track_write(result)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let result = Pin::new(&mut self.stream).poll_flush(cx);
        if result.is_ready() {
            self.slot.upgrade().inspect(|slot| slot.on_flush());
        }
        self.track_write(result)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use super::super::connection_limit::ConnectionLimiter;
    use super::*;
    use axum::routing::get;
    use std::time::Duration;
    use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex};
    use tokio::time::Instant;

    const SLOW_HANDLER_DELAY: Duration = Duration::from_secs(600);

    /// Connects to a test server that has a large response at `/long` and a slow response at
    /// `/slow`.
    async fn connect() -> DuplexStream {
        let slow_handler = get(async || {
            tokio::time::sleep(SLOW_HANDLER_DELAY).await;
            "done"
        });
        let router = Router::new()
            .route("/long", get(async || "x".repeat(1_000_000)))
            .route("/slow", slow_handler)
            .route("/", get(async || "hello"));
        let (client, server) = duplex(1_000);
        let slot = Arc::new(ConnectionLimiter::new(1).acquire().await);
        let peer = SocketAddr::from(([127, 0, 0, 1], 1));
        let info = Connection { local: peer, is_tls: false };
        tokio::spawn(serve(server, peer, info, router, slot, CancellationToken::new()));
        client
    }

    /// Sends `bytes`, and returns how long the connection stayed open and the data received.
    async fn send_and_wait_for_close(bytes: &[u8]) -> (Duration, Vec<u8>) {
        let mut client = connect().await;
        client.write_all(bytes).await.expect("takes it");
        let start = now();
        let mut response = Vec::new();
        client.read_to_end(&mut response).await.expect("an end");
        (start.elapsed(), response)
    }

    fn is_close_to(limit: Duration, elapsed: Duration) -> bool {
        (limit..limit + Duration::from_secs(1)).contains(&elapsed)
    }

    #[expect(clippy::disallowed_methods, reason = "the paused clock of the test")]
    fn now() -> Instant {
        Instant::now()
    }

    #[tokio::test(start_paused = true)]
    async fn stalled_client_times_out_at_every_stage() {
        let preface = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\x00\x00\x00\x04\x00\x00\x00\x00\x00";
        for bytes in [b"".as_slice(), b"P", b"PRI * HTTP/", b"GET / HT", preface] {
            let (elapsed, _) = send_and_wait_for_close(bytes).await;
            assert!(
                is_close_to(HTTP_IDLE_TIMEOUT, elapsed),
                "{elapsed:?} after {:?}",
                String::from_utf8_lossy(bytes)
            );
        }
    }

    #[tokio::test(start_paused = true)]
    async fn keep_alive_timeout_applies_only_between_requests() {
        let mut client = connect().await;
        let request = b"GET / HTTP/1.1\r\nhost: a\r\n\r\n";
        let mut response = [0; 1_000];
        for _ in 0..2 {
            client.write_all(request).await.expect("takes it");
            let len = client.read(&mut response).await.expect("an answer");
            assert!(response[..len].ends_with(b"hello"));
            tokio::time::sleep(HTTP_KEEP_ALIVE_TIMEOUT - Duration::from_secs(1)).await;
        }

        client.write_all(b"GET / HT").await.expect("takes it");
        let start = now();
        assert_eq!(client.read(&mut response).await.expect("an end"), 0);
        assert!(is_close_to(HTTP_IDLE_TIMEOUT, start.elapsed()), "{:?}", start.elapsed());
        let (elapsed, _) = send_and_wait_for_close(request).await;
        assert!(is_close_to(HTTP_KEEP_ALIVE_TIMEOUT, elapsed), "{elapsed:?}");
    }

    #[tokio::test(start_paused = true)]
    async fn connection_stays_open_when_body_arrives_after_rejection() {
        let mut client = connect().await;
        let mut response = [0; 1_000];
        let head = b"POST / HTTP/1.1\r\nhost: a\r\ncontent-length: 5\r\n\r\n";
        client.write_all(head).await.expect("takes it");
        let len = client.read(&mut response).await.expect("an answer");
        assert!(response[..len].starts_with(b"HTTP/1.1 405"));
        client.write_all(b"hello").await.expect("takes the rest");
        client.write_all(b"GET / HTTP/1.1\r\nhost: a\r\n\r\n").await.expect("takes another");
        let len = client.read(&mut response).await.expect("an answer");
        assert!(response[..len].ends_with(b"hello"));
    }

    #[tokio::test(start_paused = true)]
    async fn slow_handler_does_not_trigger_idle_timeout() {
        let (elapsed, response) =
            send_and_wait_for_close(b"GET /slow HTTP/1.1\r\nhost: a\r\n\r\n").await;
        assert!(elapsed >= SLOW_HANDLER_DELAY, "{elapsed:?}");
        assert!(response.ends_with(b"done"), "{}", String::from_utf8_lossy(&response));
    }

    #[tokio::test(start_paused = true)]
    async fn slow_reader_is_served_but_stalled_reader_times_out() {
        let request = b"GET /long HTTP/1.1\r\nhost: a\r\nconnection: close\r\n\r\n";
        let mut slow_client = connect().await;
        slow_client.write_all(request).await.expect("takes it");
        let mut buffer = [0; 20_000];
        let mut total = 0;
        loop {
            tokio::time::sleep(HTTP_IDLE_TIMEOUT / 2).await;
            match slow_client.read(&mut buffer).await.expect("open") {
                0 => break,
                len => total += len,
            }
        }
        assert!(total > 1_000_000, "{total} bytes");

        let mut stalled_client = connect().await;
        stalled_client.write_all(request).await.expect("takes it");
        tokio::time::sleep(HTTP_IDLE_TIMEOUT * 2).await;
        let mut response = Vec::new();
        stalled_client.read_to_end(&mut response).await.expect("an end");
        assert!(response.len() < 100_000, "{} bytes", response.len());
    }
}
