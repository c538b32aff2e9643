//! Opens ICMP sockets and receives timestamped datagrams.
//!
//! Ping sockets (`SOCK_DGRAM`) need no capability if the process's group is in
//! `net.ipv4.ping_group_range`, which also applies to IPv6. Raw sockets need `CAP_NET_RAW`. The two
//! types behave differently:
//!
//! | | Ping socket | Raw socket |
//! |---|---|---|
//! | Request identifier chosen by | the kernel | the agent |
//! | Replies received | only its own | all, so a filter is needed |
//! | Includes the IPv4 header | no | yes |
//! | ICMP errors are delivered | in the error queue | with the replies |
//! | An ICMP error fails the next call | yes | no |

use crate::probe::icmp::packet::{HEADER_BYTES, MAX_REQUEST_BYTES, Version};
use crate::probe::icmp::socket::{Datagram, SocketConfig};
use crate::probe::limits::PING_BUFFER_BYTES;
use nix::cmsg_space;
use nix::errno::Errno;
use nix::sys::socket::{
    ControlMessageOwned, MsgFlags, SockaddrStorage, recvmsg, setsockopt, sockopt,
};
use nix::sys::time::TimeSpec;
use rustix::net::sockopt::{Ipv4PathMtuDiscovery, Ipv6PathMtuDiscovery};
use socket2::{Domain, Protocol, SockFilter, Socket, Type};
use std::io::{self, IoSliceMut};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::os::fd::{AsRawFd, RawFd};
use std::time::Duration;

/// Opens a ping socket, falling back to a raw socket. Returns the socket and whether it is raw.
///
/// `id` is the ICMP identifier to use with a raw socket.
pub(crate) fn open_ping_socket(config: SocketConfig, id: u16) -> io::Result<(Socket, bool)> {
    let (domain, protocol) = match config.version {
        Version::V4 => (Domain::IPV4, Protocol::ICMPV4),
        Version::V6 => (Domain::IPV6, Protocol::ICMPV6),
    };
    let (socket, is_raw) = match Socket::new(domain, Type::DGRAM, Some(protocol)) {
        Ok(socket) => (socket, false),
        // If both fail, report the ping socket's error, because our packages don't grant
        // `CAP_NET_RAW`.
        Err(ping_error) => match Socket::new(domain, Type::RAW, Some(protocol)) {
            Ok(socket) => (socket, true),
            Err(_) => return Err(ping_error),
        },
    };

    socket.set_nonblocking(true)?;
    configure(&socket, config)?;
    if is_raw {
        socket.attach_filter(&build_filter(config.version, id))?;
    } else {
        match config.version {
            Version::V4 => setsockopt(&socket, sockopt::Ipv4RecvErr, &true)?,
            Version::V6 => setsockopt(&socket, sockopt::Ipv6RecvErr, &true)?,
        }
    }
    Ok((socket, is_raw))
}

fn configure(socket: &Socket, config: SocketConfig) -> io::Result<()> {
    setsockopt(socket, sockopt::ReceiveTimestampns, &true)?;
    setsockopt(socket, sockopt::RxqOvfl, &1)?;
    // Exceeding the system's buffer limit needs a capability, so fall back to the capped option.
    if setsockopt(socket, sockopt::RcvBufForce, &PING_BUFFER_BYTES).is_err() {
        socket.set_recv_buffer_size(PING_BUFFER_BYTES)?;
    }

    match config.version {
        Version::V4 => {
            if let Some(ttl) = config.ttl {
                socket.set_ttl_v4(ttl.into())?;
            }
            // `PROBE` prevents routers from fragmenting packets, and ignores the kernel's cached
            // path MTU.
            let discovery = if config.dont_fragment {
                Ipv4PathMtuDiscovery::PROBE
            } else {
                Ipv4PathMtuDiscovery::DONT
            };
            rustix::net::sockopt::set_ip_mtu_discover(socket, discovery)?;
        }
        Version::V6 => {
            if let Some(ttl) = config.ttl {
                socket.set_unicast_hops_v6(ttl.into())?;
            }
            // Routers never fragment IPv6 packets, so this only disables local fragmentation.
            if config.dont_fragment {
                let probe = Ipv6PathMtuDiscovery::PROBE;
                rustix::net::sockopt::set_ipv6_mtu_discover(socket, probe)?;
                setsockopt(socket, sockopt::Ipv6DontFrag, &true)?;
            }
        }
    }
    Ok(())
}

/// Builds a BPF filter that accepts only ICMP errors and echo replies with identifier `id`.
///
/// An unfiltered raw socket receives all of the host's ICMP traffic, so the agent would waste time
/// on other processes' pings.
fn build_filter(version: Version, id: u16) -> Vec<SockFilter> {
    // Classic BPF opcodes (see `linux/bpf_common.h`). Offsets start at the IPv4 or ICMPv6 header.
    const LOAD_HEADER_LENGTH: u16 = 0xb1;
    const JUMP_IF_EQUAL: u16 = 0x15;
    const RETURN: u16 = 0x06;
    let (load_byte, load_half, error_types): (u16, u16, &[u8]) = match version {
        Version::V4 => (0x50, 0x48, &[3, 11, 12]),
        Version::V6 => (0x30, 0x28, &[1, 2, 3, 4]),
    };
    let op = |code, operand: u32| SockFilter::new(code, 0, 0, operand);

    let mut program = Vec::new();
    if version == Version::V4 {
        program.push(op(LOAD_HEADER_LENGTH, 0));
    }
    program.push(op(load_byte, 0));
    let count = u8::try_from(error_types.len()).unwrap_or(u8::MAX);
    for (index, kind) in (0..count).zip(error_types) {
        // On a match, jump to the accept instruction, skipping the remaining error types and the
        // three instructions that match replies.
        program.push(SockFilter::new(JUMP_IF_EQUAL, count - index + 2, 0, (*kind).into()));
    }

    program.push(SockFilter::new(JUMP_IF_EQUAL, 0, 3, version.echo_types().1.into()));
    program.push(op(load_half, 4));
    program.push(SockFilter::new(JUMP_IF_EQUAL, 0, 1, id.into()));
    program.push(op(RETURN, u32::MAX));
    program.push(op(RETURN, 0));
    program
}

/// Buffers for receiving one datagram and its control messages.
#[derive(Debug)]
pub(crate) struct RecvBuffer {
    bytes: Vec<u8>,
    control: Vec<u8>,
}

impl RecvBuffer {
    pub(crate) fn new() -> Self {
        // Allow for an IPv4 header with options, plus some slack.
        let bytes = vec![0; MAX_REQUEST_BYTES + HEADER_BYTES + 60 + 512];
        let control = cmsg_space!(TimeSpec, u32, [libc::sock_extended_err; 2], libc::sockaddr_in6);
        Self { bytes, control }
    }

    /// Receives the next datagram, or the next error if `from_error_queue` is set.
    pub(crate) fn receive(
        &mut self,
        socket: &Socket,
        from_error_queue: bool,
    ) -> Result<Datagram<'_>, Errno> {
        let fd: RawFd = socket.as_raw_fd();
        let mut flags = MsgFlags::MSG_DONTWAIT;
        flags.set(MsgFlags::MSG_ERRQUEUE, from_error_queue);
        let mut iov = [IoSliceMut::new(&mut self.bytes)];
        let received = recvmsg::<SockaddrStorage>(fd, &mut iov, Some(&mut self.control), flags)?;

        let mut timestamp = None;
        let mut drop_count = None;
        let mut error = None;
        for message in received.cmsgs().into_iter().flatten() {
            match message {
                ControlMessageOwned::ScmTimestampns(at) => timestamp = Some(Duration::from(at)),
                ControlMessageOwned::RxqOvfl(count) => drop_count = Some(count),
                ControlMessageOwned::Ipv4RecvErr(extended_error, sender) => {
                    let sender = sender
                        .map(|sender| Ipv4Addr::from(u32::from_be(sender.sin_addr.s_addr)).into());
                    error = is_icmp_origin(&extended_error).then_some((
                        extended_error.ee_type,
                        extended_error.ee_code,
                        sender,
                    ));
                }
                ControlMessageOwned::Ipv6RecvErr(extended_error, sender) => {
                    let sender =
                        sender.map(|sender| Ipv6Addr::from(sender.sin6_addr.s6_addr).into());
                    error = is_icmp_origin(&extended_error).then_some((
                        extended_error.ee_type,
                        extended_error.ee_code,
                        sender,
                    ));
                }
                _ => {}
            }
        }

        let address = received.address.as_ref().and_then(to_ip_addr);
        let length = received.bytes;
        Ok(Datagram { bytes: &self.bytes[..length], address, timestamp, drop_count, error })
    }
}

/// Returns `true` if the error came from an ICMP message rather than from the local host.
fn is_icmp_origin(error: &libc::sock_extended_err) -> bool {
    matches!(error.ee_origin, libc::SO_EE_ORIGIN_ICMP | libc::SO_EE_ORIGIN_ICMP6)
}

fn to_ip_addr(address: &SockaddrStorage) -> Option<IpAddr> {
    let v4 = address.as_sockaddr_in().map(|v4| v4.ip().into());
    v4.or_else(|| address.as_sockaddr_in6().map(|v6| v6.ip().into()))
}

/// Returns `true` if reading can continue after `errno`.
///
/// Each ICMP error makes one call fail, in addition to being placed in the error queue.
pub(crate) fn is_transient(errno: Errno) -> bool {
    matches!(
        errno,
        Errno::EINTR
            | Errno::ECONNREFUSED
            | Errno::EHOSTUNREACH
            | Errno::ENETUNREACH
            | Errno::EHOSTDOWN
            | Errno::ENONET
            | Errno::ENOPROTOOPT
            | Errno::EOPNOTSUPP
            | Errno::EMSGSIZE
            | Errno::EPROTO
            | Errno::EACCES
            // Caused by an ICMP redirect, in which a router suggests a better route.
            | Errno::EREMOTEIO
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn network_errors_are_transient_but_socket_errors_are_fatal() {
        for errno in [Errno::EINTR, Errno::ECONNREFUSED, Errno::EMSGSIZE, Errno::EREMOTEIO] {
            assert!(is_transient(errno), "{errno}");
        }
        for errno in [Errno::EBADF, Errno::ENOMEM, Errno::EINVAL, Errno::ENOTCONN] {
            assert!(!is_transient(errno), "{errno}");
        }
    }
}
