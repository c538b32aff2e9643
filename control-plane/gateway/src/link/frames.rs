//! Reads and writes length-prefixed frames. A frame's length is validated before memory is
//! allocated for it.

use crate::limits::{CLOSE_TIMEOUT, FRAME_WRITE_TIMEOUT};
use bytes::BytesMut;
use futures_util::future::BoxFuture;
use hyperverge_protocol::frame::{self, FrameError};
use hyperverge_protocol::wire::{AgentFrame, ControlFrame, agent_frame, control_frame};
use std::io;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tracing::trace;

/// The receiving half of a session's stream.
pub(super) type Reader = Box<dyn AsyncRead + Send + Unpin>;

/// An error from reading a frame.
#[derive(Debug, thiserror::Error)]
pub(super) enum ReadError {
    /// The peer closed the stream or the connection.
    #[error("the peer disconnected: {0}")]
    Closed(String),
    #[error(transparent)]
    Frame(#[from] FrameError),
    /// The frame's type is not known to this version.
    #[error("frame body is missing or of an unknown kind")]
    UnknownFrame,
}

/// An error from writing a frame.
#[derive(Debug, thiserror::Error)]
pub(super) enum WriteError {
    #[error("the peer disconnected: {0}")]
    Closed(String),
    #[error("timed out writing to the peer")]
    Stalled,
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
    frame.body.ok_or(ReadError::UnknownFrame)
}

async fn read_exact(stream: &mut Reader, buf: &mut [u8]) -> Result<(), ReadError> {
    stream.read_exact(buf).await.map(drop).map_err(|error| match error.kind() {
        io::ErrorKind::UnexpectedEof => ReadError::Closed("stream finished".into()),
        _ => ReadError::Closed(hyperverge_control_base::telemetry::error_chain(&error)),
    })
}

/// The sending half of a session's stream.
pub(super) struct Writer {
    stream: Box<dyn AsyncWrite + Send + Unpin>,
    /// Resolves once the peer has received the end of the stream.
    delivery_future: BoxFuture<'static, ()>,
    /// Set while a frame is partially written. Nothing else may be sent, because the peer would
    /// parse it as the rest of that frame.
    has_partial_frame: bool,
}

impl Writer {
    pub(super) fn new(
        stream: Box<dyn AsyncWrite + Send + Unpin>,
        delivery_future: BoxFuture<'static, ()>,
    ) -> Self {
        Self { stream, delivery_future, has_partial_frame: false }
    }

    /// Sends a message, failing if the write doesn't complete within [`FRAME_WRITE_TIMEOUT`].
    ///
    /// Not cancel safe: if this call is cancelled, all later writes fail.
    pub(super) async fn write(&mut self, body: control_frame::Body) -> Result<(), WriteError> {
        if self.has_partial_frame {
            return Err(WriteError::Stalled);
        }

        let bytes = frame::encode(&ControlFrame { body: Some(body) })?;
        self.has_partial_frame = true;
        let write_frame = async {
            self.stream.write_all(&bytes).await?;
            self.stream.flush().await
        };

        match tokio::time::timeout(FRAME_WRITE_TIMEOUT, write_frame).await {
            Ok(Ok(())) => {
                self.has_partial_frame = false;
                Ok(())
            }
            Ok(Err(error)) => Err(WriteError::Closed(error.to_string())),
            Err(_) => Err(WriteError::Stalled),
        }
    }

    /// Finishes the stream and waits up to [`CLOSE_TIMEOUT`] for the peer to receive all data.
    pub(super) async fn finish(mut self) {
        let shutdown = async {
            if !self.has_partial_frame && self.stream.shutdown().await.is_ok() {
                self.delivery_future.await;
            }
        };
        let received = tokio::time::timeout(CLOSE_TIMEOUT, shutdown).await;
        trace!(received = received.is_ok(), "farewell");
    }
}
