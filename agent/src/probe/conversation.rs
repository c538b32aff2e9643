//! A request-response exchange over one connection, with size and time limits and optional
//! STARTTLS.
//!
//! Time until the target's first byte counts as `processing`, further waiting as `transfer`, and
//! the handshake as `tls`.

use super::deadline::{Deadline, Phase};
use super::dial::{add, secure, since};
use super::failure::Failure;
use super::limits;
use super::tls::{Handshake, judge_read};
use super::wire::{Stamped, Wire};
use crate::clock;
use bytes::BufMut;
use hyperverge_protocol::limits::MAX_SAMPLE_BYTES;
use hyperverge_protocol::outcome::{Observation, Reason};
use std::io;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio_rustls::client::TlsStream;

/// A connection to a target that buffers received data and records phase timings.
#[derive(Debug)]
pub struct Conversation<'a> {
    stream: Stream,
    shown: &'a str,
    /// All data received from the target.
    heard: Vec<u8>,
    /// Offset in `received` of the response to the last message sent.
    turn: usize,
    processing: Option<Duration>,
    transfer: Option<Duration>,
    /// Whether the server requested a client certificate and has not yet been seen to accept it.
    unsettled: bool,
}

#[derive(Debug)]
enum Stream {
    Plain(Wire),
    Tls(Box<TlsStream<Wire>>),
    /// A tunnel through a proxy.
    Tunnel(Box<super::http::Stream>),
    /// The stream was consumed by a failed TLS handshake.
    Gone,
}

impl<'a> Conversation<'a> {
    /// Starts a conversation over an established connection.
    pub fn new(wire: Wire, shown: &'a str) -> Self {
        Self::over(Stream::Plain(wire.may_be_urgent()), shown)
    }

    /// Starts a conversation through a proxy.
    pub(super) fn through(tunnel: super::http::Stream, shown: &'a str) -> Self {
        Self::over(Stream::Tunnel(Box::new(tunnel)), shown)
    }

    fn over(stream: Stream, shown: &'a str) -> Self {
        Self {
            stream,
            shown,
            heard: Vec::new(),
            turn: 0,
            processing: None,
            transfer: None,
            unsettled: false,
        }
    }

    /// Returns the target's name for use in messages.
    pub fn shown(&self) -> &'a str {
        self.shown
    }

    /// Returns the data received since the last call to `send`.
    pub fn answer(&self) -> &[u8] {
        &self.heard[self.turn..]
    }

    /// Returns all data received from the target.
    pub fn heard(&self) -> &[u8] {
        &self.heard
    }

    /// Returns the start of the latest response.
    pub fn sample(&self) -> Vec<u8> {
        let answer = self.answer();
        answer[..answer.len().min(MAX_SAMPLE_BYTES)].to_vec()
    }

    /// Sends `bytes`. Data received after this point is treated as the response.
    pub async fn say(&mut self, bytes: &[u8], deadline: &mut Deadline<'_>) -> Result<(), Failure> {
        self.turn = self.heard.len();
        let said = deadline.within(self.phase(), self.stream.write(bytes)).await;
        said?.map_err(|error| self.broken(Some(&error)))
    }

    /// Waits for more data, and fails if the connection is closed. Use
    /// [`recv_or_eof`](Self::recv_or_eof) to allow a clean close.
    pub async fn hear(&mut self, deadline: &mut Deadline<'_>) -> Result<(), Failure> {
        match self.hear_or_end(deadline).await? {
            true => Ok(()),
            false => Err(self.ended()),
        }
    }

    /// Returns the failure for a connection that the target closed prematurely.
    pub fn ended(&self) -> Failure {
        self.broken(None)
    }

    /// Waits for more data. Returns `false` if the peer closed the connection cleanly.
    pub async fn hear_or_end(&mut self, deadline: &mut Deadline<'_>) -> Result<bool, Failure> {
        let room = limits::CONVERSATION_BYTES.saturating_sub(self.heard.len());
        if room == 0 {
            let message = format!(
                "{} sent more than the limit of {} bytes",
                self.shown,
                limits::CONVERSATION_BYTES
            );
            return Err(Failure::target(Reason::Response, message));
        }

        let (began, waited) = (clock::monotonic(), self.stream.waited());
        let phase = self.phase();
        let read = deadline.within(phase, self.stream.read(&mut self.heard, room)).await;
        // Where possible, count only the time until the data arrived, excluding the agent's delay
        // in reading it.
        let took = match &read {
            Ok(Ok(_)) => self.stream.waited().saturating_sub(waited),
            _ => since(began),
        };
        self.spent(phase, took);

        let count = read?.map_err(|error| self.broken(Some(&error)))?;
        self.unsettled &= count == 0;
        Ok(count > 0)
    }

    /// Upgrades the connection to TLS. Plaintext received earlier is not part of the next response.
    pub async fn begin_tls(
        &mut self,
        handshake: &Handshake,
        deadline: &mut Deadline<'_>,
        seen: &mut Observation,
    ) -> Result<(), Failure> {
        self.turn = self.heard.len();
        let Stream::Plain(wire) = std::mem::replace(&mut self.stream, Stream::Gone) else {
            let message = format!("{} speaks TLS already", self.shown);
            return Err(Failure::unsupported(Reason::UnsupportedSpec, message));
        };

        let secured = secure(handshake, self.shown, wire, deadline, seen).await?;
        self.unsettled = secured.asked;
        if handshake.offers_protocols() && secured.stream.get_ref().1.alpn_protocol().is_none() {
            let message =
                format!("{} agreed on none of the protocols that were offered (ALPN)", self.shown);
            return Err(Failure::target(Reason::TlsHandshake, message));
        }
        self.stream = Stream::Tls(Box::new(secured.stream));
        Ok(())
    }

    /// Sends `bytes`, if not empty, and returns the response. This is excluded from the check's
    /// measurements.
    pub async fn part(&mut self, words: &[u8]) -> io::Result<Vec<u8>> {
        if !words.is_empty() {
            self.stream.write(words).await?;
        }
        let mut heard = Vec::new();
        let count = self.stream.read(&mut heard, limits::LINE_BYTES).await?;
        self.unsettled &= count == 0;
        Ok(heard)
    }

    /// Checks the result of [`exchange_untimed`](Self::exchange_untimed). Errors are ignored unless
    /// the server rejected the client certificate.
    pub fn parted(&mut self, how: io::Result<()>) -> Result<(), Failure> {
        match how {
            Err(error) if self.unsettled => {
                self.unsettled = false;
                judge_read(self.shown, &error).map_or(Ok(()), Err)
            }
            _ => Ok(()),
        }
    }

    /// Ends the conversation.
    ///
    /// In TLS 1.3, the server verifies the client certificate after the handshake. If the server
    /// has sent nothing since, this shuts down the connection and waits to see whether the
    /// certificate is rejected.
    pub async fn end(&mut self, deadline: &mut Deadline<'_>) -> Result<(), Failure> {
        let Stream::Tls(stream) = &mut self.stream else { return Ok(()) };
        if !self.unsettled {
            return Ok(());
        }

        let farewell = async {
            stream.shutdown().await?;
            let mut rest = [0; 256];
            let mut heard = 0;
            while heard < limits::CONVERSATION_BYTES {
                match stream.read(&mut rest).await? {
                    0 => break,
                    count => heard += count,
                }
            }
            Ok(())
        };
        let patience = limits::FAREWELL_PATIENCE.min(deadline.remaining(clock::monotonic()));
        // A timeout or a plain disconnect doesn't imply that the certificate was rejected.
        match tokio::time::timeout(patience, farewell).await {
            Ok(Err(error)) => judge_read(self.shown, &error).map_or(Ok(()), Err),
            _ => Ok(()),
        }
    }

    /// Writes the measured phases into the observation.
    pub fn note(&self, seen: &mut Observation) {
        add(&mut seen.phases.processing, self.processing);
        add(&mut seen.phases.transfer, self.transfer);
        seen.body_bytes = u64::try_from(self.heard.len()).unwrap_or(u64::MAX);
    }

    fn phase(&self) -> Phase {
        if self.heard.is_empty() { Phase::Processing } else { Phase::Transfer }
    }

    fn spent(&mut self, phase: Phase, took: Duration) {
        let phase = match phase {
            Phase::Processing => &mut self.processing,
            _ => &mut self.transfer,
        };
        add(phase, took);
    }

    /// Builds the failure for a connection that was closed or reset prematurely.
    fn broken(&self, error: Option<&io::Error>) -> Failure {
        if let Some(failure) = error.and_then(Failure::of_this_host) {
            return failure;
        }
        if let Some(failure) = error.and_then(|error| judge_read(self.shown, error)) {
            return failure;
        }

        let reset = error.is_some_and(|error| error.kind() == io::ErrorKind::ConnectionReset);
        let how = if reset { "reset" } else { "closed" };
        let (reason, when) = if self.heard.is_empty() {
            (Reason::ResetProcessing, "without saying anything")
        } else {
            (Reason::ResetTransfer, "in the middle of the conversation")
        };
        Failure::target(reason, format!("{} {how} the connection {when}", self.shown))
    }
}

impl Stream {
    /// Returns the total time spent waiting for the target.
    fn waited(&self) -> Duration {
        match self {
            Self::Plain(wire) => wire.waited(),
            Self::Tls(stream) => stream.waited(),
            Self::Tunnel(stream) => stream.waited(),
            Self::Gone => Duration::ZERO,
        }
    }

    async fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        match self {
            Self::Plain(wire) => wire.write_all(bytes).await,
            Self::Tls(stream) => {
                stream.write_all(bytes).await?;
                stream.flush().await
            }
            Self::Tunnel(stream) => {
                stream.write_all(bytes).await?;
                stream.flush().await
            }
            Self::Gone => Err(io::ErrorKind::NotConnected.into()),
        }
    }

    /// Appends up to `limit` bytes to `buf`. This is cancel safe.
    ///
    /// A TLS stream that ends without `close_notify` is treated as truncated, and returns an error.
    async fn read(&mut self, heard: &mut Vec<u8>, room: usize) -> io::Result<usize> {
        heard.reserve(room.min(limits::READ_BYTES));
        let mut heard = heard.limit(room);
        match self {
            Self::Plain(wire) => wire.read_buf(&mut heard).await,
            Self::Tls(stream) => stream.read_buf(&mut heard).await,
            Self::Tunnel(stream) => stream.read_buf(&mut heard).await,
            Self::Gone => Err(io::ErrorKind::NotConnected.into()),
        }
    }
}
