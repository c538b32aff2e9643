//! Kernel receive timestamps (`SO_TIMESTAMPING`).

use nix::sys::socket::sockopt::Timestamping;
use nix::sys::socket::{ControlMessageOwned, SetSockOpt, TimestampingFlag, Timestamps, cmsg_space};
use std::net::UdpSocket;
use std::os::fd::AsFd;
use std::sync::OnceLock;
use std::time::Duration;

/// The size of the control message that contains a timestamp.
pub(crate) const TIMESTAMP_CMSG_BYTES: usize = cmsg_space::<Timestamps>();

/// Enables receive timestamps on `socket`, if the kernel allows it. Call this before connecting.
pub fn enable_timestamps(socket: &impl AsFd) {
    /// A socket that stays open to keep timestamping enabled. The kernel patches its own code when
    /// the first user enables timestamps and the last disables them, which would otherwise happen
    /// on every check.
    static PERSISTENT_SOCKET: OnceLock<Option<UdpSocket>> = OnceLock::new();
    PERSISTENT_SOCKET.get_or_init(|| {
        let persistent_socket = UdpSocket::bind(("127.0.0.1", 0)).ok()?;
        Timestamping.set(&persistent_socket, &timestamp_flags()).ok().map(|()| persistent_socket)
    });
    let _result = Timestamping.set(socket, &timestamp_flags());
}

fn timestamp_flags() -> TimestampingFlag {
    TimestampingFlag::SOF_TIMESTAMPING_RX_SOFTWARE | TimestampingFlag::SOF_TIMESTAMPING_SOFTWARE
}

/// Returns the wall clock time in a timestamp control message.
pub(crate) fn software_timestamp(message: ControlMessageOwned) -> Option<Duration> {
    let ControlMessageOwned::ScmTimestampsns(stamps) = message else { return None };
    let seconds = u64::try_from(stamps.system.tv_sec()).ok().filter(|seconds| *seconds > 0)?;
    Some(Duration::new(seconds, u32::try_from(stamps.system.tv_nsec()).ok()?))
}
