//! One request and its answer, in any version of HTTP.
//!
//! Each version has a file with the same steps. `send` sends the request and waits for the headers.
//! `chunk` reads the body. `processing` and `transfer` return durations. Code for all versions is
//! here. HTTP/1.1 is the most frequent and is stored in place. The others are in boxes to save
//! memory.
//!
//! To add a version, add a file, a variant, and its lines below.

mod drive;
mod fault;
mod http1;
mod http2;
mod http3;

use super::decode::Intake;
use super::stream::Stream;
use super::target::Target;
use crate::probe::budget::Share;
use crate::probe::deadline::Deadline;
use crate::probe::failure::Failure;
use crate::probe::limits;
use ::http::header::CONTENT_LENGTH;
use ::http::response::Parts;
use ::http::{HeaderMap, Method, Request, StatusCode, Version};
use bytes::Bytes;
use fault::Fault;
use hyperverge_agent_core::judge::BodyReader;
use hyperverge_protocol::limits::SAMPLE_BYTES;
use std::time::Duration;

/// A connection for at most one request.
#[expect(clippy::large_enum_variant, reason = "the large one is the common one")]
pub(super) enum Exchange<'a> {
    Http1(http1::Exchange<'a>),
    Http2(Box<http2::Exchange<'a>>),
    Http3(Box<http3::Exchange<'a>>),
}

impl<'a> Exchange<'a> {
    /// Uses HTTP/1.1 over `stream`.
    pub(super) fn http1(stream: Stream, target: &'a Target) -> Self {
        Self::Http1(http1::Exchange::new(stream, &target.shown))
    }

    /// Uses HTTP/2 over `stream`.
    pub(super) fn http2(stream: Stream, target: &'a Target) -> Self {
        Self::Http2(Box::new(http2::Exchange::new(stream, target)))
    }

    /// Uses HTTP/3 over `connection`.
    pub(super) fn http3(connection: quinn::Connection, target: &'a Target) -> Self {
        Self::Http3(Box::new(http3::Exchange::new(connection, target)))
    }

    /// Sends `request`, which has the form for HTTP/1.1, and waits for the headers of the answer.
    pub(super) async fn send(
        &mut self,
        request: Request<Bytes>,
        deadline: &mut Deadline<'_>,
    ) -> Result<Parts, Failure> {
        match self {
            Self::Http1(exchange) => exchange.send(request, deadline).await,
            Self::Http2(exchange) => Box::pin(exchange.send(request, deadline)).await,
            Self::Http3(exchange) => Box::pin(exchange.send(request, deadline)).await,
        }
    }

    /// Allows more bytes after the headers than usual.
    pub(super) fn allow(&mut self, bytes: u64) {
        match self {
            Self::Http1(exchange) => exchange.allow(bytes),
            Self::Http2(exchange) => exchange.allow(bytes),
            Self::Http3(exchange) => exchange.allow(bytes),
        }
    }

    /// The next chunk of the body. `None` at its end.
    pub(super) async fn chunk(
        &mut self,
        deadline: &mut Deadline<'_>,
    ) -> Result<Option<Bytes>, Failure> {
        match self {
            Self::Http1(exchange) => exchange.chunk(deadline).await,
            Self::Http2(exchange) => exchange.chunk(deadline).await,
            Self::Http3(exchange) => exchange.chunk(deadline).await,
        }
    }

    /// The fields after the body. Only gRPC has them, so only HTTP/2 reads them.
    pub(super) async fn trailers(
        &mut self,
        deadline: &mut Deadline<'_>,
    ) -> Result<HeaderMap, Failure> {
        match self {
            Self::Http2(exchange) => Box::pin(exchange.trailers(deadline)).await,
            Self::Http1(_) | Self::Http3(_) => Ok(HeaderMap::new()),
        }
    }

    /// Reads the body into `intake` until its end, its limit, or the end of the budget of all
    /// checks.
    pub(super) async fn read(
        &mut self,
        intake: &mut Intake<'_>,
        share: &mut Share<'_>,
        deadline: &mut Deadline<'_>,
    ) -> Result<(), Failure> {
        while let Some(chunk) = self.chunk(deadline).await? {
            let more = intake.take(&chunk).map_err(|_| self.undecodable())?;
            share.cover(intake.memory())?;
            if !more {
                return Ok(());
            }
        }
        intake.finish().map_err(|_| self.undecodable())
    }

    /// The beginning of the body of an answer that has failed already, if it arrives soon.
    pub(super) async fn sample(
        &mut self,
        headers: &HeaderMap,
        share: &mut Share<'_>,
        deadline: &mut Deadline<'_>,
    ) -> Vec<u8> {
        let mut intake = Intake::new(headers, BodyReader::sampling(), SAMPLE_BYTES);
        let read = self.read(&mut intake, share, deadline);
        // The sample is what has arrived, even if reading failed or took too long.
        drop(tokio::time::timeout(limits::SAMPLE_PATIENCE, read).await);
        intake.into_reader().into_sample()
    }

    /// How long the target took until its answer began. `None` if no request was sent.
    pub(super) fn processing(&self) -> Option<Duration> {
        match self {
            Self::Http1(exchange) => exchange.processing(),
            Self::Http2(exchange) => exchange.processing(),
            Self::Http3(exchange) => exchange.processing(),
        }
    }

    /// How long the transfer of the answer took if it is `over`, or has taken so far.
    pub(super) fn transfer(&self, over: bool) -> Option<Duration> {
        match self {
            Self::Http1(exchange) => exchange.transfer(over),
            Self::Http2(exchange) => exchange.transfer(over),
            Self::Http3(exchange) => exchange.transfer(over),
        }
    }

    /// The failure for a body that breaks its `Content-Encoding`.
    pub(super) fn undecodable(&self) -> Failure {
        self.fault().encoding()
    }

    fn fault(&self) -> Fault<'_> {
        match self {
            Self::Http1(exchange) => exchange.fault(),
            Self::Http2(exchange) => exchange.fault(),
            Self::Http3(exchange) => exchange.fault(),
        }
    }
}

/// The missing part of a body, by the length in its headers.
#[derive(Debug, Default)]
struct Missing(Option<u64>);

impl Missing {
    /// Reads the length from the headers of an answer to `method`.
    fn announced(method: &Method, head: &Parts) -> Self {
        let bodiless = method == Method::HEAD || head.status == StatusCode::NOT_MODIFIED;
        let length = head.headers.get(CONTENT_LENGTH).and_then(|value| value.to_str().ok());
        Self(length.filter(|_| !bodiless).and_then(|length| length.parse().ok()))
    }

    fn take(&mut self, bytes: usize) {
        self.0 = self.0.map(|missing| missing.saturating_sub(bytes as u64));
    }

    fn any(&self) -> bool {
        self.0.is_some_and(|missing| missing > 0)
    }
}

/// The version number in its usual form.
pub(super) fn version(head: &Parts) -> &'static str {
    match head.version {
        Version::HTTP_10 => "1.0",
        Version::HTTP_2 => "2",
        Version::HTTP_3 => "3",
        _ => "1.1",
    }
}
