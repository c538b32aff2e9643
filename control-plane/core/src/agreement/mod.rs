//! Detects regions that observe different values for the same target. A monitor's `agree` setting
//! lists the aspects that must match across regions.
//!
//! A new certificate or DNS answer reaches each region at a different time, so [`compare`] only
//! reports a difference if both values keep appearing.

mod answers;
mod reading;
mod versions;

use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::monitor::{Aspect, MonitorSpec};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

pub use answers::sampling_step;
pub use reading::{Reading, extract_reading};

/// Number of recent checks to compare from each region.
pub const CHECKS_PER_REGION: usize = 20;

/// The values that a region's successful checks observed for one aspect, oldest first.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RegionReadings {
    pub region: String,
    pub readings: Vec<Reading>,
}

/// A mismatch between the values that regions observe.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Difference {
    /// The first revision of the check that found the difference.
    pub revision: i64,
    pub aspect: Aspect,
    pub since: Timestamp,
    /// Describes the observed values, keyed by region name.
    #[serde(rename = "seen")]
    pub values_by_region: BTreeMap<String, String>,
}

/// Compares the regions' recent readings of `aspect`, and returns the difference, if any.
///
/// `previous` is the result of the last comparison.
pub fn compare(
    spec: &MonitorSpec,
    revision: i64,
    aspect: Aspect,
    regions: &[RegionReadings],
    previous: Option<&Difference>,
    now: Timestamp,
) -> Option<Difference> {
    let previous = previous
        .filter(|difference| (difference.revision, difference.aspect) == (revision, aspect));
    let to_time_delta = |span: Span| TimeDelta::from_std(span.0);
    let ttls = regions.iter().flat_map(|region| &region.readings).map(|reading| reading.ttl);

    // When checks are sampled, the latest reading may be several intervals old.
    let sample_interval = to_time_delta(spec.interval)
        .saturating_mul(sampling_step(spec, ttls.max().unwrap_or(TimeDelta::ZERO)));
    let max_age = to_time_delta(spec.stale_after()).saturating_add(sample_interval);
    let is_fresh = |region: &&RegionReadings| {
        region.readings.last().is_some_and(|latest| (now - latest.at).abs() <= max_age)
    };
    let fresh_regions: Vec<&RegionReadings> = regions.iter().filter(is_fresh).collect();

    let since = match aspect {
        Aspect::Answers => answers::mismatch_since(spec, &fresh_regions),
        _ => versions::mismatch_since(spec, &fresh_regions, previous.is_some()),
    }?;
    let values_by_region =
        fresh_regions.iter().map(|region| (region.region.clone(), region.describe_latest_values()));
    let since = previous.map_or(since, |previous| previous.since);
    Some(Difference { revision, aspect, since, values_by_region: values_by_region.collect() })
}

impl RegionReadings {
    /// Describes the most recent distinct values that the region observed.
    fn describe_latest_values(&self) -> String {
        const MAX_VALUES: usize = 3;
        let mut descriptions: Vec<&str> = Vec::new();
        for reading in self.readings.iter().rev() {
            if descriptions.len() < MAX_VALUES
                && !descriptions.contains(&reading.description.as_str())
            {
                descriptions.push(&reading.description);
            }
        }
        descriptions.join(" and ")
    }
}

/// One region's observation in a disagreement between regions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RegionMismatch {
    pub since: Timestamp,
    pub reason: String,
    pub message: String,
}

impl Difference {
    /// Returns the observation from `region`, or `None` if this difference is for another revision.
    pub fn for_region(&self, revision: i64, region: &str) -> Option<RegionMismatch> {
        let observed_values =
            self.values_by_region.get(region).filter(|_| self.revision == revision)?;
        let reason = reason_code(self.aspect).to_owned();
        let message = observed_values.clone();
        Some(RegionMismatch { since: self.since, reason, message })
    }
}

/// Returns the machine-readable reason for a mismatch in `aspect`.
pub fn reason_code(aspect: Aspect) -> &'static str {
    match aspect {
        Aspect::Answers => "answers_differ",
        Aspect::Certificate => "certificate_differs",
        Aspect::Body => "body_differs",
        Aspect::HttpVersion => "http_version_differs",
    }
}

/// Describes a mismatch reason code as a clause that can follow "because".
pub fn describe_reason(reason: &str) -> Option<&'static str> {
    Some(match reason {
        "answers_differ" => "DNS records differ between regions",
        "certificate_differs" => "TLS certificate differs between regions",
        "body_differs" => "response body differs between regions",
        "http_version_differs" => "HTTP version differs between regions",
        _ => return None,
    })
}

#[cfg(test)]
mod tests;
