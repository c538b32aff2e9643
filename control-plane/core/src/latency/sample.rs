//! The duration of a successful check.

use crate::results::NewResult;
use crate::time::{Micros, Timestamp, TimestampMicros};
use crate::words::words;
use hyperverge_protocol::wire::Outcome;
use prost::Message;

/// A part of a check, in the order of `Phases`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, strum::VariantArray)]
pub enum Phase {
    Resolve,
    Connect,
    Tls,
    Processing,
    Transfer,
}
words!(
    Phase,
    "phase",
    Resolve = "resolve",
    Connect = "connect",
    Tls = "tls",
    Processing = "processing",
    Transfer = "transfer"
);

/// A successful check. Durations are µs.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct Sample {
    /// When it was due, ms.
    #[prost(int64, tag = "1")]
    pub at: i64,
    #[prost(int64, tag = "2")]
    pub total: i64,
    /// By [`Phase`]. 0 for a phase that did not happen.
    #[prost(int64, repeated, tag = "3")]
    pub phases: Vec<i64>,
}

impl Sample {
    /// `None` for a failure, and for a confirmation check.
    pub fn of(row: &NewResult) -> Option<Self> {
        let is_success = [Outcome::Ok as i64, Outcome::Degraded as i64].contains(&row.outcome);
        (is_success && row.burst_index == 0).then(|| Self {
            at: row.due_us.floor_millis().as_millis(),
            total: duration_us(row).as_micros(),
            phases: row.phases_us().map(|phase| phase.map_or(0, Micros::as_micros)).to_vec(),
        })
    }
}

/// A scheduled check that says something about the target.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Timing {
    /// ms.
    pub due_at: Timestamp,
    /// `None` if it failed.
    pub duration_us: Option<Micros>,
}

impl Timing {
    /// `outcome` is a wire `Outcome`. Returns `None` for what the agent could not or may not do.
    pub fn new(due_us: TimestampMicros, outcome: i64, duration_us: Micros) -> Option<Self> {
        let duration_us = match Outcome::try_from(i32::try_from(outcome).ok()?).ok()? {
            Outcome::Ok | Outcome::Degraded => Some(duration_us),
            Outcome::Fail => None,
            _ => return None,
        };
        Some(Self { due_at: due_us.floor_millis(), duration_us })
    }
}

/// The duration of a check in charts and bands: the sum of its phases, if it has any. That leaves out
/// the time of a busy agent, and the pauses between pings.
pub fn duration_us(row: &NewResult) -> Micros {
    let phases = row.phases_us().into_iter().flatten().reduce(Micros::saturating_add);
    phases.unwrap_or(row.ended_us - row.started_us)
}
