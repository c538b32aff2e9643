//! Reads and writes length-prefixed frames. A frame's length is validated before allocating. The
//! tasks and queues are in `connection.rs`.

use bytes::{Bytes, BytesMut};
use hyperverge_protocol::frame::{self, FrameError};
use hyperverge_protocol::wire::{AgentFrame, ControlFrame, agent_frame};
use std::io;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

/// An error reading or writing a frame.
#[derive(Debug, thiserror::Error)]
pub enum LinkIoError {
    #[error("the control plane closed the stream")]
    Closed,
    #[error("the connection was lost: {0}")]
    ConnectionLost(String),
    #[error("the control plane sent an invalid frame: {0}")]
    Frame(#[from] FrameError),
}

impl From<io::Error> for LinkIoError {
    fn from(error: io::Error) -> Self {
        let cause = error.get_ref().and_then(|inner| inner.source());
        match error.kind() {
            io::ErrorKind::UnexpectedEof => Self::Closed,
            _ => Self::ConnectionLost(cause.map_or_else(|| error.to_string(), ToString::to_string)),
        }
    }
}

/// Reads the next frame. This is not cancel safe: cancelling it loses data.
pub async fn read(recv: &mut (impl AsyncRead + Unpin)) -> Result<ControlFrame, LinkIoError> {
    let mut prefix = [0; frame::PREFIX_BYTES];
    recv.read_exact(&mut prefix).await?;
    let length = frame::length(prefix)?;
    let mut body = BytesMut::zeroed(length);
    recv.read_exact(&mut body).await?;
    Ok(frame::decode(body.freeze())?)
}

/// Encodes a message as a length-prefixed frame.
pub fn encode(body: agent_frame::Body) -> Result<Bytes, FrameError> {
    frame::encode(&AgentFrame { body: Some(body) })
}

/// A wire-compatible [`AgentFrame`] for a batch whose envelope is already encoded.
#[derive(Clone, PartialEq, prost::Message)]
struct BatchFrame {
    #[prost(bytes = "bytes", tag = "4")]
    result_batch: Bytes,
}

/// Wraps an encoded batch envelope from the spool in a frame.
pub fn encode_batch(envelope: Bytes) -> Result<Bytes, FrameError> {
    frame::encode(&BatchFrame { result_batch: envelope })
}

/// Writes and flushes an encoded frame.
pub async fn write(send: &mut (impl AsyncWrite + Unpin), bytes: &[u8]) -> Result<(), LinkIoError> {
    send.write_all(bytes).await?;
    Ok(send.flush().await?)
}

#[cfg(test)]
mod tests {
    use super::*;
    use hyperverge_protocol::wire::Envelope;
    use prost::Message;

    #[test]
    fn pre_encoded_batch_matches_regular_encoding() {
        let envelope = Envelope {
            payload: vec![1; 300].into(),
            key_id: vec![2; 32].into(),
            signature: vec![3; 64].into(),
        };
        let encoded = Bytes::from(envelope.encode_to_vec());
        let expected = encode(agent_frame::Body::ResultBatch(envelope));
        assert_eq!(encode_batch(encoded), expected);
    }
}
