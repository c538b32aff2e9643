//! Measures how long a peer took to accept a connection, with the data of the kernel.

use nix::sys::socket::{GetSockOpt, sockopt::GetStruct};
use std::os::fd::AsFd;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;

/// The beginning of the kernel's `struct tcp_info` (linux/tcp.h). New fields are only added at its
/// end.
#[repr(C)]
#[derive(Debug, Clone, Copy)]
struct TcpInfo {
    state_and_options: [u8; 8],
    timers_and_counts: [u32; 15],
    /// Smoothed round trip, microseconds.
    rtt: u32,
    windows: [u32; 7],
    total_retrans: u32,
}

/// The socket option `TCP_INFO`, with the fields above.
#[derive(Debug, Clone, Copy)]
struct TcpInfoOption;

nix::getsockopt_impl!(
    TcpInfoOption,
    libc::IPPROTO_TCP,
    libc::TCP_INFO,
    TcpInfo,
    GetStruct<TcpInfo>
);

/// The time from SYN to SYN-ACK, for a connection on which nothing was sent yet. `None` if the
/// kernel does not report it, or if the SYN was sent again: then the round trip is not the time of
/// the connection.
pub(super) fn round_trip(socket: &impl AsFd) -> Option<Duration> {
    /// QEMU's user mode answers with four bytes, and nix panics at that. It is not asked again.
    static IS_TRUNCATED: AtomicBool = AtomicBool::new(false);
    if IS_TRUNCATED.load(Relaxed) {
        return None;
    }
    let socket = socket.as_fd();
    let answer = std::panic::catch_unwind(|| TcpInfoOption.get(&socket));
    let info = answer.inspect_err(|_| IS_TRUNCATED.store(true, Relaxed)).ok()?.ok()?;
    let measured = info.rtt > 0 && info.total_retrans == 0;
    measured.then(|| Duration::from_micros(info.rtt.into()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::{TcpListener, TcpStream, UdpSocket};

    #[test]
    fn a_connection_on_this_host_takes_some_microseconds() {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let stream = TcpStream::connect(listener.local_addr().expect("bound")).expect("connected");
        let took = round_trip(&stream).expect("measured");
        assert!(took > Duration::ZERO && took < Duration::from_secs(1), "{took:?}");
        let datagrams = UdpSocket::bind("127.0.0.1:0").expect("a free port");
        assert_eq!(round_trip(&datagrams), None);
    }
}
