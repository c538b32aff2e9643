//! Reads and writes frames. Checks the length of a frame before allocating memory for it.

use crate::limits::{FAREWELL, FRAME_WRITE};
use bytes::BytesMut;
use futures_util::future::BoxFuture;
use hyperverge_logging::trace;
use hyperverge_protocol::frame::{self, FrameError};
use hyperverge_protocol::wire::{AgentFrame, ControlFrame, agent_frame, control_frame};
use std::io;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

/// The receiving half of a session's stream.
pub(super) type Reader = Box<dyn AsyncRead + Send + Unpin>;

/// Why there is no next frame.
#[derive(Debug, thiserror::Error)]
pub(super) enum ReadError {
    /// The peer ended the stream or the connection.
    #[error("the peer left: {0}")]
    Left(String),
    #[error(transparent)]
    Frame(#[from] FrameError),
    /// This version does not know the kind of the frame.
    #[error("frame body is missing or of an unknown kind")]
    Unknown,
}

/// Why a frame could not be sent.
#[derive(Debug, thiserror::Error)]
pub(super) enum WriteError {
    #[error("the peer left: {0}")]
    Left(String),
    #[error("the peer does not read")]
    Stuck,
    #[error(transparent)]
    Frame(#[from] FrameError),
}

/// Reads the next message. Not cancel safe: bytes may be lost.
pub(super) async fn read(stream: &mut Reader) -> Result<agent_frame::Body, ReadError> {
    let mut prefix = [0; frame::PREFIX_BYTES];
    read_exact(stream, &mut prefix).await?;
    let mut body = BytesMut::zeroed(frame::length(prefix)?);
    read_exact(stream, &mut body).await?;
    let frame: AgentFrame = frame::decode(body.freeze())?;
    frame.body.ok_or(ReadError::Unknown)
}

async fn read_exact(stream: &mut Reader, into: &mut [u8]) -> Result<(), ReadError> {
    stream.read_exact(into).await.map(drop).map_err(|error| match error.kind() {
        io::ErrorKind::UnexpectedEof => ReadError::Left("stream finished".into()),
        _ => ReadError::Left(hyperverge_control_base::telemetry::chain(&error)),
    })
}

/// The sending half of a session's stream.
pub(super) struct Writer {
    stream: Box<dyn AsyncWrite + Send + Unpin>,
    /// Ends when the peer has received the end of the stream.
    delivered: BoxFuture<'static, ()>,
    /// True while a frame is incomplete. The peer would read any other bytes as the rest of it.
    torn: bool,
}

impl Writer {
    pub(super) fn new(
        stream: Box<dyn AsyncWrite + Send + Unpin>,
        delivered: BoxFuture<'static, ()>,
    ) -> Self {
        Self { stream, delivered, torn: false }
    }

    /// Sends one message. Fails if the peer does not read for [`FRAME_WRITE`]. After a cancelled
    /// call, nothing more can be sent.
    pub(super) async fn write(&mut self, body: control_frame::Body) -> Result<(), WriteError> {
        if self.torn {
            return Err(WriteError::Stuck);
        }
        let bytes = frame::encode(&ControlFrame { body: Some(body) })?;
        self.torn = true;
        let writing = async {
            self.stream.write_all(&bytes).await?;
            self.stream.flush().await
        };
        match tokio::time::timeout(FRAME_WRITE, writing).await {
            Ok(Ok(())) => {
                self.torn = false;
                Ok(())
            }
            Ok(Err(error)) => Err(WriteError::Left(error.to_string())),
            Err(_) => Err(WriteError::Stuck),
        }
    }

    /// Ends the stream, and waits up to [`FAREWELL`] until the peer has received everything.
    pub(super) async fn finish(mut self) {
        let finishing = async {
            if !self.torn && self.stream.shutdown().await.is_ok() {
                self.delivered.await;
            }
        };
        let received = tokio::time::timeout(FAREWELL, finishing).await;
        trace!(received = received.is_ok(), "farewell");
    }
}
