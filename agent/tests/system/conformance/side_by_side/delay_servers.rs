//! Servers that add a configurable delay to each phase.

use rustls::pki_types::{PrivateKeyDer, PrivatePkcs8KeyDer};
use rustls::{ServerConfig, ServerConnection, StreamOwned};
use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream, UdpSocket};
use std::sync::Arc;
use std::time::Duration;

/// The delay to add to each phase, in milliseconds.
#[derive(Debug, Clone, Copy)]
pub(super) struct Delays {
    pub(super) resolve: u32,
    pub(super) tls: u32,
    pub(super) processing: u32,
    pub(super) transfer: u32,
}

impl Delays {
    /// Returns a host name whose lookup takes `self.resolve` milliseconds.
    pub(super) fn hostname(self) -> String {
        format!("d{}.test", self.resolve)
    }
}

#[expect(clippy::disallowed_methods, reason = "known delays are what this is about")]
pub(super) fn delay(millis: u32) {
    std::thread::sleep(Duration::from_millis(millis.into()));
}

/// Returns a TLS configuration with a self-signed certificate for `names`, and that certificate in
/// PEM format.
pub(super) fn tls_config(names: Vec<String>) -> (Arc<ServerConfig>, String) {
    let self_signed_cert = rcgen::generate_simple_self_signed(names).expect("a certificate");
    let key = PrivateKeyDer::Pkcs8(PrivatePkcs8KeyDer::from(
        self_signed_cert.signing_key.serialize_der(),
    ));
    let provider = Arc::new(hyperverge_trust::crypto_provider());
    let config = ServerConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .expect("versions")
        .with_no_client_auth()
        .with_single_cert(vec![self_signed_cert.cert.der().clone()], key)
        .expect("a key that fits");
    (Arc::new(config), self_signed_cert.cert.pem())
}

/// Starts an HTTP server, using TLS if `tls` is set, and returns its port.
pub(super) fn start_http_server(delays: Delays, tls: Option<Arc<ServerConfig>>) -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let port = listener.local_addr().expect("bound").port();
    std::thread::spawn(move || {
        for stream in listener.incoming().map_while(Result::ok) {
            let tls = tls.clone();
            std::thread::spawn(move || {
                // Ignore errors, which only mean that the client disconnected.
                let _result = handle_connection(stream, delays, tls);
            });
        }
    });
    port
}

fn handle_connection(
    stream: TcpStream,
    delays: Delays,
    tls: Option<Arc<ServerConfig>>,
) -> io::Result<()> {
    stream.set_nodelay(true)?;
    let Some(config) = tls else { return serve_http(stream, delays) };
    let mut connection = ServerConnection::new(config).expect("a configuration");
    delay(delays.tls);
    let mut stream = stream;
    while connection.is_handshaking() {
        connection.complete_io(&mut stream)?;
    }
    serve_http(StreamOwned::new(connection, stream), delays)
}

fn serve_http(mut stream: impl Read + Write, delays: Delays) -> io::Result<()> {
    let mut request = Vec::new();
    let mut buffer = [0; 1024];
    while !request.ends_with(b"\r\n\r\n") {
        match stream.read(&mut buffer)? {
            0 => return Ok(()),
            len => request.extend_from_slice(&buffer[..len]),
        }
    }

    delay(delays.processing);
    stream.write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 8\r\nConnection: close\r\n\r\nhalf")?;
    stream.flush()?;
    delay(delays.transfer);
    stream.write_all(b"half")?;
    stream.flush()
}

/// Starts a name server on 127.0.0.1:53 that takes its delay from the name. For example, `d50.test`
/// resolves to 127.0.0.1 after 50 ms.
pub(super) fn start_name_server() {
    let socket = UdpSocket::bind(("127.0.0.1", 53)).expect("the port of name servers");
    std::thread::spawn(move || {
        let mut query = [0; 512];
        while let Ok((length, from)) = socket.recv_from(&mut query) {
            let socket = socket.try_clone().expect("a handle");
            let query = query[..length].to_vec();
            std::thread::spawn(move || reply(&socket, &query, from));
        }
    });
}

/// Sends a response that echoes the question and, for an A query, includes an address (RFC 1035,
/// section 4.1).
fn reply(socket: &UdpSocket, query: &[u8], from: SocketAddr) {
    let question_end = 12 + query[12..].iter().position(|byte| *byte == 0).expect("a name") + 5;
    let digits: String = query[13..].iter().map(|byte| char::from(*byte)).collect();
    let digits: String = digits.chars().skip(1).take_while(char::is_ascii_digit).collect();
    delay(digits.parse().unwrap_or(0));

    let is_a_query = query[question_end - 4..question_end] == [0, 1, 0, 1];
    let mut message = query[..2].to_vec();
    message.extend([0x85, 0x80, 0, 1, 0, u8::from(is_a_query), 0, 0, 0, 0]);
    message.extend(&query[12..question_end]);
    if is_a_query {
        message.extend([0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4, 127, 0, 0, 1]);
    }
    socket.send_to(&message, from).expect("sent");
}
