//! The options of a ping socket, and the datagrams that it receives. `probe/os/` opens and reads it.

use super::packet::Version;
use std::net::IpAddr;
use std::time::Duration;

/// Options for a ping socket. Checks with equal options share a socket.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct SocketConfig {
    pub(crate) version: Version,
    /// TTL or hop limit, or `None` for the system default.
    pub(crate) ttl: Option<u8>,
    pub(crate) dont_fragment: bool,
}

#[derive(Debug)]
pub(crate) struct Datagram<'a> {
    pub(crate) bytes: &'a [u8],
    /// The sender's address, or the original destination for a message from the error queue.
    pub(crate) address: Option<IpAddr>,
    /// The kernel's receive timestamp, as wall-clock time since the Unix epoch.
    pub(crate) timestamp: Option<Duration>,
    /// Number of datagrams that the socket has dropped so far.
    pub(crate) drop_count: Option<u32>,
    /// The ICMP type, code and sender, for a message from the error queue.
    pub(crate) error: Option<(u8, u8, Option<IpAddr>)>,
}
