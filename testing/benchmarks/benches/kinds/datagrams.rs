//! Benchmark cases for checks that send a single UDP request.

use super::Case;
use serde_json::json;
use std::net::{SocketAddr, UdpSocket};

/// A DNS query for the A record of `example.com`.
const DNS_QUERY: &[u8] = b"\x12\x34\x01\0\0\x01\0\0\0\0\0\0\x07example\x03com\0\0\x01\0\x01";

pub(crate) fn cases() -> Vec<Case> {
    let dns = json!({ "target": "example.com", "dns": { "server": "ADDRESS" } });
    let udp = json!({ "udp": { "send": "hello", "expect": "hello" } });
    let cases = [
        Case::new("dns", serve(dns_response), dns, |addr| send_request(addr, DNS_QUERY)),
        Case::new("ntp", serve(ntp_response), json!({}), |addr| send_request(addr, &[0x23; 48])),
        Case::new("udp", serve(<[u8]>::to_vec), udp, |addr| send_request(addr, b"hello")),
    ];
    // Use only one address, because the server always replies from the first loopback address.
    cases.map(|case| Case { address_count: 1, ..case }).into()
}

async fn send_request(addr: SocketAddr, request: &'static [u8]) {
    let socket = tokio::net::UdpSocket::bind("0.0.0.0:0").await.expect("a socket");
    socket.connect(addr).await.expect("connected");
    socket.send(request).await.expect("sent");
    assert_ne!(socket.recv(&mut [0; 1_232]).await.expect("an answer"), 0);
}

fn serve(reply: fn(&[u8]) -> Vec<u8>) -> u16 {
    let socket = UdpSocket::bind("0.0.0.0:0").expect("a free port");
    let port = socket.local_addr().expect("its address").port();
    std::thread::spawn(move || {
        let mut request = [0; 1_232];
        while let Ok((length, from)) = socket.recv_from(&mut request) {
            drop(socket.send_to(&reply(&request[..length]), from));
        }
    });
    port
}

/// Builds a DNS response that repeats the question and contains one A record.
fn dns_response(query: &[u8]) -> Vec<u8> {
    let end = 12 + query[12..].iter().position(|byte| *byte == 0).expect("a name") + 5;
    let header = [&query[..2], b"\x85\0\0\x01\0\x01\0\0\0\0"].concat();
    [&header, &query[12..end], b"\xc0\x0c\0\x01\0\x01\0\0\x01\x2c\0\x04\xc0\0\x02\x07"].concat()
}

/// Builds an NTP response with an arbitrary time.
fn ntp_response(request: &[u8]) -> Vec<u8> {
    let header = [&[0x24, 1, 0, 0][..], &[0; 8], b"GPS\0", &[1; 8]].concat();
    [&header[..], &request[40..48], &[0xee; 16]].concat()
}
