//! A conversation in turns over one connection. It has size and time limits, and may start TLS on
//! the way.
//!
//! The time until the target's first byte is `processing`. The remaining time that the target takes
//! is `transfer`, and a handshake is `tls`.

use super::deadline::{Deadline, Phase};
use super::dial::{add, secure, since};
use super::failure::Failure;
use super::limits;
use super::tls::{Handshake, judge_read};
use super::wire::{Stamped, Wire};
use crate::clock;
use bytes::BufMut;
use hyperverge_protocol::limits::SAMPLE_BYTES;
use hyperverge_protocol::outcome::{Observation, Reason};
use std::io;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio_rustls::client::TlsStream;

/// A conversation with the target. `shown` is its name in messages.
#[derive(Debug)]
pub struct Conversation<'a> {
    stream: Stream,
    shown: &'a str,
    /// Everything that the target has sent.
    heard: Vec<u8>,
    /// Where the data since the last message to the target begins in `heard`.
    turn: usize,
    processing: Option<Duration>,
    transfer: Option<Duration>,
    /// The server asked for a client certificate, and has not accepted it yet.
    unsettled: bool,
}

#[derive(Debug)]
enum Stream {
    Plain(Wire),
    Tls(Box<TlsStream<Wire>>),
    /// Through a proxy.
    Tunnel(Box<super::http::Stream>),
    /// Lost in a failed handshake.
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

    /// The target's name in messages.
    pub fn shown(&self) -> &'a str {
        self.shown
    }

    /// The data since the last message to the target.
    pub fn answer(&self) -> &[u8] {
        &self.heard[self.turn..]
    }

    /// Everything that the target has sent.
    pub fn heard(&self) -> &[u8] {
        &self.heard
    }

    /// The beginning of the last answer.
    pub fn sample(&self) -> Vec<u8> {
        let answer = self.answer();
        answer[..answer.len().min(SAMPLE_BYTES)].to_vec()
    }

    /// Sends `bytes`. The answer begins after everything received so far.
    pub async fn say(&mut self, bytes: &[u8], deadline: &mut Deadline<'_>) -> Result<(), Failure> {
        self.turn = self.heard.len();
        let said = deadline.within(self.phase(), self.stream.write(bytes)).await;
        said?.map_err(|error| self.broken(Some(&error)))
    }

    /// Waits for more data. A closed connection is a failure; use
    /// [`hear_or_end`](Self::hear_or_end) to accept it.
    pub async fn hear(&mut self, deadline: &mut Deadline<'_>) -> Result<(), Failure> {
        match self.hear_or_end(deadline).await? {
            true => Ok(()),
            false => Err(self.ended()),
        }
    }

    /// The failure for a connection that was closed too early.
    pub fn ended(&self) -> Failure {
        self.broken(None)
    }

    /// Waits for more data (`true`), or until the peer has closed the connection properly.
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
        // If it is known, only the target's time counts, without the delay until the data was read.
        let took = match &read {
            Ok(Ok(_)) => self.stream.waited().saturating_sub(waited),
            _ => since(began),
        };
        self.spent(phase, took);
        let count = read?.map_err(|error| self.broken(Some(&error)))?;
        self.unsettled &= count == 0;
        Ok(count > 0)
    }

    /// Makes a TLS handshake. Unencrypted data before it is ignored.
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

    /// Sends `words`, if there are any, and returns the answer. Neither counts for the check.
    pub async fn part(&mut self, words: &[u8]) -> io::Result<Vec<u8>> {
        if !words.is_empty() {
            self.stream.write(words).await?;
        }
        let mut heard = Vec::new();
        let count = self.stream.read(&mut heard, limits::LINE_BYTES).await?;
        self.unsettled &= count == 0;
        Ok(heard)
    }

    /// Judges an error of [`part`](Self::part). It only matters if the server refused the client
    /// certificate.
    pub fn parted(&mut self, how: io::Result<()>) -> Result<(), Failure> {
        match how {
            Err(error) if self.unsettled => {
                self.unsettled = false;
                judge_read(self.shown, &error).map_or(Ok(()), Err)
            }
            _ => Ok(()),
        }
    }

    /// Ends the conversation. In TLS 1.3, a server judges the client certificate after the
    /// handshake. If it has sent nothing since, this closes the connection and waits for its
    /// answer.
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
        // A timeout, or a connection that just ends, does not mean that the certificate was
        // refused.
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

    /// The failure for a connection that ended too early.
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
    /// How long the target has been waited for so far.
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

    /// Appends at most `room` bytes to `heard`. Cancelling it loses no data. A TLS stream that ends
    /// without a closing message was cut off, which is an error.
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
