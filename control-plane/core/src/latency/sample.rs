//! The duration of a successful check.

use crate::results::NewResult;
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
            at: row.due_us.div_euclid(1_000),
            total: duration_us(row),
            phases: row.phases_us().map(Option::unwrap_or_default).to_vec(),
        })
    }
}

/// Whether a check with this address was a ping. No other kind lacks a port.
pub fn is_ping(address: Option<&str>) -> bool {
    address.is_some_and(|address| address.ends_with(":0"))
}

/// The duration of a check in charts and bands. Pings are sent with pauses, so their mean round
/// trip counts.
pub fn duration_us(row: &NewResult) -> i64 {
    let round_trip = row.processing_us.filter(|_| is_ping(row.address.as_deref()));
    round_trip.unwrap_or(row.ended_us - row.started_us)
}
