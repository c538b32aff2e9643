//! Detects regions that observe different values for the same target. A monitor's `agree` setting
//! lists the aspects that must match across regions.
//!
//! A new certificate or DNS answer reaches each region at a different time, so [`compare`] only
//! reports a difference if both values keep appearing.

mod answers;
mod reading;
mod split;
mod versions;

use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::monitor::{Aspect, MonitorSpec};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

pub use answers::sampling_step;
pub use reading::{Reading, extract_reading};
pub use split::{RegionValue, Split};

/// Number of recent checks to compare from each region.
pub const CHECKS_PER_REGION: usize = 20;
/// A region that returns to an earlier value this often is being served several values. A rollback
/// and a second deployment account for two returns.
const MIN_ALTERNATIONS: usize = 3;
/// Maximum number of values described for one region.
const MAX_DESCRIBED_VALUES: usize = 3;

/// The values that a region's successful checks observed for one aspect, oldest first.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RegionReadings {
    pub region: String,
    pub readings: Vec<Reading>,
}

/// A mismatch between the values that regions observe.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Difference {
    /// The first revision of the check that was last compared.
    pub revision: i64,
    pub aspect: Aspect,
    pub since: Timestamp,
    /// Describes the observed values, keyed by region name.
    #[serde(rename = "seen")]
    pub values_by_region: BTreeMap<String, String>,
    /// Whether the regions' latest checks agree. The difference ends if the next checks agree too.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_recovering: bool,
    /// Every region with recent data has been checked at or after this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub checked_at: Option<Timestamp>,
}

/// Compares the regions' recent readings of `aspect`, and returns the difference, if any.
///
/// `previous` is the result of the last comparison. It only ends on evidence, so a region without
/// recent readings keeps its previous value, for example while it is offline or just after an edit.
pub fn compare(
    spec: &MonitorSpec,
    revision: i64,
    aspect: Aspect,
    regions: &[RegionReadings],
    previous: Option<&Difference>,
    now: Timestamp,
) -> Option<Difference> {
    let previous = previous.filter(|difference| difference.aspect == aspect);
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

    let describe = |region: &RegionReadings| {
        let value = if is_fresh(&region) {
            region.describe_values_in_use()
        } else {
            previous?.values_by_region.get(&region.region)?.clone()
        };
        Some((region.region.clone(), value))
    };
    let values_by_region: BTreeMap<_, _> = regions.iter().filter_map(describe).collect();
    let has_unverified_value =
        values_by_region.len() > fresh_regions.len() && differ(values_by_region.values());
    let latest_readings = fresh_regions.iter().filter_map(|region| region.readings.last());
    let latest_differ = differ(latest_readings.clone().map(|reading| &reading.values));

    let detected_since = match aspect {
        Aspect::Answers => answers::mismatch_since(spec, &fresh_regions),
        _ => versions::mismatch_since(spec, &fresh_regions, previous.is_some()),
    };
    let continues = detected_since.is_some()
        || has_unverified_value
        || (latest_differ && fresh_regions.iter().any(|region| region.may_be_stable(aspect)));
    let since = previous.filter(|_| continues).map(|previous| previous.since).or(detected_since)?;
    Some(Difference {
        revision,
        aspect,
        since,
        values_by_region,
        is_recovering: !latest_differ && !has_unverified_value,
        checked_at: latest_readings.map(|reading| reading.at).min(),
    })
}

fn differ<T: PartialEq>(mut values: impl Iterator<Item = T>) -> bool {
    values.next().is_some_and(|first| values.any(|value| value != first))
}

impl RegionReadings {
    /// Returns `false` once the readings suffice to tell that a difference could be mere variation,
    /// such as a timestamp in the body or rotating DNS answers.
    fn may_be_stable(&self, aspect: Aspect) -> bool {
        match aspect {
            Aspect::Answers => self.readings.len() < CHECKS_PER_REGION - 1,
            _ => !differ(self.readings.iter().rev().take(2).map(|reading| &reading.values)),
        }
    }

    /// Describes the region's latest value, or its recent values if it alternates between them.
    fn describe_values_in_use(&self) -> String {
        let mut values: Vec<&str> =
            self.readings.iter().rev().map(|reading| reading.description.as_str()).collect();
        let run_count = values.chunk_by(|newer, older| newer == older).count();
        let alternations = run_count - values.iter().collect::<BTreeSet<_>>().len();
        let readings_in_use = match values[..] {
            _ if alternations >= MIN_ALTERNATIONS => CHECKS_PER_REGION / 2,
            [latest, _, earlier, ..] if latest == earlier => 2,
            _ => 1,
        };

        values.truncate(readings_in_use);
        values.sort_unstable();
        values.dedup();
        values.truncate(MAX_DESCRIBED_VALUES);
        values.join(" and ")
    }
}

/// One region's observation in a disagreement between regions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RegionMismatch {
    pub since: Timestamp,
    pub reason: String,
    pub message: String,
    /// See [`Difference::is_recovering`].
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_recovering: bool,
    /// See [`Difference::checked_at`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub checked_at: Option<Timestamp>,
}

impl Difference {
    /// Returns the observation from `region`, or `None` if `spec` no longer compares this aspect.
    pub fn for_region(&self, spec: &MonitorSpec, region: &str) -> Option<RegionMismatch> {
        let Self { aspect, since, is_recovering, checked_at, .. } = *self;
        let message = self.values_by_region.get(region)?.clone();
        let reason = reason_code(aspect).to_owned();
        let mismatch = RegionMismatch { since, reason, message, is_recovering, checked_at };
        spec.agree.contains(&aspect).then_some(mismatch)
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

/// Describes a mismatch reason code without saying where, as in `response body differs`.
pub fn describe_aspect(reason: &str) -> Option<&'static str> {
    describe_reason(reason)?.strip_suffix(" between regions")
}

#[cfg(test)]
mod tests;
