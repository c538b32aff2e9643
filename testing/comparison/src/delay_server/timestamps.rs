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
pub(super) struct RecvMeta {
    pub(super) len: usize,
    /// When the kernel received the data, relative to the Unix epoch.
    pub(super) timestamp: Duration,
    /// The sender's address, for unconnected sockets.
    pub(super) from: Option<SocketAddr>,
}

/// Enables receive timestamps. Call this before any data arrives.
pub(super) fn enable(socket: &impl AsFd) -> nix::Result<()> {
    setsockopt(socket, sockopt::ReceiveTimestampns, &true)
}

/// Calls `recvmsg(2)` once. Returns an error if the data has no timestamp, because it could not be
/// timed.
pub(super) fn receive(socket: &impl AsRawFd, buffer: &mut [u8]) -> io::Result<RecvMeta> {
    let mut cmsg_buf = cmsg_space!(TimeSpec);
    let mut iov = [IoSliceMut::new(buffer)];
    let received = recvmsg::<SockaddrStorage>(
        socket.as_raw_fd(),
        &mut iov,
        Some(&mut cmsg_buf),
        MsgFlags::empty(),
    )?;
    if received.bytes == 0 {
        return Err(io::ErrorKind::UnexpectedEof.into());
    }

    let kernel_time = received.cmsgs()?.find_map(|message| match message {
        ControlMessageOwned::ScmTimestampns(at) => Some(Duration::from(at)),
        _ => None,
    });
    let timestamp = kernel_time.ok_or_else(|| io::Error::other("bytes without a stamp"))?;
    let from = received.address.as_ref().and_then(|from| from.as_sockaddr_in());
    let from = from.map(|v4| SocketAddrV4::new(v4.ip(), v4.port()).into());
    Ok(RecvMeta { len: received.bytes, timestamp, from })
}
