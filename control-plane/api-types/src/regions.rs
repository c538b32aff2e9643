//! Region comparisons: per-region statistics for each monitor, and regional anomalies.

use crate::{OpenEnum, Phases, Timestamp};
use hyperverge_control_core::correlation::RegionState;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// A monitor's statistics in each of its regions.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct MonitorComparison {
    pub monitor_id: Uuid,
    /// The monitor's name.
    pub monitor: String,
    /// The regions that run the monitor or ran it during the time range, sorted by name.
    pub regions: Vec<RegionStats>,
}

/// A monitor's statistics in one region. Response times are in milliseconds and cover successful
/// checks only.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[cfg_attr(feature = "openapi", schema(as = RegionFigures))]
pub struct RegionStats {
    pub region: String,
    /// The current state, regardless of the time range. `unknown` if the region has no recent data.
    #[cfg_attr(feature = "openapi", schema(value_type = RegionState))]
    pub state: OpenEnum<RegionState>,
    /// True if the latest check failed, but the region is still `up` because the failure is not yet
    /// confirmed. Omitted if false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub failing_unconfirmed: bool,
    /// The number of checks in the range.
    pub checks: u64,
    /// The number of failed checks.
    pub failed: u64,
    /// The fraction of checks that did not fail, from 0 to 1. Null if there were no checks.
    pub availability: Option<f64>,
    pub p50: Option<f64>,
    pub p95: Option<f64>,
    pub p99: Option<f64>,
    /// The median duration of each request phase, such as the DNS lookup or TLS handshake.
    pub phases: Phases,
    /// The baseline response time. Null until the region has 20 successful checks.
    pub band: Option<LatencyBand>,
    /// The ratio of response time to the baseline, where 1 is normal. Based on the worst of
    /// `slowdowns`, or on `p50` if there are none.
    pub change: Option<f64>,
    /// Up to 20 slowdowns that overlap the time range, most recent first.
    pub slowdowns: Vec<Slowdown>,
    /// When the latest check started, regardless of the time range.
    pub checked_at: Option<Timestamp>,
    /// The address used by the latest check.
    pub address: Option<String>,
    /// The certificate seen by the latest check.
    pub certificate: Option<SeenCertificate>,
    /// Why this region is slower than the fastest region. Omitted unless both regions have five
    /// successful checks in the range, and this region takes 100 ms longer and 1.5 times as long.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub gap: Option<RegionGap>,
    /// The response to the latest check. Omitted if that check got no HTTP or TLS response.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub latest: Option<LatestResponse>,
}

/// The extra time that a region takes, compared with the monitor's fastest region.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct RegionGap {
    /// The name of the fastest region.
    pub compared_with: String,
    /// The difference between the median response times, in milliseconds.
    pub extra: f64,
    /// A few words for a table cell, such as `+480 ms waiting`.
    pub label: String,
    /// A human-readable explanation.
    pub summary: String,
    /// The causes that account for at least a quarter of the gap, largest first. Empty for monitors
    /// whose timings can't be attributed: other kinds than `http`, HTTP/3, proxies and uploads.
    pub causes: Vec<GapCause>,
}

/// The part of a gap that has one cause.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct GapCause {
    /// `network`, `dns`, `tls`, `redirects`, `wait` or `transfer`. More may be added in future.
    pub cause: String,
    /// The extra time, in milliseconds.
    pub extra: f64,
}

/// The properties of a response that often differ between regions.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct LatestResponse {
    /// The HTTP status code.
    pub status: Option<u16>,
    /// The number of redirects that the check followed.
    pub redirects: Option<u32>,
    /// The HTTP version, such as `1.1` or `2`.
    pub http_version: Option<String>,
    /// The TLS version, such as `1.3`.
    pub tls_version: Option<String>,
}

/// A monitor's baseline response times in one region, in milliseconds.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct LatencyBand {
    /// The median response time.
    pub usual: f64,
    /// The response time threshold. A slowdown is detected when several consecutive checks exceed
    /// it.
    pub limit: f64,
    /// The median duration of each request phase, such as the DNS lookup or TLS handshake.
    pub phases: Phases,
}

/// A period during which a monitor's response time in one region was above its baseline.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Slowdown {
    /// The scheduled time of the first slow check.
    pub started_at: Timestamp,
    /// The scheduled time of the first check that was back to normal. Null while the slowdown is
    /// ongoing.
    pub ended_at: Option<Timestamp>,
    /// How the slowdown ended: `recovered`, `replaced` (by a slowdown in another phase), `adopted`
    /// (it lasted long enough to become the baseline), or `interrupted` (checks stopped succeeding,
    /// or the monitor was changed).
    pub ending: Option<String>,
    /// The request phase that slowed down the most: `resolve`, `connect`, `tls`, `processing` or
    /// `transfer`. Null if no single phase is responsible.
    pub phase: Option<String>,
    /// The baseline duration of `phase`, or of the whole check if `phase` is null, in milliseconds.
    pub usual: f64,
    /// The response time measured during the slowdown, in milliseconds, for `phase` if it is set.
    /// This is the current value, or the peak once the slowdown has ended.
    pub observed: f64,
    /// A human-readable summary, such as `TLS handshake time is 2.6 s (normally 80 ms)`.
    pub summary: String,
}

/// A certificate that a server presented.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct SeenCertificate {
    pub subject: Option<String>,
    pub issuer: Option<String>,
    /// The certificate's SHA-256 fingerprint.
    pub fingerprint: Option<String>,
    pub expires_at: Timestamp,
}

/// An ongoing problem in one region, or a slowdown in all regions, that affects one or more
/// monitors.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct RegionDifference {
    /// The affected region. Null if the monitors are slow in all of their regions, or if regions
    /// disagree without a majority.
    pub region: Option<String>,
    /// The type of problem: `failing`, `mismatch`, `slow`, `certificate` or `outlier`. More types
    /// may be added in future.
    pub kind: String,
    /// The reason for a failure or mismatch, the request phase of a slowdown, or the main cause of
    /// an outlier's gap.
    pub cause: Option<String>,
    pub since: Timestamp,
    /// A short description of the problem, without the region or time, such as
    /// `TLS handshake time is 2.6 s (normally 80 ms)`.
    pub what: String,
    /// A description of the other regions, such as `Other regions are normal.` Empty if there are
    /// no other regions.
    pub elsewhere: String,
    /// A full description of the problem, with times in UTC.
    pub summary: String,
    pub monitor_count: u64,
    /// The first 50 affected monitors, sorted by name.
    pub monitors: Vec<DifferingMonitor>,
}

/// A monitor affected by a regional problem, such as a failure or slowdown.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct DifferingMonitor {
    pub id: Uuid,
    pub name: String,
    pub since: Timestamp,
    /// How this monitor is affected, including the IP address or certificate if it differs from
    /// other regions.
    pub what: String,
}
