//! Minimal targets for `tcp`, `dns`, `tls` and `ntp` monitors. Each server runs until the process
//! exits.

use crate::clock;
use anyhow::{Context, Result};
use rustls::pki_types::{PrivateKeyDer, PrivatePkcs8KeyDer};
use rustls::{ServerConfig, ServerConnection};
use std::io::{Read, Write};
use std::net::{IpAddr, Ipv4Addr, SocketAddr, TcpListener, TcpStream, UdpSocket};
use std::sync::Arc;
use std::time::Duration;

/// Starts a TCP server that sends a greeting to every client.
pub fn start_greeting_server(ip: IpAddr) -> Result<SocketAddr> {
    let listener = TcpListener::bind((ip, 0))?;
    let address = listener.local_addr()?;
    std::thread::spawn(move || {
        while let Ok((mut stream, _)) = listener.accept() {
            // Ignore errors, because the client may already have disconnected.
            drop(stream.write_all(b"hello, who is there?\r\n"));
        }
    });
    Ok(address)
}

/// Starts an HTTP server that returns status 500 and echoes the request, like a debug page.
pub fn start_http_echo(ip: IpAddr) -> Result<SocketAddr> {
    start_tcp_server(ip, |request| {
        let head = "HTTP/1.1 500 Internal Server Error\r\nConnection: close\r\nContent-Length: ";
        format!("{head}{}\r\n\r\n{request}", request.len())
    })
}

/// Starts a TCP server that reads a request, responds with the output of `reply` and closes the
/// connection.
pub fn start_tcp_server(ip: IpAddr, reply: fn(&str) -> String) -> Result<SocketAddr> {
    let listener = TcpListener::bind((ip, 0))?;
    let address = listener.local_addr()?;
    std::thread::spawn(move || {
        while let Ok((stream, _)) = listener.accept() {
            // Ignore errors, because the client may already have disconnected.
            std::thread::spawn(move || drop(handle_connection(stream, reply)));
        }
    });
    Ok(address)
}

fn handle_connection(mut stream: TcpStream, reply: fn(&str) -> String) -> std::io::Result<()> {
    /// The request is considered complete once the client has been idle for this long.
    const IDLE_TIMEOUT: Duration = Duration::from_millis(100);
    // Wait for the first byte without a timeout, because a busy client may be slow to start.
    stream.peek(&mut [0])?;
    stream.set_read_timeout(Some(IDLE_TIMEOUT))?;
    let mut request = Vec::new();
    let mut buffer = [0; 4_096];
    while let Ok(length @ 1..) = stream.read(&mut buffer) {
        request.extend(&buffer[..length]);
    }
    stream.write_all(reply(&String::from_utf8_lossy(&request)).as_bytes())
}

/// Starts a UDP echo server.
pub fn start_udp_echo(ip: IpAddr) -> Result<SocketAddr> {
    let socket = UdpSocket::bind((ip, 0))?;
    let address = socket.local_addr()?;
    std::thread::spawn(move || {
        let mut datagram = [0; 8_192];
        while let Ok((length, from)) = socket.recv_from(&mut datagram) {
            drop(socket.send_to(&datagram[..length], from));
        }
    });
    Ok(address)
}

/// Starts a DNS server that resolves every name to 192.0.2.7.
pub fn start_dns_server(ip: IpAddr) -> Result<SocketAddr> {
    start_dns_server_with(ip, |_| vec![Ipv4Addr::new(192, 0, 2, 7)])
}

/// Starts a DNS server that responds with the addresses that `choose` returns for each client.
pub fn start_dns_server_with(
    ip: IpAddr,
    mut choose: impl FnMut(SocketAddr) -> Vec<Ipv4Addr> + Send + 'static,
) -> Result<SocketAddr> {
    let socket = UdpSocket::bind((ip, 0))?;
    let address = socket.local_addr()?;
    std::thread::spawn(move || {
        let mut query = [0; 1232];
        while let Ok((length, from)) = socket.recv_from(&mut query) {
            let Some(response) = dns_response(&query[..length], &choose(from)) else { continue };
            drop(socket.send_to(&response, from));
        }
    });
    Ok(address)
}

/// Builds a DNS response with the query's question and one A record per address (RFC 1035, section
/// 4).
fn dns_response(query: &[u8], addresses: &[Ipv4Addr]) -> Option<Vec<u8>> {
    const HEADER_LEN: usize = 12;
    let name_length = query.get(HEADER_LEN..)?.iter().position(|byte| *byte == 0)? + 1;
    let question = query.get(HEADER_LEN..HEADER_LEN + name_length + 4)?;

    let mut response = query.get(..2)?.to_vec();
    // Header: authoritative response, recursion desired as in the query, one question.
    response.extend([0x84 | (query[2] & 1), 0, 0, 1, 0, addresses.len() as u8, 0, 0, 0, 0]);
    response.extend(question);
    for address in addresses {
        // Answer: pointer to the question's name, type A, class IN, 300-second TTL, length 4.
        response.extend([0xc0, HEADER_LEN as u8, 0, 1, 0, 1, 0, 0, 1, 44, 0, 4]);
        response.extend(address.octets());
    }
    Some(response)
}

/// Starts an NTP server that claims to have a reference clock.
pub fn start_ntp_server(ip: IpAddr) -> Result<SocketAddr> {
    /// Seconds between the NTP epoch (1900) and the Unix epoch (1970).
    const NTP_UNIX_OFFSET_SECS: i64 = 2_208_988_800;
    let socket = UdpSocket::bind((ip, 0))?;
    let address = socket.local_addr()?;
    std::thread::spawn(move || {
        let mut request = [0; 48];
        while let Ok((48, from)) = socket.recv_from(&mut request) {
            let now = clock::now();
            let seconds = (now.as_second() + NTP_UNIX_OFFSET_SECS) as u32;
            let fraction = ((i64::from(now.subsec_nanosecond()) << 32) / 1_000_000_000) as u32;
            let time = [seconds.to_be_bytes(), fraction.to_be_bytes()].concat();
            // A version 4, stratum 1 server header, followed by the origin, receive and transmit
            // timestamps.
            let header = [&[0x24, 1, 0, 0][..], &[0; 8], b"GPS\0", &[0; 8]].concat();
            let response = [&header[..], &request[40..], &time, &time].concat();
            drop(socket.send_to(&response, from));
        }
    });
    Ok(address)
}

/// Starts a TLS server for `name`. Returns its address and the PEM certificate to trust.
pub fn start_tls_server(ip: IpAddr, name: &str) -> Result<(SocketAddr, String)> {
    let certified_key = rcgen::generate_simple_self_signed(vec![name.to_owned()])?;
    let key =
        PrivateKeyDer::Pkcs8(PrivatePkcs8KeyDer::from(certified_key.signing_key.serialize_der()));
    let config = ServerConfig::builder_with_provider(hyperverge_trust::crypto_provider().into())
        .with_safe_default_protocol_versions()?
        .with_no_client_auth()
        .with_single_cert(vec![certified_key.cert.der().clone()], key)
        .context("a certificate and its key")?;
    let config = Arc::new(config);

    let listener = TcpListener::bind((ip, 0))?;
    let address = listener.local_addr()?;
    std::thread::spawn(move || {
        while let Ok((mut stream, _)) = listener.accept() {
            let Ok(mut connection) = ServerConnection::new(Arc::clone(&config)) else { continue };
            // Drive the handshake until the client completes or aborts it.
            while connection.is_handshaking() && connection.complete_io(&mut stream).is_ok() {}
        }
    });
    Ok((address, certified_key.cert.pem()))
}
