//! Socket reads that return the kernel's wall-clock receive timestamp.

use nix::cmsg_space;
use nix::sys::socket::{ControlMessageOwned, MsgFlags, SockaddrStorage, recvmsg};
use nix::sys::socket::{setsockopt, sockopt};
use nix::sys::time::TimeSpec;
use std::io::{self, IoSliceMut};
use std::net::{SocketAddr, SocketAddrV4};
use std::os::fd::{AsFd, AsRawFd};
use std::time::Duration;

/// Metadata for one socket read.
#[derive(Debug, Clone, Copy)]
pub(super) struct Heard {
    pub(super) bytes: usize,
    /// When the kernel received the data, relative to the Unix epoch.
    pub(super) at: Duration,
    /// The sender's address, for unconnected sockets.
    pub(super) from: Option<SocketAddr>,
}

/// Enables receive timestamps. Call this before any data arrives.
pub(super) fn ask(socket: &impl AsFd) -> nix::Result<()> {
    setsockopt(socket, sockopt::ReceiveTimestampns, &true)
}

/// Calls `recvmsg(2)` once. Returns an error if the data has no timestamp, because it could not be
/// timed.
pub(super) fn receive(socket: &impl AsRawFd, buffer: &mut [u8]) -> io::Result<Heard> {
    let mut beside = cmsg_space!(TimeSpec);
    let mut room = [IoSliceMut::new(buffer)];
    let got = recvmsg::<SockaddrStorage>(
        socket.as_raw_fd(),
        &mut room,
        Some(&mut beside),
        MsgFlags::empty(),
    )?;
    if got.bytes == 0 {
        return Err(io::ErrorKind::UnexpectedEof.into());
    }

    let stamp = got.cmsgs()?.find_map(|message| match message {
        ControlMessageOwned::ScmTimestampns(at) => Some(Duration::from(at)),
        _ => None,
    });
    let at = stamp.ok_or_else(|| io::Error::other("bytes without a stamp"))?;
    let from = got.address.as_ref().and_then(|from| from.as_sockaddr_in());
    let from = from.map(|v4| SocketAddrV4::new(v4.ip(), v4.port()).into());
    Ok(Heard { bytes: got.bytes, at, from })
}
