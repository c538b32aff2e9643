//! A scriptable responder for IPv4 echo requests. It must run in a test network where the kernel's
//! replies are disabled with `net.ipv4.icmp_echo_ignore_all=1`.

use hyperverge_agent::clock;
use socket2::{Domain, Protocol, SockAddr, Socket, Type};
use std::io::Read;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

/// A scripted reply to an echo request.
pub(crate) struct EchoReply {
    pub(crate) delay: Duration,
    pub(crate) from: Ipv4Addr,
    pub(crate) message: Vec<u8>,
}

impl EchoReply {
    /// Builds the reply that the kernel would send for `request`.
    pub(crate) fn for_request(request: &[u8]) -> Self {
        let mut message = request.to_vec();
        message[0] = 0;
        Self { delay: Duration::ZERO, from: Ipv4Addr::LOCALHOST, message }
    }
}

/// The time at which each reply was sent.
pub(crate) type ReplyLog = Arc<Mutex<Vec<Instant>>>;

/// Replies to echo requests for 127.0.0.1 until the process exits. `script` receives each request's
/// index and bytes.
pub(crate) fn spawn_responder<F>(script: F) -> ReplyLog
where
    F: Fn(usize, &[u8]) -> Vec<EchoReply> + Send + 'static,
{
    let open_socket =
        || Socket::new(Domain::IPV4, Type::RAW, Some(Protocol::ICMPV4)).expect("a socket");
    let mut receiver = open_socket();
    let log = ReplyLog::default();
    let thread_log = Arc::clone(&log);

    std::thread::spawn(move || {
        let mut index = 0;
        let mut buffer = [0; 4096];
        while let Ok(length) = receiver.read(&mut buffer) {
            let packet = &buffer[..length];
            let from = Ipv4Addr::from(*packet[12..].first_chunk::<4>().expect("a source"));
            let message = &packet[usize::from(packet[0] & 15) * 4..];
            if message[0] != 8 {
                continue;
            }

            let received_at = clock::monotonic();
            for reply in script(index, message) {
                while let Some(remaining) =
                    reply.delay.checked_sub(clock::monotonic() - received_at)
                {
                    std::thread::park_timeout(remaining.max(Duration::from_micros(1)));
                }
                let address = |ip| SockAddr::from(SocketAddr::new(IpAddr::V4(ip), 0));
                let socket = open_socket();
                socket.bind(&address(reply.from)).expect("a loopback address");
                let mut message = reply.message;
                write_checksum(&mut message);
                socket.send_to(&message, &address(from)).expect("sent");
                thread_log.lock().expect("the log").push(clock::monotonic());
            }
            index += 1;
        }
    });
    log
}

/// Writes the checksum (RFC 1071).
fn write_checksum(message: &mut [u8]) {
    message[2..4].fill(0);
    let word = |pair: &[u8]| u32::from(pair[0]) << 8 | u32::from(pair.get(1).copied().unwrap_or(0));
    let mut sum: u32 = message.chunks(2).map(word).sum();
    while sum > 0xffff {
        sum = (sum & 0xffff) + (sum >> 16);
    }
    let sum = !u16::try_from(sum).expect("folded");
    message[2..4].copy_from_slice(&sum.to_be_bytes());
}
