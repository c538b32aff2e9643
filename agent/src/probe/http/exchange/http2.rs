//! HTTP/2 (RFC 9113), negotiated with ALPN or used with prior knowledge.
//!
//! This module uses the `h2` crate directly, because hyper would spawn a task for each request.
//! `h2` limits continuation frames, empty frames, resets and header lists, while the meter limits
//! the total bytes received, as for HTTP/1.1.
//!
//! The preface, settings and request are sent in a single write. If the server has closed the
//! connection with a TLS alert, the first write triggers a reset, and a second write would make the
//! alert unreadable.
//!
//! A server sends its settings before the response, so the `processing` phase ends when the
//! response headers are read, rather than at the first byte.

use super::super::meter::{Meter, Metered};
use super::super::stream::Stream;
use super::super::target::Target;
use super::Missing;
use super::drive::drive;
use super::fault::{Fault, Progress};
use crate::clock;
use crate::probe::deadline::{Deadline, Phase};
use crate::probe::dial::since;
use crate::probe::failure::Failure;
use crate::probe::limits;
use ::http::response::Parts;
use ::http::{HeaderMap, Request};
use bytes::Bytes;
use h2::client::{Builder, Connection, SendRequest};
use h2::{Reason, RecvStream};
use hyperverge_protocol::limits::DEFAULT_BODY_LIMIT;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::io::BufWriter;

pub(in super::super) struct Exchange<'a> {
    stream: Option<Metered>,
    connection: Option<Connection<BufWriter<Metered>, Bytes>>,
    /// Retained because dropping the sender closes the connection.
    sender: Option<SendRequest<Bytes>>,
    body: Option<RecvStream>,
    missing: Missing,
    meter: Arc<Meter>,
    asked: Option<Instant>,
    answered: Option<Instant>,
    target: &'a Target,
}

impl<'a> Exchange<'a> {
    pub(super) fn new(stream: Stream, target: &'a Target) -> Self {
        let (stream, meter) = Metered::new(stream);
        Self {
            stream: Some(stream),
            connection: None,
            sender: None,
            body: None,
            missing: Missing::default(),
            meter,
            asked: None,
            answered: None,
            target,
        }
    }

    pub(super) async fn send(
        &mut self,
        request: Request<Bytes>,
        deadline: &mut Deadline<'_>,
    ) -> Result<Parts, Failure> {
        let Some(stream) = self.stream.take() else {
            return Err(self.fault().ended("closed the connection"));
        };
        let (head, body) = self.target.absolute(request).into_parts();
        let method = head.method.clone();
        let begun =
            deadline.within(Phase::Processing, builder().handshake(BufWriter::new(stream))).await?;
        let (mut sender, connection) = begun.map_err(|error| self.judge(&error))?;
        self.connection = Some(connection);

        let (answer, mut sending) = sender
            .send_request(Request::from_parts(head, ()), body.is_empty())
            .map_err(|error| self.judge(&error))?;
        self.sender = Some(sender);
        if !body.is_empty() {
            sending.send_data(body, true).map_err(|error| self.judge(&error))?;
        }
        self.asked = Some(clock::monotonic());

        let answered = drive(&mut self.connection, answer);
        let answer = match deadline.within(Phase::Processing, answered).await? {
            Ok(answer) => answer,
            Err(error) => return Err(self.judge(&error)),
        };
        self.answered = Some(self.meter.last_read().unwrap_or_else(clock::monotonic));
        self.meter.end_head();
        self.connection.as_mut().map(widen);

        let (head, body) = answer.into_parts();
        self.missing = Missing::announced(&method, &head);
        self.body = Some(body);
        Ok(head)
    }

    pub(super) async fn chunk(
        &mut self,
        deadline: &mut Deadline<'_>,
    ) -> Result<Option<Bytes>, Failure> {
        let Some(body) = &mut self.body else { return Ok(None) };
        let next = drive(&mut self.connection, async { body.data().await.transpose() });
        match deadline.within(Phase::Transfer, next).await? {
            Ok(Some(chunk)) => {
                self.missing.take(chunk.len());
                // Ignore errors: this fails only if the stream has closed, which the next read
                // reports.
                drop(body.flow_control().release_capacity(chunk.len()));
                Ok(Some(chunk))
            }
            Ok(None) => Ok(None),
            Err(error) => Err(self.judge(&error)),
        }
    }

    pub(super) async fn trailers(
        &mut self,
        deadline: &mut Deadline<'_>,
    ) -> Result<HeaderMap, Failure> {
        let Some(body) = &mut self.body else { return Ok(HeaderMap::new()) };
        let next = drive(&mut self.connection, body.trailers());
        let trailers = deadline.within(Phase::Transfer, next).await?;
        Ok(trailers.map_err(|error| self.judge(&error))?.unwrap_or_default())
    }

    pub(super) fn allow(&self, bytes: u64) {
        self.meter.allow(bytes);
    }

    pub(super) fn processing(&self) -> Option<Duration> {
        let asked = self.asked?;
        let took = self.answered.map(|at| at.saturating_duration_since(asked));
        Some(took.unwrap_or_else(|| since(asked)))
    }

    pub(super) fn transfer(&self, over: bool) -> Option<Duration> {
        let answered = self.answered?;
        let last = if over { self.meter.last_read() } else { None };
        Some(last.map_or_else(|| since(answered), |at| at.saturating_duration_since(answered)))
    }

    pub(super) fn fault(&self) -> Fault<'_> {
        let progress = if self.body.is_some() { Progress::Body } else { Progress::Asked };
        Fault { shown: &self.target.shown, version: "HTTP/2", progress }
    }

    fn judge(&self, error: &h2::Error) -> Failure {
        let fault = self.fault();
        if self.meter.speaks_http1() {
            return fault.version("answered in HTTP/1 where HTTP/2 was expected");
        }
        if let Some(failure) = self.meter.take_error().and_then(|error| fault.io(&error)) {
            return failure;
        }

        match error.reason() {
            Some(Reason::HTTP_1_1_REQUIRED) if error.is_remote() => {
                fault.version("wants HTTP/1.1 for this request")
            }
            Some(reason) if error.is_remote() => {
                fault.ended(&format!("ended the request ({})", reason.description()))
            }
            // `h2` uses this code for too many CONTINUATION frames and for oversized header lists.
            Some(Reason::ENHANCE_YOUR_CALM) if self.body.is_none() => fault.headers_too_large(),
            // `h2` also reports a truncated body as a protocol error.
            Some(Reason::PROTOCOL_ERROR) if error.is_reset() && self.missing.any() => {
                fault.ended("ended the request")
            }
            Some(_) => fault.malformed(),
            None => fault.ended("closed the connection"),
        }
    }
}

/// Returns a connection builder that leaves the flow control windows at 64 KiB, because all data
/// received before the end of the headers counts towards the header limit.
fn builder() -> Builder {
    let mut builder = Builder::new();
    builder.enable_push(false).max_header_list_size(limits::HEADER_LIST_BYTES);
    builder
}

/// Grows the flow control windows to fit a full body, so that the agent never stalls the transfer.
fn widen(connection: &mut Connection<BufWriter<Metered>, Bytes>) {
    let window = u32::try_from(DEFAULT_BODY_LIMIT).unwrap_or(u32::MAX);
    connection.set_target_window_size(window);
    // This fails only if an earlier settings change is unacknowledged, in which case the window
    // still grows as data is read.
    drop(connection.set_initial_window_size(window));
}
