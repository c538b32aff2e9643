//! HTTP/3 (RFC 9114) over a QUIC connection.
//!
//! The `h3` crate buffers incomplete frames without a limit, so this module counts the bytes
//! received on the connection and aborts oversized responses.

use super::super::target::Target;
use super::RemainingBytes;
use super::drive::drive;
use super::errors::{FailureBuilder, ResponseProgress};
use crate::clock;
use crate::probe::deadline::{Deadline, Phase};
use crate::probe::dial::elapsed_since;
use crate::probe::failure::Failure;
use crate::probe::limits;
use crate::probe::tls::classify_quic_close;
use ::http::response::Parts;
use ::http::{Method, Request};
use bytes::{Buf, Bytes};
use h3::client::{RequestStream, SendRequest};
use h3::error::{Code, ConnectionError, LocalError, StreamError};
use h3_quinn::{BidiStream, OpenStreams};
use std::future::Future;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

type ResponseStream = RequestStream<BidiStream<Bytes>, Bytes>;

pub(in super::super) struct Exchange<'a> {
    quic: quinn::Connection,
    connection: Option<ConnectionDriver>,
    /// Retained because dropping the sender closes the connection.
    sender: Option<SendRequest<OpenStreams, Bytes>>,
    response: Option<ResponseStream>,
    /// Tracked here because `h3` doesn't enforce `Content-Length`.
    remaining_bytes: RemainingBytes,
    ignore_body: bool,
    request_sent_at: Option<Instant>,
    headers_received_at: Option<Instant>,
    last_read_at: Option<Instant>,
    target: &'a Target,
}

/// The reason an HTTP/3 request failed.
enum RequestError {
    Stream(StreamError),
    Connection,
    ResponseTooLarge,
}

/// A future that drives the connection and limits the number of bytes received.
struct ConnectionDriver {
    connection: h3::client::Connection<h3_quinn::Connection, Bytes>,
    quic: quinn::Connection,
    max_rx_bytes: u64,
}

impl Future for ConnectionDriver {
    type Output = Result<(), RequestError>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        if self.quic.stats().udp_rx.bytes > self.max_rx_bytes {
            return Poll::Ready(Err(RequestError::ResponseTooLarge));
        }
        self.connection.poll_close(cx).map(|_| Err(RequestError::Connection))
    }
}

impl<'a> Exchange<'a> {
    pub(super) fn new(quic: quinn::Connection, target: &'a Target) -> Self {
        Self {
            quic,
            connection: None,
            sender: None,
            response: None,
            remaining_bytes: RemainingBytes::default(),
            ignore_body: false,
            request_sent_at: None,
            headers_received_at: None,
            last_read_at: None,
            target,
        }
    }

    pub(super) async fn send(
        &mut self,
        request: Request<Bytes>,
        deadline: &mut Deadline<'_>,
    ) -> Result<Parts, Failure> {
        let method = request.method().clone();
        let mut stream =
            match deadline.run_phase(Phase::Processing, self.start_request(request)).await? {
                Ok(stream) => stream,
                Err(error) => return Err(self.classify_error(&error)),
            };
        self.request_sent_at = Some(clock::monotonic());

        let head_future = drive(&mut self.connection, read_final_headers(&mut stream));
        let head = match deadline.run_phase(Phase::Processing, head_future).await? {
            Ok(head) => head,
            Err(error) => return Err(self.classify_error(&error)),
        };
        self.headers_received_at = Some(clock::monotonic());
        self.last_read_at = self.headers_received_at;

        self.raise_body_limit(limits::MAX_BODY_PHASE_BYTES);
        self.remaining_bytes = RemainingBytes::from_headers(&method, &head);
        // Some servers send a body in response to HEAD, so ignore it.
        self.ignore_body = method == Method::HEAD;
        self.response = Some(stream);
        Ok(head)
    }

    /// Opens a stream and sends the request.
    async fn start_request(
        &mut self,
        request: Request<Bytes>,
    ) -> Result<ResponseStream, RequestError> {
        let (head, body) = self.target.to_absolute_form(request).into_parts();
        let max_rx_bytes =
            self.quic.stats().udp_rx.bytes.saturating_add(limits::MAX_HEADER_PHASE_BYTES);
        let mut builder = h3::client::builder();
        builder.max_field_section_size(limits::MAX_HEADER_LIST_BYTES.into()).send_grease(false);
        let transport = h3_quinn::Connection::new(self.quic.clone());
        let (connection, mut sender) =
            builder.build(transport).await.map_err(|_| RequestError::Connection)?;
        self.connection =
            Some(ConnectionDriver { connection, quic: self.quic.clone(), max_rx_bytes });

        let stream = drive(&mut self.connection, async {
            let request = Request::from_parts(head, ());
            let mut stream = sender.send_request(request).await.map_err(RequestError::Stream)?;
            if !body.is_empty() {
                stream.send_data(body).await.map_err(RequestError::Stream)?;
            }
            stream.finish().await.map_err(RequestError::Stream)?;
            Ok(stream)
        });
        let stream = stream.await?;
        self.sender = Some(sender);
        Ok(stream)
    }

    pub(super) async fn next_chunk(
        &mut self,
        deadline: &mut Deadline<'_>,
    ) -> Result<Option<Bytes>, Failure> {
        let Some(stream) = self.response.as_mut().filter(|_| !self.ignore_body) else {
            return Ok(None);
        };
        let chunk_future = drive(&mut self.connection, async {
            // `h3` returns `None` for an empty frame as well as at the end of the stream. Read
            // twice to tell them apart, since only the end is reported again.
            for _ in 0..2 {
                let data = stream.recv_data().await.map_err(RequestError::Stream)?;
                if let Some(mut data) = data {
                    return Ok(Some(data.copy_to_bytes(data.remaining())));
                }
            }
            Ok(None)
        });
        let chunk = match deadline.run_phase(Phase::Transfer, chunk_future).await? {
            Ok(chunk) => chunk,
            Err(error) => return Err(self.classify_error(&error)),
        };

        self.last_read_at = Some(clock::monotonic());
        self.remaining_bytes.consume(chunk.as_ref().map_or(0, Bytes::len));
        if chunk.is_none() && self.remaining_bytes.has_remaining() {
            return Err(self.failure_builder().aborted("aborted the request"));
        }
        Ok(chunk)
    }

    pub(super) fn raise_body_limit(&mut self, bytes: u64) {
        if let Some(driver) = &mut self.connection {
            driver.max_rx_bytes = driver.max_rx_bytes.saturating_add(bytes);
        }
    }

    pub(super) fn processing_time(&self) -> Option<Duration> {
        let sent_at = self.request_sent_at?;
        let elapsed = self.headers_received_at.map(|at| at.saturating_duration_since(sent_at));
        Some(elapsed.unwrap_or_else(|| elapsed_since(sent_at)))
    }

    pub(super) fn transfer_time(&self, is_complete: bool) -> Option<Duration> {
        let start = self.headers_received_at?;
        let end = if is_complete { self.last_read_at } else { None };
        Some(end.map_or_else(|| elapsed_since(start), |at| at.saturating_duration_since(start)))
    }

    pub(super) fn failure_builder(&self) -> FailureBuilder<'_> {
        let progress = if self.response.is_some() {
            ResponseProgress::ReadingBody
        } else {
            ResponseProgress::RequestSent
        };
        FailureBuilder { display_name: &self.target.display_name, version: "HTTP/3", progress }
    }

    fn classify_error(&self, error: &RequestError) -> Failure {
        let failure_builder = self.failure_builder();
        match error {
            RequestError::ResponseTooLarge if self.response.is_some() => {
                failure_builder.body_too_large()
            }
            RequestError::ResponseTooLarge
            | RequestError::Stream(StreamError::HeaderTooBig { .. }) => {
                failure_builder.headers_too_large()
            }
            RequestError::Stream(StreamError::ConnectionError { 0: error, .. })
                if self.response.is_none() && is_oversized_frame(error) =>
            {
                failure_builder.headers_too_large()
            }
            RequestError::Stream(StreamError::RemoteTerminate { code, .. }) => {
                classify_error_code(failure_builder, *code, "aborted the request")
            }
            RequestError::Stream(_) | RequestError::Connection => {
                self.classify_close_reason(failure_builder)
            }
        }
    }

    /// Builds a failure from the connection's close reason, which is more informative than the
    /// request's error.
    fn classify_close_reason(&self, failure_builder: FailureBuilder<'_>) -> Failure {
        use quinn::ConnectionError as Lost;
        match self.quic.close_reason() {
            Some(Lost::ApplicationClosed(close)) => classify_error_code(
                failure_builder,
                Code::from(close.error_code.into_inner()),
                "closed the connection",
            ),
            Some(Lost::TimedOut) => failure_builder.timed_out(),
            Some(Lost::ConnectionClosed(close)) => {
                let rejection =
                    classify_quic_close(failure_builder.display_name, u64::from(close.error_code));
                rejection.unwrap_or_else(|| failure_builder.aborted("closed the connection"))
            }
            Some(Lost::Reset) => failure_builder.aborted("closed the connection"),
            // The agent closed the connection because of an error.
            _ => failure_builder.malformed(),
        }
    }
}

fn is_oversized_frame(error: &ConnectionError) -> bool {
    let ConnectionError::Local { error, .. } = error else { return false };
    matches!(error, LocalError::Application { code: Code::H3_EXCESSIVE_LOAD, .. })
}

fn classify_error_code(failure_builder: FailureBuilder<'_>, code: Code, action: &str) -> Failure {
    if code == Code::H3_VERSION_FALLBACK {
        failure_builder.version_mismatch("requires HTTP/1.1 for this request")
    } else {
        failure_builder.aborted(&format!("{action} ({code})"))
    }
}

/// Reads the final response's headers, skipping interim (1xx) responses. The connection's byte
/// limit bounds the loop.
async fn read_final_headers(stream: &mut ResponseStream) -> Result<Parts, RequestError> {
    loop {
        let head = stream.recv_response().await.map_err(RequestError::Stream)?;
        if !head.status().is_informational() {
            return Ok(head.into_parts().0);
        }
    }
}
