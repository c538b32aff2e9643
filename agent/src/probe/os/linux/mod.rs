//! Kernel timings, ping sockets and traceroute sockets on Linux.

mod handshake;
mod icmp;
mod timestamps;
mod trace;

pub(crate) use handshake::round_trip_time;
pub(crate) use hickory_resolver::system_conf::parse_resolv_conf;
pub(crate) use icmp::{RecvBuffer, is_transient, open_ping_socket};
pub use timestamps::enable_timestamps;
pub(crate) use timestamps::{TIMESTAMP_CMSG_BYTES, software_timestamp};
pub(crate) use trace::open_trace_socket;
