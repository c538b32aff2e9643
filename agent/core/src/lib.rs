//! The decisions of the agent. This crate has no I/O, no clock and no randomness.
//!
//! Its modules are event machines. They take times and inputs as parameters and return what to do.
//! The crate `agent/` does it. A check passes through them in this order:
//!
//! | step | module | decides |
//! |---|---|---|
//! | 2 assignment | [`clock`] | what control-plane time it is |
//! | 3 check | [`schedule`] | when each slot starts, and which slots are missed |
//! | 3 check | [`family`] | whether IPv6 or IPv4 is tried first |
//! | 3 check | [`judge`], [`secrets`] | whether an answer is a success, and what results may show |
//! | 3 check | [`trace`] | where a route ends, and which hops it may show |
//! | 4 result | [`batch`], [`missed`] | what goes into a batch, and when it is sealed |
//! | 4 result | [`spool`] | the number and lane of a batch, and what a full spool drops |
//! | 4 result | [`session`] | what is sent next, and what an answer means |
//!
//! Times are `i64` milliseconds. `control_ms` is control-plane time. `boot_ms` is the host's boot
//! clock, which also runs while the host sleeps, and is never set.

pub mod batch;
pub mod clock;
pub mod family;
pub mod judge;
pub mod limits;
pub mod missed;
pub mod rate;
pub mod reconnects;
pub mod routes;
pub mod schedule;
pub mod secrets;
pub mod session;
pub mod spool;
pub mod token;
pub mod trace;

use hyperverge_protocol::wire;

/// Batches reach the control plane in two lanes, each with its own numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Lane {
    /// New results. They decide about incidents.
    Live,
    /// Results that waited while there was no session. They only complete the history.
    Backlog,
}

impl Lane {
    /// Both lanes. The first one is sent first.
    pub const ALL: [Self; 2] = [Self::Live, Self::Backlog];

    /// The word in logs and metrics.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Live => "live",
            Self::Backlog => "backlog",
        }
    }

    /// The lane's number in messages and on disk.
    pub fn to_wire(self) -> wire::Lane {
        match self {
            Self::Live => wire::Lane::Live,
            Self::Backlog => wire::Lane::Backlog,
        }
    }

    /// Reads a lane's number. Returns `None` if there is no such lane.
    pub fn from_wire(lane: i32) -> Option<Self> {
        match wire::Lane::try_from(lane) {
            Ok(wire::Lane::Live) => Some(Self::Live),
            Ok(wire::Lane::Backlog) => Some(Self::Backlog),
            _ => None,
        }
    }
}
