//! A scriptable mock name server for UDP and TCP.

use hickory_resolver::proto::op::Message;
use hickory_resolver::proto::rr::rdata::A;
use hickory_resolver::proto::rr::{RData, Record};
use std::net::SocketAddr;
use std::sync::Arc;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream, UdpSocket};
use tokio::task::JoinHandle;

/// A mock name server that stops when dropped.
pub(crate) struct NameServer {
    pub(crate) address: SocketAddr,
    tasks: Vec<JoinHandle<()>>,
}

impl Drop for NameServer {
    fn drop(&mut self) {
        for task in &self.tasks {
            task.abort();
        }
    }
}

/// A function that maps an encoded query to the messages to send in response.
pub(crate) trait QueryHandler: Fn(&[u8]) -> Vec<Vec<u8>> + Send + Sync + 'static {}
impl<F: Fn(&[u8]) -> Vec<Vec<u8>> + Send + Sync + 'static> QueryHandler for F {}

impl NameServer {
    /// Starts a server with separate handlers for UDP and TCP queries.
    ///
    /// The TCP handler's output is sent without adding any framing, and the connection is then
    /// closed.
    pub(crate) async fn new(udp: impl QueryHandler, tcp: impl QueryHandler) -> Self {
        loop {
            let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
            let address = listener.local_addr().expect("its address");
            // Retry with another port if this one is already in use for UDP.
            let Ok(socket) = UdpSocket::bind(address).await else { continue };
            let tasks = vec![
                tokio::spawn(serve_datagrams(socket, udp)),
                tokio::spawn(serve_streams(listener, Arc::new(tcp))),
            ];
            return Self { address, tasks };
        }
    }

    /// Starts a server that responds only over UDP.
    pub(crate) async fn udp(udp: impl QueryHandler) -> Self {
        Self::new(udp, |_: &[u8]| Vec::new()).await
    }

    /// Starts a server that responds only over TCP.
    pub(crate) async fn tcp(tcp: impl QueryHandler) -> Self {
        Self::new(|_: &[u8]| Vec::new(), tcp).await
    }
}

async fn serve_datagrams(socket: UdpSocket, handler: impl QueryHandler) {
    let mut buffer = [0; 4_096];
    while let Ok((length, from)) = socket.recv_from(&mut buffer).await {
        for response in handler(&buffer[..length]) {
            drop(socket.send_to(&response, from).await);
        }
    }
}

async fn serve_streams(listener: TcpListener, handler: Arc<impl QueryHandler>) {
    while let Ok((stream, _)) = listener.accept().await {
        tokio::spawn(serve_stream(stream, Arc::clone(&handler)));
    }
}

async fn serve_stream(mut stream: TcpStream, handler: Arc<impl QueryHandler>) {
    let Ok(length) = stream.read_u16().await else { return };
    let mut message = vec![0; length.into()];
    if stream.read_exact(&mut message).await.is_err() {
        return;
    }
    for response in handler(&message) {
        drop(stream.write_all(&response).await);
    }
}

/// Builds a response to `query` with the address `192.0.2.1`, and applies `modify` before encoding
/// it.
pub(crate) fn dns_response(query: &[u8], modify: impl FnOnce(&mut Message)) -> Vec<u8> {
    let mut message = Message::from_vec(query).expect("a question").into_response();
    let owner = message.queries[0].name().clone();
    message.add_answer(Record::from_rdata(owner, 300, RData::A(A::new(192, 0, 2, 1))));
    modify(&mut message);
    message.to_vec().expect("an answer")
}

/// Adds the two-byte length prefix used by DNS over stream transports.
pub(crate) fn length_prefixed(message: &[u8]) -> Vec<u8> {
    let length = u16::try_from(message.len()).expect("a message");
    [&length.to_be_bytes(), message].concat()
}
