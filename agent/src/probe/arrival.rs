//! Measures when data arrives, with the time stamps of the kernel.
//!
//! A busy agent reads data late, and the target must not be blamed for that. So the kernel adds a
//! time stamp to each packet (`SO_TIMESTAMPING`, see Documentation/networking/timestamping.rst of
//! the kernel).
//!
//! Time stamps come from the wall clock, which may be set at any time. So both clocks are read when
//! a socket is opened, and again with each time stamp. If a time stamp does not fit, or if there is
//! none, the time of reading counts.
//!
//! The kernel may merge two unread packets, and then the stamp is that of the later one. This moves
//! some time from a transfer to the phase before it, but never more than the delay of reading.

use crate::clock;
use nix::sys::socket::sockopt::Timestamping;
use nix::sys::socket::{
    ControlMessageOwned, MsgFlags, SetSockOpt, SockaddrStorage, TimestampingFlag, Timestamps,
    cmsg_space, recvmsg,
};
use std::io::{self, IoSliceMut};
use std::net::{SocketAddr, SocketAddrV4, SocketAddrV6, UdpSocket};
use std::os::fd::{AsFd, AsRawFd};
use std::sync::OnceLock;
use std::time::{Duration, Instant};

/// If two readings of both clocks differ by more than this, the wall clock was set in between. Slow
/// corrections of the time affect both clocks.
const STEP: Duration = Duration::from_millis(1);

/// Asks the kernel for time stamps on `socket`. Call it before the socket is connected. The kernel
/// may refuse.
pub fn ask_for_stamps(socket: &impl AsFd) {
    /// The first user on the host switches time stamps on, and the last one switches them off. Each
    /// switch patches the kernel's code. This socket stays open to avoid that for every check.
    static KEEPER: OnceLock<Option<UdpSocket>> = OnceLock::new();
    KEEPER.get_or_init(|| {
        let keeper = UdpSocket::bind(("127.0.0.1", 0)).ok()?;
        Timestamping.set(&keeper, &wanted()).ok().map(|()| keeper)
    });
    let _without = Timestamping.set(socket, &wanted());
}

fn wanted() -> TimestampingFlag {
    TimestampingFlag::SOF_TIMESTAMPING_RX_SOFTWARE | TimestampingFlag::SOF_TIMESTAMPING_SOFTWARE
}

/// The time of both clocks at one moment.
#[derive(Debug, Clone, Copy)]
pub(super) struct Reading {
    monotonic: Instant,
    wall: Duration,
}

impl Reading {
    fn now() -> Self {
        Self::new(clock::both())
    }

    pub(super) fn new((monotonic, wall): (Instant, Duration)) -> Self {
        Self { monotonic, wall }
    }

    /// Whether the wall clock was set since `earlier`.
    pub(super) fn was_set_since(&self, earlier: &Self) -> bool {
        let elapsed = self.monotonic.saturating_duration_since(earlier.monotonic);
        let by_wall = self.wall.checked_sub(earlier.wall);
        by_wall.is_none_or(|by_wall| by_wall.abs_diff(elapsed) > STEP)
    }

    /// Converts `stamp` (since the Unix epoch) to the monotonic clock.
    pub(super) fn carry_over(&self, stamp: Duration) -> Option<Instant> {
        match self.wall.checked_sub(stamp) {
            Some(before) => self.monotonic.checked_sub(before),
            None => self.monotonic.checked_add(stamp - self.wall),
        }
    }

    /// When data with `stamp` arrived. `None` unless that is between `earlier` and this reading,
    /// and the wall clock was not set in between.
    fn place(&self, stamp: Duration, earlier: &Self) -> Option<Instant> {
        let at =
            self.carry_over(stamp).filter(|at| (earlier.monotonic..=self.monotonic).contains(at));
        if self.was_set_since(earlier) { None } else { at }
    }
}

/// The result of one read.
#[derive(Debug, Clone, Copy)]
pub struct Arrival {
    pub bytes: usize,
    /// The sender, if the socket is not connected.
    pub from: Option<SocketAddr>,
    /// When the data arrived, or else when it was read.
    pub at: Instant,
    /// When the data was read.
    pub read: Instant,
}

/// Room for one time stamp, aligned like its header.
#[derive(Debug)]
#[repr(align(8))]
struct Control([u8; cmsg_space::<Timestamps>()]);

/// Reads from one socket, with the kernel's time stamps.
#[derive(Debug)]
pub struct Arrivals {
    opened: Reading,
}

impl Arrivals {
    /// For a new socket for which [`ask_for_stamps`] was called. Earlier time stamps are ignored.
    pub fn new() -> Self {
        Self { opened: Reading::now() }
    }

    /// Calls `recvmsg(2)` once.
    pub fn receive(&self, socket: &impl AsRawFd, buffer: &mut [u8]) -> io::Result<Arrival> {
        let mut slices = [IoSliceMut::new(buffer)];
        let mut control = Control([0; _]);
        let message = recvmsg::<SockaddrStorage>(
            socket.as_raw_fd(),
            &mut slices,
            Some(&mut control.0[..]),
            MsgFlags::empty(),
        )?;
        let now = Reading::now();
        let stamp =
            message.cmsgs().ok().and_then(|messages| messages.into_iter().find_map(software));
        let at = stamp.and_then(|stamp| now.place(stamp, &self.opened)).unwrap_or(now.monotonic);
        let from = message.address.as_ref().and_then(socket_address);
        Ok(Arrival { bytes: message.bytes, from, at, read: now.monotonic })
    }
}

impl Default for Arrivals {
    fn default() -> Self {
        Self::new()
    }
}

fn software(message: ControlMessageOwned) -> Option<Duration> {
    let ControlMessageOwned::ScmTimestampsns(stamps) = message else { return None };
    let seconds = u64::try_from(stamps.system.tv_sec()).ok().filter(|seconds| *seconds > 0)?;
    Some(Duration::new(seconds, u32::try_from(stamps.system.tv_nsec()).ok()?))
}

fn socket_address(address: &SockaddrStorage) -> Option<SocketAddr> {
    if let Some(v4) = address.as_sockaddr_in() {
        return Some(SocketAddrV4::from(*v4).into());
    }
    address.as_sockaddr_in6().map(|v6| SocketAddrV6::from(*v6).into())
}

#[cfg(test)]
mod tests {
    use super::*;

    const EPOCH: Duration = Duration::from_secs(1_700_000_000);
    const MS: Duration = Duration::from_millis(1);

    #[test]
    fn a_stamp_is_placed_on_the_monotonic_clock() {
        let opened = Reading { monotonic: clock::monotonic(), wall: EPOCH };
        let now = Reading { monotonic: opened.monotonic + MS * 30, wall: EPOCH + MS * 30 };
        let place = |stamp| now.place(stamp, &opened).map(|at| at - opened.monotonic);
        assert_eq!(place(EPOCH + MS * 10), Some(MS * 10));
        assert_eq!(place(EPOCH), Some(Duration::ZERO));
        assert_eq!(place(EPOCH + MS * 31), None, "in the future");
        assert_eq!(place(EPOCH - MS), None, "before the socket was opened");
        assert_eq!(place(Duration::ZERO), None);
    }

    #[test]
    fn a_wall_clock_that_was_set_is_not_believed() {
        let opened = Reading { monotonic: clock::monotonic(), wall: EPOCH };
        let later = opened.monotonic + MS * 30;
        for wall in [EPOCH + MS * 28, EPOCH + MS * 32, EPOCH - MS * 3_600, EPOCH * 2] {
            let now = Reading { monotonic: later, wall };
            for back in [1, 10, 29] {
                assert_eq!(now.place(wall - MS * back, &opened), None, "{wall:?} {back}");
            }
        }
    }
}
