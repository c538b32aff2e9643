//! Serves HTTP on a single TCP connection.
//!
//! hyper has timeouts for some stages, but not for the first byte, an idle HTTP/2 connection or a
//! client that doesn't read its response. The connection's [`ConnectionSlot`] enforces timeouts for
//! all stages (see `connection_limit.rs`).

use super::connection_limit::{Patience, Place};
use super::leftover::Whole;
use crate::limits::{HTTP_BUFFER_BYTES, HTTP_FAREWELL, HTTP_IDLE, HTTP_KEPT_ALIVE};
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
use hyperverge_logging::debug;
use std::io::{self, IoSlice};
use std::net::SocketAddr;
use std::pin::{Pin, pin};
use std::sync::{Arc, Weak};
use std::task::{Context, Poll};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio_util::sync::CancellationToken;
use tower::ServiceExt;

const PATIENCE: Patience =
    Patience { within_request: HTTP_IDLE, between_requests: HTTP_KEPT_ALIVE };

/// Serves a client's requests until `stop` is cancelled or an idle timeout expires.
pub(super) async fn serve<S>(
    stream: S,
    peer: SocketAddr,
    router: Router,
    place: Arc<Place>,
    stop: CancellationToken,
) where
    S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
{
    let seat = place.clone();
    let service = tower::service_fn(move |mut request: http::Request<Incoming>| {
        let working = seat.begin_request(request.version());
        request.extensions_mut().insert(ConnectInfo(peer));
        let (router, seat) = (router.clone(), seat.clone());
        async move {
            let response: Response =
                router.oneshot(request.map(|body| Body::new(Whole::from(body)))).await?;
            seat.begin_answer();
            drop(working);
            Ok::<_, std::convert::Infallible>(response.map(|body| Answer { body, place: seat }))
        }
    });

    let mut builder = auto::Builder::new(TokioExecutor::new());
    builder.http1().max_buf_size(HTTP_BUFFER_BYTES);
    let stream = TokioIo::new(Watched { stream, place: Arc::downgrade(&place), blocked: false });
    let connection =
        builder.serve_connection_with_upgrades(stream, TowerToHyperService::new(service));
    let mut connection = pin!(connection);

    let ended = tokio::select! {
        ended = connection.as_mut() => ended,
        () = stop.cancelled() => {
            connection.as_mut().graceful_shutdown();
            tokio::select! {
                ended = connection.as_mut() => ended,
                () = place.given_up(HTTP_FAREWELL) => Ok(()),
            }
        }
        () = place.given_up(PATIENCE) => {
            connection.as_mut().graceful_shutdown();
            // Poll once to notify an HTTP/2 client, which costs one write, but don't wait for a
            // reply.
            connection.now_or_never().unwrap_or(Ok(()))
        }
    };
    if let Err(error) = ended {
        debug!(error = %error, "connection ended");
    }
}

/// A response body that resets the idle timer whenever the client reads from it.
struct Answer {
    body: Body,
    place: Arc<Place>,
}

impl hyper::body::Body for Answer {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        self.place.client_acted();
        Pin::new(&mut self.body).poll_frame(cx)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

impl Drop for Answer {
    fn drop(&mut self) {
        self.place.end_answer();
    }
}

/// A stream that reports client activity, in both directions, to the connection's slot.
struct Watched<S> {
    stream: S,
    /// A weak reference, so that upgrading to a WebSocket releases the slot. The gateway enforces
    /// its own limits.
    place: Weak<Place>,
    /// Whether the last write was blocked waiting for the client.
    blocked: bool,
}

impl<S> Watched<S> {
    fn note<T>(&mut self, written: Poll<T>) -> Poll<T> {
        if self.blocked && written.is_ready() {
            self.place.upgrade().inspect(|place| place.client_acted());
        }
        self.blocked = written.is_pending();
        written
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for Watched<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        let read = Pin::new(&mut self.stream).poll_read(cx, buffer);
        if buffer.filled().len() > before {
            self.place.upgrade().inspect(|place| place.received());
        }
        read
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Watched<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.stream).poll_write(cx, bytes);
        self.note(written)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.stream).poll_write_vectored(cx, slices);
        self.note(written)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let flushed = Pin::new(&mut self.stream).poll_flush(cx);
        if flushed.is_ready() {
            self.place.upgrade().inspect(|place| place.flushed());
        }
        self.note(flushed)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use super::super::connection_limit::Room;
    use super::*;
    use axum::routing::get;
    use std::time::Duration;
    use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex};
    use tokio::time::Instant;

    const LONG: Duration = Duration::from_secs(600);

    /// Connects to a test server that has a large response at `/long` and a slow response at
    /// `/slow`.
    async fn client() -> DuplexStream {
        let slow = get(async || {
            tokio::time::sleep(LONG).await;
            "done"
        });
        let router = Router::new()
            .route("/long", get(async || "x".repeat(1_000_000)))
            .route("/slow", slow)
            .route("/", get(async || "hello"));
        let (client, server) = duplex(1_000);
        let place = Arc::new(Room::new(1).enter().await);
        let peer = SocketAddr::from(([127, 0, 0, 1], 1));
        tokio::spawn(serve(server, peer, router, place, CancellationToken::new()));
        client
    }

    /// Sends `bytes`, and returns how long the connection stayed open and the data received.
    async fn open_for(bytes: &[u8]) -> (Duration, Vec<u8>) {
        let mut client = client().await;
        client.write_all(bytes).await.expect("takes it");
        let (since, mut answer) = (clock(), Vec::new());
        client.read_to_end(&mut answer).await.expect("an end");
        (since.elapsed(), answer)
    }

    fn is_about(limit: Duration, open: Duration) -> bool {
        (limit..limit + Duration::from_secs(1)).contains(&open)
    }

    #[expect(clippy::disallowed_methods, reason = "the paused clock of the test")]
    fn clock() -> Instant {
        Instant::now()
    }

    #[tokio::test(start_paused = true)]
    async fn a_client_that_sends_nothing_more_is_closed_at_every_stage() {
        let preface = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\x00\x00\x00\x04\x00\x00\x00\x00\x00";
        for bytes in [b"".as_slice(), b"P", b"PRI * HTTP/2", b"GET / HT", preface] {
            let (open, _) = open_for(bytes).await;
            assert!(
                is_about(HTTP_IDLE, open),
                "{open:?} after {:?}",
                String::from_utf8_lossy(bytes)
            );
        }
    }

    #[tokio::test(start_paused = true)]
    async fn between_requests_a_client_may_be_idle_longer_than_within_one() {
        let mut client = client().await;
        let request = b"GET / HTTP/1.1\r\nhost: a\r\n\r\n";
        let mut answer = [0; 1_000];
        for _ in 0..2 {
            client.write_all(request).await.expect("takes it");
            let read = client.read(&mut answer).await.expect("an answer");
            assert!(answer[..read].ends_with(b"hello"));
            tokio::time::sleep(HTTP_KEPT_ALIVE - Duration::from_secs(1)).await;
        }

        client.write_all(b"GET / HT").await.expect("takes it");
        let since = clock();
        assert_eq!(client.read(&mut answer).await.expect("an end"), 0);
        assert!(is_about(HTTP_IDLE, since.elapsed()), "{:?}", since.elapsed());
        let (open, _) = open_for(request).await;
        assert!(is_about(HTTP_KEPT_ALIVE, open), "{open:?}");
    }

    #[tokio::test(start_paused = true)]
    async fn a_body_that_comes_after_its_refusal_does_not_end_the_connection() {
        let mut client = client().await;
        let mut answer = [0; 1_000];
        let head = b"POST / HTTP/1.1\r\nhost: a\r\ncontent-length: 5\r\n\r\n";
        client.write_all(head).await.expect("takes it");
        let read = client.read(&mut answer).await.expect("an answer");
        assert!(answer[..read].starts_with(b"HTTP/1.1 405"));
        client.write_all(b"hello").await.expect("takes the rest");
        client.write_all(b"GET / HTTP/1.1\r\nhost: a\r\n\r\n").await.expect("takes another");
        let read = client.read(&mut answer).await.expect("an answer");
        assert!(answer[..read].ends_with(b"hello"));
    }

    #[tokio::test(start_paused = true)]
    async fn a_long_request_is_not_cut() {
        let (open, answer) = open_for(b"GET /slow HTTP/1.1\r\nhost: a\r\n\r\n").await;
        assert!(open >= LONG, "{open:?}");
        assert!(answer.ends_with(b"done"), "{}", String::from_utf8_lossy(&answer));
    }

    #[tokio::test(start_paused = true)]
    async fn an_answer_may_be_read_slowly_but_not_left_unread() {
        let request = b"GET /long HTTP/1.1\r\nhost: a\r\nconnection: close\r\n\r\n";
        let mut slow = client().await;
        slow.write_all(request).await.expect("takes it");
        let (mut part, mut read) = ([0; 20_000], 0);
        loop {
            tokio::time::sleep(HTTP_IDLE / 2).await;
            match slow.read(&mut part).await.expect("open") {
                0 => break,
                more => read += more,
            }
        }
        assert!(read > 1_000_000, "{read} bytes");

        let mut unread = client().await;
        unread.write_all(request).await.expect("takes it");
        tokio::time::sleep(HTTP_IDLE * 2).await;
        let mut answer = Vec::new();
        unread.read_to_end(&mut answer).await.expect("an end");
        assert!(answer.len() < 100_000, "{} bytes", answer.len());
    }
}
