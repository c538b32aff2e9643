//! Response time samples taken from check results.

use crate::results::NewResult;
use crate::time::{Micros, Timestamp, TimestampMicros};
use crate::words::string_enum;
use hyperverge_protocol::wire::Outcome;
use prost::Message;

/// A phase of a check. The variants are in the same order as the fields of `Phases`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, strum::VariantArray)]
pub enum Phase {
    Resolve,
    Connect,
    Tls,
    Processing,
    Transfer,
}
string_enum!(
    Phase,
    "phase",
    Resolve = "resolve",
    Connect = "connect",
    Tls = "tls",
    Processing = "processing",
    Transfer = "transfer"
);

/// The response time of a successful check, in microseconds.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct Sample {
    /// When the check was due, in milliseconds since the Unix epoch.
    #[prost(int64, tag = "1")]
    pub at: i64,
    #[prost(int64, tag = "2")]
    pub total: i64,
    /// Durations indexed by [`Phase`], with 0 for phases that didn't occur.
    #[prost(int64, repeated, tag = "3")]
    pub phases: Vec<i64>,
}

impl Sample {
    /// Extracts a sample from a result. Returns `None` for failures and confirmation checks.
    pub fn from_result(row: &NewResult) -> Option<Self> {
        let is_success = [Outcome::Ok as i64, Outcome::Degraded as i64].contains(&row.outcome);
        (is_success && row.confirmation_index == 0).then(|| Self {
            at: row.due.floor_millis().as_millis(),
            total: duration(row).as_micros(),
            phases: row.phase_durations().map(|phase| phase.map_or(0, Micros::as_micros)).to_vec(),
        })
    }
}

/// The timing of a scheduled check that either passed or failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Timing {
    /// When the check was due.
    pub due_at: Timestamp,
    /// The response time, or `None` if the check failed.
    pub duration: Option<Micros>,
}

impl Timing {
    /// Creates a timing from the wire value of an `Outcome`. Returns `None` if the agent was unable
    /// or not permitted to run the check.
    pub fn new(due_at: TimestampMicros, outcome: i64, duration: Micros) -> Option<Self> {
        let response_time = match Outcome::try_from(i32::try_from(outcome).ok()?).ok()? {
            Outcome::Ok | Outcome::Degraded => Some(duration),
            Outcome::Fail => None,
            _ => return None,
        };
        Some(Self { due_at: due_at.floor_millis(), duration: response_time })
    }
}

/// Returns the response time used in charts and baselines.
///
/// This is the sum of the check's phases where available, which excludes delays on a busy agent and
/// the pauses between pings.
pub fn duration(row: &NewResult) -> Micros {
    let phases = row.phase_durations().into_iter().flatten().reduce(Micros::saturating_add);
    phases.unwrap_or(row.ended - row.started)
}
