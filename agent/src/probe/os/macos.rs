//! macOS has no socket error queue, so ping and traceroute are unsupported. It also lacks Linux's
//! kernel timings, so a check's phases end when the agent reads the data.

use crate::probe::icmp::socket::{Datagram, SocketConfig};
use hickory_resolver::config::{ResolverConfig, ResolverOpts};
use hickory_resolver::net::NetError;
use hickory_resolver::system_conf::read_system_conf;
use nix::errno::Errno;
use nix::sys::socket::ControlMessageOwned;
use socket2::Socket;
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::os::fd::AsFd;
use std::time::Duration;

pub(crate) const TIMESTAMP_CMSG_BYTES: usize = 0;

/// Reads the system configuration from which macOS generates `/etc/resolv.conf`, because hickory
/// has no parser for that file here.
pub(crate) fn parse_resolv_conf(
    _contents: Vec<u8>,
) -> Result<(ResolverConfig, ResolverOpts), NetError> {
    Ok(read_system_conf()?)
}

/// Does nothing, because receive timestamps are unavailable.
pub fn enable_timestamps(_socket: &impl AsFd) {}

pub(crate) fn software_timestamp(_message: ControlMessageOwned) -> Option<Duration> {
    None
}

pub(crate) fn round_trip_time(_socket: &impl AsFd) -> Option<Duration> {
    None
}

pub(crate) fn open_ping_socket(_config: SocketConfig, _id: u16) -> io::Result<(Socket, bool)> {
    Err(io::Error::new(ErrorKind::Unsupported, "ping is not supported on macOS"))
}

pub(crate) fn open_trace_socket(_target: SocketAddr, _time_to_live: u8) -> io::Result<Socket> {
    Err(io::Error::new(ErrorKind::Unsupported, "traceroute is not supported on macOS"))
}

/// Never receives anything, because no ping or traceroute socket can be opened.
#[derive(Debug)]
pub(crate) struct RecvBuffer;

impl RecvBuffer {
    pub(crate) fn new() -> Self {
        Self
    }

    pub(crate) fn receive(
        &mut self,
        _socket: &Socket,
        _from_error_queue: bool,
    ) -> Result<Datagram<'_>, Errno> {
        Err(Errno::ENOTSUP)
    }
}

pub(crate) fn is_transient(errno: Errno) -> bool {
    errno == Errno::EINTR
}
