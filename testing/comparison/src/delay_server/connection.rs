//! Serves one HTTP connection with the requested delays, and records its timings.

use super::{TLS_DELAY, TimingLog, timestamps};
use crate::clock;
use rustls::{ServerConfig, ServerConnection};
use std::io::{self, Read, Write};
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncWriteExt, Interest};
use tokio::net::TcpStream;

/// The first part of the response. The remainder is sent after the transfer delay.
const RESPONSE_START: &[u8] = b"HTTP/1.1 200 OK\r\nContent-Length: 3\r\nConnection: close\r\n\r\no";
const RESPONSE_END: &[u8] = b"k\n";

pub(super) async fn handle_connection(
    stream: TcpStream,
    tls: Option<Arc<ServerConfig>>,
    log: &TimingLog,
) -> io::Result<()> {
    let session = tls.map(ServerConnection::new).transpose().map_err(io::Error::other)?;
    let mut conn = Connection { stream, session };
    let handshake_time = conn.handshake().await?;

    let mut request = Vec::new();
    let requested_at = loop {
        let received_at = conn.recv(&mut request).await?;
        if request.ends_with(b"\r\n\r\n") {
            break received_at;
        }
    };

    let text = String::from_utf8_lossy(&request);
    let path = text.split(' ').nth(1).unwrap_or_default();
    if path.starts_with("/hang") {
        // Block until the prober disconnects.
        conn.recv(&mut Vec::new()).await?;
        return Ok(());
    }

    let mut delays = path.split('/').skip(2).map_while(|text| text.parse().ok());
    let mut next_delay = || Duration::from_micros(delays.next().unwrap_or(0));
    let processing = next_delay();
    let transfer = next_delay();
    tokio::time::sleep(processing).await;
    let timings = if transfer.is_zero() {
        let first_byte_at = conn.send(&[RESPONSE_START, RESPONSE_END].concat()).await?;
        [handshake_time, first_byte_at.saturating_sub(requested_at), Duration::ZERO]
    } else {
        let first_byte_at = conn.send(RESPONSE_START).await?;
        tokio::time::sleep(transfer).await;
        let last_byte_at = conn.send(RESPONSE_END).await?;
        [
            handshake_time,
            first_byte_at.saturating_sub(requested_at),
            last_byte_at.saturating_sub(first_byte_at),
        ]
    };

    let check_id = text.lines().find_map(|line| {
        let (name, value) = line.split_once(": ")?;
        name.eq_ignore_ascii_case("x-hyperverge-check").then_some(value)
    });
    log.append("request", check_id.unwrap_or(path), &timings);
    Ok(())
}

/// A TCP connection with optional TLS.
struct Connection {
    stream: TcpStream,
    session: Option<ServerConnection>,
}

impl Connection {
    /// Responds to the `ClientHello` after a delay and returns the time taken, or zero without TLS.
    async fn handshake(&mut self) -> io::Result<Duration> {
        if self.session.is_none() {
            return Ok(Duration::ZERO);
        }
        let hello_at = self.read_once(&mut Vec::new()).await?;
        tokio::time::sleep(TLS_DELAY).await;
        Ok(self.flush_tls().await?.saturating_sub(hello_at))
    }

    /// Appends the next application data to `buf` and returns its arrival time.
    async fn recv(&mut self, buf: &mut Vec<u8>) -> io::Result<Duration> {
        let initial_len = buf.len();
        loop {
            let received_at = self.read_once(buf).await?;
            if buf.len() > initial_len {
                return Ok(received_at);
            }
            self.flush_tls().await?;
        }
    }

    /// Sends `bytes` and returns the time at which they were handed to the kernel.
    async fn send(&mut self, bytes: &[u8]) -> io::Result<Duration> {
        match &mut self.session {
            Some(session) => session.writer().write_all(bytes)?,
            None => {
                let now = clock::unix_time();
                self.stream.write_all(bytes).await?;
                return Ok(now);
            }
        }
        self.flush_tls().await
    }

    /// Reads from the socket once, appending only application data to `buf`.
    async fn read_once(&mut self, buf: &mut Vec<u8>) -> io::Result<Duration> {
        let stream = &self.stream;
        let mut scratch = [0; 4_096];
        let read = || timestamps::receive(stream, &mut scratch);
        let meta = stream.async_io(Interest::READABLE, read).await?;
        let bytes = &scratch[..meta.len];
        let Some(session) = &mut self.session else {
            buf.extend_from_slice(bytes);
            return Ok(meta.timestamp);
        };

        let mut rest = bytes;
        while !rest.is_empty() {
            session.read_tls(&mut rest)?;
            session.process_new_packets().map_err(io::Error::other)?;
        }
        match session.reader().read_to_end(buf) {
            Err(error) if error.kind() != io::ErrorKind::WouldBlock => Err(error),
            _ => Ok(meta.timestamp),
        }
    }

    /// Sends pending TLS records and returns the time at which they were handed to the kernel.
    async fn flush_tls(&mut self) -> io::Result<Duration> {
        let mut flight = Vec::new();
        while let Some(session) = self.session.as_mut().filter(|session| session.wants_write()) {
            session.write_tls(&mut flight)?;
        }
        let now = clock::unix_time();
        self.stream.write_all(&flight).await?;
        Ok(now)
    }
}
