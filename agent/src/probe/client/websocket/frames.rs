//! Sends and receives messages on an open WebSocket, using tungstenite for framing.

use crate::probe::client::strange;
use crate::probe::conversation::Conversation;
use crate::probe::deadline::Deadline;
use crate::probe::failure::Failure;
use crate::probe::limits;
use std::io;
use tokio_tungstenite::tungstenite::protocol::{Role, WebSocketConfig};
use tokio_tungstenite::tungstenite::{Error, Message, WebSocket};

pub(super) struct Frames {
    socket: WebSocket<Buffers>,
    /// Number of received bytes that have been passed to `socket`.
    at: usize,
}

/// An in-memory stream for tungstenite, so that the real I/O goes through the `Conversation`, which
/// times it.
#[derive(Default)]
struct Buffers {
    received: io::Cursor<Vec<u8>>,
    to_send: Vec<u8>,
}

impl Frames {
    /// Creates a stream whose first frame starts at `offset` in the received data.
    pub(super) fn new(at: usize) -> Self {
        let config = WebSocketConfig::default()
            .read_buffer_size(limits::READ_BYTES)
            .max_frame_size(Some(limits::CONVERSATION_BYTES));
        Self {
            socket: WebSocket::from_raw_socket(Buffers::default(), Role::Client, Some(config)),
            at,
        }
    }

    pub(super) async fn send(
        &mut self,
        message: Message,
        talk: &mut Conversation<'_>,
        deadline: &mut Deadline<'_>,
    ) {
        // Writing to a buffer does not fail.
        drop(self.socket.write(message));
        self.flush(talk, deadline).await;
    }

    /// Returns the next message, replying to pings along the way. Returns `None` once the read
    /// limit is reached.
    pub(super) async fn next(
        &mut self,
        talk: &mut Conversation<'_>,
        deadline: &mut Deadline<'_>,
    ) -> Result<Option<Message>, Failure> {
        let is_full = |talk: &Conversation<'_>| talk.heard().len() >= limits::CONVERSATION_BYTES;
        loop {
            self.socket.get_mut().received.get_mut().extend_from_slice(&talk.heard()[self.at..]);
            self.at = talk.heard().len();
            match self.socket.read() {
                Ok(message) => return Ok(Some(message)),
                Err(Error::Io(_)) if is_full(talk) => return Ok(None),
                Err(Error::Capacity(_)) => {
                    while !is_full(talk) {
                        talk.hear(deadline).await?;
                    }
                    return Ok(None);
                }
                Err(Error::Io(_)) => self.flush(talk, deadline).await,
                Err(error) => return Err(strange(talk, &format!("a bad frame ({error})"))),
            }
            talk.hear(deadline).await?;
        }
    }

    /// Sends buffered frames. Errors are left for the next read to report, because the server may
    /// have replied before closing the connection.
    async fn flush(&mut self, talk: &mut Conversation<'_>, deadline: &mut Deadline<'_>) {
        drop(self.socket.flush());
        let bytes = std::mem::take(&mut self.socket.get_mut().to_send);
        if !bytes.is_empty() {
            drop(talk.say(&bytes, deadline).await);
        }
    }
}

impl io::Read for Buffers {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        match self.received.read(into)? {
            0 => Err(io::ErrorKind::WouldBlock.into()),
            count => Ok(count),
        }
    }
}

impl io::Write for Buffers {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.to_send.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
