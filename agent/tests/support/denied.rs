//! A destination for tests of the egress policy.
//!
//! It is a loopback address, so that a test can't reach another host even if the policy is broken.
//! `protocol/tests/all/egress.rs` covers private and metadata addresses without opening sockets.

use std::io::ErrorKind;
use std::net::{SocketAddr, TcpListener, UdpSocket};

/// A loopback address that [`super::serving::loopback_settings`] doesn't allow.
pub(crate) const DENIED_IP: &str = "127.128.0.1";
/// [`DENIED_IP`] as an IPv4-mapped IPv6 address.
pub(crate) const DENIED_MAPPED_IP: &str = "::ffff:127.128.0.1";

/// A TCP and UDP port that no check may contact.
pub(crate) struct DeniedListener {
    pub(crate) address: SocketAddr,
    tcp: TcpListener,
    udp: UdpSocket,
}

impl DeniedListener {
    /// Listens on a port of `ip` that is free for both protocols.
    pub(crate) fn bind(ip: &str) -> Self {
        let mut attempts = (0..100).map(|_| {
            let tcp = TcpListener::bind((ip, 0))?;
            let address = tcp.local_addr()?;
            let udp = UdpSocket::bind(address)?;
            tcp.set_nonblocking(true)?;
            udp.set_nonblocking(true)?;
            std::io::Result::Ok(Self { address, tcp, udp })
        });
        attempts.find_map(Result::ok).expect("a free port")
    }

    /// Asserts that the kernel has queued no connection or datagram.
    #[track_caller]
    pub(crate) fn assert_not_contacted(&self) {
        let tcp_peer = self.tcp.accept().map(|(_, peer)| peer).map_err(|error| error.kind());
        assert_eq!(tcp_peer, Err(ErrorKind::WouldBlock), "a check connected over TCP");
        let datagram = self.udp.recv_from(&mut [0]).map_err(|error| error.kind());
        assert_eq!(datagram, Err(ErrorKind::WouldBlock), "a check sent a UDP datagram");
    }
}
