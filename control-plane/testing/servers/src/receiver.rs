//! A mock HTTP server on an ephemeral port, which sends a scripted sequence of responses and then
//! HTTP 204.
//!
//! It uses raw sockets, because it has to misbehave in ways that HTTP libraries don't allow.

use serde_json::{Value, json};
use std::collections::VecDeque;
use std::sync::{Arc, Mutex};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::TlsAcceptor;
use tokio_util::sync::{CancellationToken, DropGuard};

/// The mock server's behaviour for one request.
#[derive(Debug, Clone)]
pub enum MockResponse {
    /// Responds with a status code and CRLF-terminated headers.
    Status(u16, String),
    /// Responds with a status code and a body.
    Text(u16, &'static str),
    /// Reads the request and never responds.
    Hang,
    /// Reads the request and closes the connection.
    Disconnect,
    /// Responds with a status code and an infinite body.
    InfiniteBody(u16),
}

impl MockResponse {
    pub fn status(status: u16) -> Self {
        Self::Status(status, String::new())
    }
}

/// A request recorded by the mock server.
#[derive(Debug, Clone)]
pub struct ReceivedRequest {
    pub request_line: String,
    /// The headers, keyed by lowercase name.
    pub headers: Value,
    pub body: String,
}

impl ReceivedRequest {
    pub fn header(&self, name: &str) -> &str {
        self.headers[name].as_str().unwrap_or_default()
    }

    pub fn json(&self) -> Value {
        serde_json::from_str(&self.body).unwrap()
    }
}

#[derive(Debug, Default)]
struct State {
    script: Mutex<VecDeque<MockResponse>>,
    received_requests: Mutex<Vec<ReceivedRequest>>,
}

pub struct MockReceiver {
    pub port: u16,
    state: Arc<State>,
    _stop: DropGuard,
}

impl MockReceiver {
    pub async fn start(script: impl IntoIterator<Item = MockResponse>) -> Self {
        Self::listen(script, None).await
    }

    pub async fn listen(
        script: impl IntoIterator<Item = MockResponse>,
        tls: Option<TlsAcceptor>,
    ) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        let state = Arc::new(State {
            script: Mutex::new(script.into_iter().collect()),
            received_requests: Mutex::default(),
        });
        let stop = CancellationToken::new();
        tokio::spawn(stop.clone().run_until_cancelled_owned(accept(listener, tls, state.clone())));
        Self { port, state, _stop: stop.drop_guard() }
    }

    pub fn url(&self) -> String {
        format!("http://127.0.0.1:{}/hook?team=a", self.port)
    }

    pub fn received(&self) -> Vec<ReceivedRequest> {
        self.state.received_requests.lock().unwrap().clone()
    }

    /// Counts the received requests that match `predicate`.
    pub fn count(&self, predicate: impl Fn(&ReceivedRequest) -> bool) -> usize {
        self.state
            .received_requests
            .lock()
            .unwrap()
            .iter()
            .filter(|request| predicate(request))
            .count()
    }

    /// Returns the event type of each received webhook, such as `incident.opened`, in order.
    pub fn event_types(&self) -> Vec<String> {
        self.received()
            .iter()
            .map(|request| request.json()["type"].as_str().unwrap().to_owned())
            .collect()
    }
}

async fn accept(listener: TcpListener, tls: Option<TlsAcceptor>, state: Arc<State>) {
    loop {
        let (tcp, _) = listener.accept().await.unwrap();
        let state = state.clone();
        let tls = tls.clone();
        tokio::spawn(async move {
            match tls {
                None => serve(tcp, &state).await,
                // Ignore handshake failures, which occur when the client doesn't trust the
                // certificate.
                Some(tls) => match tls.accept(tcp).await {
                    Ok(stream) => serve(stream, &state).await,
                    Err(_) => return,
                },
            };
        });
    }
}

async fn serve(mut stream: impl AsyncRead + AsyncWrite + Unpin, state: &State) -> Option<()> {
    let request = read_request(&mut stream).await?;
    state.received_requests.lock().unwrap().push(request);
    let response = state.script.lock().unwrap().pop_front().unwrap_or(MockResponse::status(204));
    match response {
        MockResponse::Status(status, headers) => {
            let text = format!("HTTP/1.1 {status} x\r\n{headers}content-length: 0\r\n\r\n");
            stream.write_all(text.as_bytes()).await.ok()?;
            stream.shutdown().await.ok()
        }
        MockResponse::Text(status, body) => {
            let length = body.len();
            let text = format!("HTTP/1.1 {status} x\r\ncontent-length: {length}\r\n\r\n{body}");
            stream.write_all(text.as_bytes()).await.ok()?;
            stream.shutdown().await.ok()
        }
        MockResponse::Hang => std::future::pending().await,
        MockResponse::Disconnect => Some(()),
        MockResponse::InfiniteBody(status) => {
            let head = format!("HTTP/1.1 {status} x\r\n\r\n");
            stream.write_all(head.as_bytes()).await.ok()?;
            loop {
                stream.write_all(&[b'x'; 4096]).await.ok()?;
            }
        }
    }
}

async fn read_request(stream: &mut (impl AsyncRead + Unpin)) -> Option<ReceivedRequest> {
    let mut bytes = Vec::new();
    let head_end = loop {
        if let Some(index) = bytes.windows(4).position(|window| window == b"\r\n\r\n") {
            break index;
        }
        if stream.read_buf(&mut bytes).await.ok()? == 0 {
            return None;
        }
    };

    let head = String::from_utf8(bytes[..head_end].to_vec()).unwrap();
    let mut lines = head.split("\r\n");
    let request_line = lines.next()?.to_owned();
    let mut headers = json!({});
    for (name, value) in lines.filter_map(|line| line.split_once(": ")) {
        headers[name.to_ascii_lowercase()] = value.into();
    }

    let length: usize = headers["content-length"].as_str().unwrap_or("0").parse().unwrap();
    let mut body = bytes.split_off(head_end + 4);
    while body.len() < length {
        if stream.read_buf(&mut body).await.ok()? == 0 {
            return None;
        }
    }
    Some(ReceivedRequest { request_line, headers, body: String::from_utf8(body).unwrap() })
}

/// Starts a server that accepts connections but never sends any data.
pub async fn spawn_silent_server() -> (u16, TcpListenerHandle) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let stop = CancellationToken::new();
    let streams: Arc<Mutex<Vec<TcpStream>>> = Arc::default();
    let accepted_streams = streams.clone();
    tokio::spawn(stop.clone().run_until_cancelled_owned(async move {
        loop {
            let (tcp, _) = listener.accept().await.unwrap();
            accepted_streams.lock().unwrap().push(tcp);
        }
    }));
    (port, TcpListenerHandle { streams, _stop: stop.drop_guard() })
}

/// Keeps the connections accepted by [`spawn_silent_server`] open.
pub struct TcpListenerHandle {
    streams: Arc<Mutex<Vec<TcpStream>>>,
    _stop: DropGuard,
}

impl TcpListenerHandle {
    pub fn connections(&self) -> usize {
        self.streams.lock().unwrap().len()
    }
}
