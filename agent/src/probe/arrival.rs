//! Measures when data arrives, using kernel receive timestamps.
//!
//! A busy agent may read data late, and that delay must not be attributed to the target. The kernel
//! therefore timestamps each packet (`SO_TIMESTAMPING`, see
//! `Documentation/networking/timestamping.rst` in the kernel source).
//!
//! The timestamps use the wall clock, which can be stepped at any time. To detect this, the wall
//! and monotonic clocks are read when the socket is opened and again for each timestamp. If a
//! timestamp is missing or implausible, the time of the read is used instead.
//!
//! The kernel may coalesce unread packets and keep only the later timestamp. This shifts some
//! transfer time into the preceding phase, but never by more than the read delay.

use super::os::{TIMESTAMP_CMSG_BYTES, software_timestamp};
use crate::clock;
use nix::sys::socket::{MsgFlags, SockaddrStorage, recvmsg};
use std::io::{self, IoSliceMut};
use std::net::{SocketAddr, SocketAddrV4, SocketAddrV6};
use std::os::fd::AsRawFd;
use std::time::{Duration, Instant};

pub use super::os::enable_timestamps;

/// If the wall and monotonic clocks diverge by more than this, the wall clock was stepped. Gradual
/// adjustments affect both clocks equally.
const CLOCK_STEP_THRESHOLD: Duration = Duration::from_millis(1);

/// Simultaneous readings of the monotonic and wall clocks.
#[derive(Debug, Clone, Copy)]
pub(super) struct ClockPair {
    monotonic: Instant,
    wall: Duration,
}

impl ClockPair {
    fn now() -> Self {
        Self::new(clock::monotonic_and_wall())
    }

    pub(super) fn new((monotonic, wall): (Instant, Duration)) -> Self {
        Self { monotonic, wall }
    }

    /// Returns `true` if the wall clock was stepped since `earlier`.
    pub(super) fn was_stepped_since(&self, earlier: &Self) -> bool {
        let elapsed = self.monotonic.saturating_duration_since(earlier.monotonic);
        let wall_elapsed = self.wall.checked_sub(earlier.wall);
        wall_elapsed
            .is_none_or(|wall_elapsed| wall_elapsed.abs_diff(elapsed) > CLOCK_STEP_THRESHOLD)
    }

    /// Converts a wall clock timestamp (since the Unix epoch) to the monotonic clock.
    pub(super) fn instant_from_wall(&self, timestamp: Duration) -> Option<Instant> {
        match self.wall.checked_sub(timestamp) {
            Some(age) => self.monotonic.checked_sub(age),
            None => self.monotonic.checked_add(timestamp - self.wall),
        }
    }

    /// Converts a packet timestamp to an `Instant`. Returns `None` if it is not between `earlier`
    /// and this reading, or if the wall clock was stepped in between.
    fn arrival_time(&self, timestamp: Duration, earlier: &Self) -> Option<Instant> {
        let at = self
            .instant_from_wall(timestamp)
            .filter(|at| (earlier.monotonic..=self.monotonic).contains(at));
        if self.was_stepped_since(earlier) { None } else { at }
    }
}

/// The result of one read.
#[derive(Debug, Clone, Copy)]
pub struct Arrival {
    pub bytes: usize,
    /// The sender, if the socket is not connected.
    pub source_addr: Option<SocketAddr>,
    /// When the data arrived. Falls back to `read_at` if there is no usable timestamp.
    pub arrived_at: Instant,
    /// When the data was read.
    pub read_at: Instant,
}

/// A suitably aligned buffer for one timestamp control message.
#[derive(Debug)]
#[repr(align(8))]
struct CmsgBuffer([u8; TIMESTAMP_CMSG_BYTES]);

/// Reads from a socket and reports kernel receive timestamps.
#[derive(Debug)]
pub struct TimestampedReader {
    opened_at: ClockPair,
}

impl TimestampedReader {
    /// Creates a reader for a new socket on which [`enable_timestamps`] was called. Timestamps from
    /// before this call are ignored.
    pub fn new() -> Self {
        Self { opened_at: ClockPair::now() }
    }

    /// Calls `recvmsg(2)` once.
    pub fn receive(&self, socket: &impl AsRawFd, buffer: &mut [u8]) -> io::Result<Arrival> {
        let mut slices = [IoSliceMut::new(buffer)];
        let mut control = CmsgBuffer([0; _]);
        let message = recvmsg::<SockaddrStorage>(
            socket.as_raw_fd(),
            &mut slices,
            Some(&mut control.0[..]),
            MsgFlags::empty(),
        )?;
        let now = ClockPair::now();
        let timestamp = message
            .cmsgs()
            .ok()
            .and_then(|messages| messages.into_iter().find_map(software_timestamp));
        let arrived_at = timestamp
            .and_then(|timestamp| now.arrival_time(timestamp, &self.opened_at))
            .unwrap_or(now.monotonic);
        let source_addr = message.address.as_ref().and_then(socket_address);
        Ok(Arrival { bytes: message.bytes, source_addr, arrived_at, read_at: now.monotonic })
    }
}

impl Default for TimestampedReader {
    fn default() -> Self {
        Self::new()
    }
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
    fn timestamp_converts_to_monotonic_time() {
        let opened_at = ClockPair { monotonic: clock::monotonic(), wall: EPOCH };
        let now = ClockPair { monotonic: opened_at.monotonic + MS * 30, wall: EPOCH + MS * 30 };
        let offset_of =
            |timestamp| now.arrival_time(timestamp, &opened_at).map(|at| at - opened_at.monotonic);
        assert_eq!(offset_of(EPOCH + MS * 10), Some(MS * 10));
        assert_eq!(offset_of(EPOCH), Some(Duration::ZERO));
        assert_eq!(offset_of(EPOCH + MS * 31), None, "in the future");
        assert_eq!(offset_of(EPOCH - MS), None, "before the socket was opened");
        assert_eq!(offset_of(Duration::ZERO), None);
    }

    #[test]
    fn timestamp_is_ignored_after_wall_clock_step() {
        let opened_at = ClockPair { monotonic: clock::monotonic(), wall: EPOCH };
        let later = opened_at.monotonic + MS * 30;
        for wall in [EPOCH + MS * 28, EPOCH + MS * 32, EPOCH - MS * 3_600, EPOCH * 2] {
            let now = ClockPair { monotonic: later, wall };
            for age_ms in [1, 10, 29] {
                assert_eq!(
                    now.arrival_time(wall - MS * age_ms, &opened_at),
                    None,
                    "{wall:?} {age_ms}"
                );
            }
        }
    }
}
