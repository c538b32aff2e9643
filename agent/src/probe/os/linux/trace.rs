//! Opens the sockets of a TCP traceroute.

use nix::sys::socket::{setsockopt, sockopt};
use socket2::{Domain, Socket, Type};
use std::io;
use std::net::SocketAddr;
use std::time::Duration;

/// Opens an unconnected, non-blocking socket that receives ICMP errors in its error queue.
pub(crate) fn open_trace_socket(target: SocketAddr, time_to_live: u8) -> io::Result<Socket> {
    let socket = Socket::new(Domain::for_address(target), Type::STREAM.nonblocking(), None)?;
    if target.is_ipv4() {
        socket.set_ttl_v4(time_to_live.into())?;
        setsockopt(&socket, sockopt::Ipv4RecvErr, &true)?;
    } else {
        socket.set_unicast_hops_v6(time_to_live.into())?;
        setsockopt(&socket, sockopt::Ipv6RecvErr, &true)?;
    }

    // Send a reset instead of the handshake's final ACK, so that the server application never sees
    // a connection. MySQL blocks a host after too many connections that don't log in.
    socket.set_tcp_quickack(false)?;
    socket.set_linger(Some(Duration::ZERO))?;
    Ok(socket)
}
