//! Measures the duration of a TCP handshake using the kernel's `TCP_INFO`.

use nix::sys::socket::{GetSockOpt, sockopt::GetStruct};
use std::os::fd::AsFd;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;

/// The leading fields of the kernel's `struct tcp_info` (`linux/tcp.h`). The layout is stable
/// because the kernel only ever appends fields.
#[repr(C)]
#[derive(Debug, Clone, Copy)]
struct TcpInfo {
    state_and_options: [u8; 8],
    timers_and_counts: [u32; 15],
    /// Smoothed round-trip time in microseconds.
    rtt: u32,
    windows: [u32; 7],
    total_retrans: u32,
}

/// The `TCP_INFO` socket option, read as a `TcpInfo`.
#[derive(Debug, Clone, Copy)]
struct TcpInfoOption;

nix::getsockopt_impl!(
    TcpInfoOption,
    libc::IPPROTO_TCP,
    libc::TCP_INFO,
    TcpInfo,
    GetStruct<TcpInfo>
);

/// Returns the time from SYN to SYN-ACK. Must be called before any data is sent.
///
/// Returns `None` if the kernel doesn't report the round-trip time, or if the SYN was
/// retransmitted, in which case the round-trip time differs from the connect time.
pub(crate) fn round_trip_time(socket: &impl AsFd) -> Option<Duration> {
    /// Disables further queries after a truncated result. QEMU user mode returns only four bytes,
    /// which makes nix panic.
    static IS_TRUNCATED: AtomicBool = AtomicBool::new(false);
    if IS_TRUNCATED.load(Relaxed) {
        return None;
    }

    let socket = socket.as_fd();
    let result = std::panic::catch_unwind(|| TcpInfoOption.get(&socket));
    let info = result.inspect_err(|_| IS_TRUNCATED.store(true, Relaxed)).ok()?.ok()?;
    let is_valid = info.rtt > 0 && info.total_retrans == 0;
    is_valid.then(|| Duration::from_micros(info.rtt.into()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::{TcpListener, TcpStream, UdpSocket};

    #[test]
    fn loopback_connection_reports_round_trip_time() {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let stream = TcpStream::connect(listener.local_addr().expect("bound")).expect("connected");
        let rtt = round_trip_time(&stream).expect("measured");
        assert!(rtt > Duration::ZERO && rtt < Duration::from_secs(1), "{rtt:?}");
        let udp_socket = UdpSocket::bind("127.0.0.1:0").expect("a free port");
        assert_eq!(round_trip_time(&udp_socket), None);
    }
}
