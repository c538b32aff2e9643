//! Carries a byte stream in binary WebSocket messages (RFC 6455).

use crate::Stream;
use bytes::{Bytes, BytesMut};
use futures_util::{SinkExt, StreamExt};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream};
use tokio_tungstenite::tungstenite::handshake::server::create_response_with_body;
use tokio_tungstenite::tungstenite::protocol::{Role, WebSocketConfig};
use tokio_tungstenite::tungstenite::{Error, Message};
use tokio_tungstenite::{WebSocketStream, client_async_with_config};
use tokio_util::task::AbortOnDropHandle;

/// Maximum size of an outgoing message.
const MESSAGE_BYTES: usize = 16 * 1024;
/// Size of the buffer in each direction, and the maximum size of an incoming message.
const BUFFER_BYTES: usize = 64 * 1024;
/// Interval between server pings, which let the client detect a dead connection quickly and stop
/// proxies from closing it as idle.
pub const PING_EVERY: Duration = Duration::from_secs(2);

/// An error that occurred while upgrading a connection to a WebSocket.
#[derive(Debug, thiserror::Error)]
pub enum UpgradeError {
    #[error("the server answered {0}")]
    Status(http::StatusCode),
    #[error("{0}")]
    Other(String),
}

/// A handle to the task that relays data between the stream and the WebSocket. Dropping it closes
/// the connection.
#[derive(Debug)]
pub struct Pump {
    task: AbortOnDropHandle<()>,
    received: Arc<AtomicU64>,
}

impl Pump {
    /// Returns the number of messages received, including pings.
    pub fn received(&self) -> u64 {
        self.received.load(Relaxed)
    }

    /// Waits for the peer to close the connection, which it does after reading the end of the
    /// stream.
    pub async fn closed(self) {
        let _aborted = self.task.await;
    }
}

/// Performs the client handshake over `stream`. `url` must start with `ws://` or `wss://`.
pub async fn connect(url: &str, stream: impl Stream) -> Result<(DuplexStream, Pump), UpgradeError> {
    match client_async_with_config(url, stream, Some(config())).await {
        Ok((socket, _)) => Ok(start(socket, Role::Client)),
        Err(Error::Http(response)) => Err(UpgradeError::Status(response.status())),
        Err(error) => Err(UpgradeError::Other(error.to_string())),
    }
}

/// Builds the response that accepts a WebSocket upgrade, or returns `None` if `request` isn't an
/// upgrade request.
pub fn response<B: Default>(request: &http::Request<B>) -> Option<http::Response<B>> {
    create_response_with_body(request, B::default).ok()
}

/// Starts the server side of a connection, after [`upgrade_response`] has been sent.
pub async fn accept(stream: impl Stream) -> (DuplexStream, Pump) {
    let socket = WebSocketStream::from_raw_socket(stream, Role::Server, Some(config())).await;
    start(socket, Role::Server)
}

fn config() -> WebSocketConfig {
    WebSocketConfig::default()
        .read_buffer_size(MESSAGE_BYTES)
        .write_buffer_size(0)
        .max_message_size(Some(BUFFER_BYTES))
        .max_frame_size(Some(BUFFER_BYTES))
}

fn start(socket: WebSocketStream<impl Stream>, role: Role) -> (DuplexStream, Pump) {
    let (near, far) = tokio::io::duplex(BUFFER_BYTES);
    let received = Arc::new(AtomicU64::new(0));
    let task = AbortOnDropHandle::new(tokio::spawn(pump(socket, far, role, received.clone())));
    (near, Pump { task, received })
}

async fn pump(
    socket: WebSocketStream<impl Stream>,
    stream: DuplexStream,
    role: Role,
    received: Arc<AtomicU64>,
) {
    let (mut sink, mut messages) = socket.split();
    let (mut reader, mut writer) = tokio::io::split(stream);

    let incoming = async {
        while let Some(Ok(message)) = messages.next().await {
            received.fetch_add(1, Relaxed);
            if let Message::Binary(bytes) = message {
                // Keep reading even if the local reader has gone, because closing a socket with
                // unread data discards any unsent data.
                let _dropped = writer.write_all(&bytes).await;
            }
        }
    };

    let outgoing = async {
        let mut pings = tokio::time::interval(PING_EVERY);
        pings.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        loop {
            let mut bytes = BytesMut::with_capacity(MESSAGE_BYTES);
            let message = tokio::select! {
                read = reader.read_buf(&mut bytes) => match read {
                    Ok(1..) => Message::Binary(bytes.freeze()),
                    _ => break,
                },
                _ = pings.tick(), if role == Role::Server => Message::Ping(Bytes::new()),
            };
            if sink.send(message).await.is_err() {
                break;
            }
        }
        let _broken = sink.close().await;
        std::future::pending::<()>().await;
    };

    tokio::select! {
        () = incoming => {}
        () = outgoing => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn bytes_before_the_end_arrive_whole() {
        let (one, other) = tokio::io::duplex(100);
        let client = WebSocketStream::from_raw_socket(one, Role::Client, Some(config())).await;
        let (mut sending, sender) = start(client, Role::Client);
        let (mut receiving, _receiver) = accept(other).await;

        let sent: Vec<u8> = (0..1_000_000u32).map(|number| (number % 251) as u8).collect();
        let mut arrived = Vec::new();
        let send = async {
            sending.write_all(&sent).await.unwrap();
            sending.shutdown().await.unwrap();
            sender.closed().await;
        };

        let ((), read) = tokio::join!(send, receiving.read_to_end(&mut arrived));
        assert_eq!(read.unwrap(), sent.len());
        assert!(arrived == sent);
    }
}
