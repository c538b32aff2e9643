//! Comparisons of regions: figures for each monitor and region, and what differs in a region.

use crate::{Phases, Timestamp, Word};
use hyperverge_control_core::correlation::RegionState;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// The figures of one monitor in each of its regions.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct MonitorComparison {
    pub monitor_id: Uuid,
    /// The monitor's name.
    pub monitor: String,
    /// The regions that check it, or did in the range. Sorted by name.
    pub regions: Vec<RegionFigures>,
}

/// What one region saw of one monitor. Durations are those of successful checks, in milliseconds.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct RegionFigures {
    pub region: String,
    /// The state now, whatever the range. `unknown` if the region has no recent data.
    #[cfg_attr(feature = "openapi", schema(value_type = RegionState))]
    pub state: Word<RegionState>,
    /// The number of checks in the range.
    pub checks: u64,
    /// The number of failed checks.
    pub failed: u64,
    /// The share of checks that did not fail, from 0 to 1. Null without checks.
    pub availability: Option<f64>,
    pub p50: Option<f64>,
    pub p95: Option<f64>,
    pub p99: Option<f64>,
    /// The median of each phase.
    pub phases: Phases,
    /// The usual duration. Null until the region has 20 successful checks.
    pub band: Option<LatencyBand>,
    /// The duration divided by the usual one: 1 is as usual. It uses the slowest of `slowdowns`,
    /// or `p50` if there is none.
    pub change: Option<f64>,
    /// The times of unusual latency that overlap the range, the newest first. At most 20.
    pub slowdowns: Vec<Slowdown>,
    /// When the newest check started, whatever the range.
    pub checked_at: Option<Timestamp>,
    /// The address of the newest check.
    pub address: Option<String>,
    /// The certificate of the newest check.
    pub certificate: Option<SeenCertificate>,
}

/// The durations that are usual for a monitor in a region, in milliseconds.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct LatencyBand {
    /// The median.
    pub usual: f64,
    /// Several checks in a row above this begin a slowdown.
    pub limit: f64,
    /// The median of each phase.
    pub phases: Phases,
}

/// A time in which a monitor's checks in a region took longer than usual.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Slowdown {
    /// When the first slow check was due.
    pub started_at: Timestamp,
    /// When the first check that was as usual again was due. Null while it lasts.
    pub ended_at: Option<Timestamp>,
    /// Why it ended: `recovered`, `replaced` (by another phase), `adopted` (it lasted so long that it is the usual duration), or
    /// `interrupted` (no check succeeded any more, or the monitor was changed).
    pub ending: Option<String>,
    /// The phase that grew most: `resolve`, `connect`, `tls`, `processing` or `transfer`. Null if
    /// no phase explains it.
    pub phase: Option<String>,
    /// The usual duration of that phase, or of the check if there is none, in milliseconds.
    pub usual: f64,
    /// Its duration now, or at its worst if the slowdown is over, in milliseconds.
    pub observed: f64,
    /// The same in words, such as `TLS takes 2.6 s instead of 80 ms`.
    pub summary: String,
}

/// A certificate that a server presented.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct SeenCertificate {
    pub subject: Option<String>,
    pub issuer: Option<String>,
    /// Its SHA-256.
    pub fingerprint: Option<String>,
    pub expires_at: Timestamp,
}

/// Something that is wrong now in one region, or slow in all, for one or more monitors.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct RegionDifference {
    /// Null if the monitors are slow in all their regions.
    pub region: Option<String>,
    /// `failing`, `slow` or `certificate`. Later versions may add kinds.
    pub kind: String,
    /// The phase that is slow, or the reason of the failure.
    pub cause: Option<String>,
    pub since: Timestamp,
    /// What differs, without region and time: `TLS takes 2.6 s instead of 80 ms`.
    pub what: String,
    /// How the other regions are: `Other regions are as usual.` Empty if there are none.
    pub elsewhere: String,
    /// All of it in words, with the time in UTC.
    pub summary: String,
    pub monitor_count: u64,
    /// The first 50 of these monitors, by name.
    pub monitors: Vec<DifferingMonitor>,
}

/// A monitor that a difference concerns.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct DifferingMonitor {
    pub id: Uuid,
    pub name: String,
    pub since: Timestamp,
    /// What differs for this monitor, with the address or certificate if other regions see another.
    pub what: String,
}
