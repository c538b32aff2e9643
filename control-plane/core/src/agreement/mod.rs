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

pub use answers::step;
pub use reading::{Reading, reading};

/// Number of recent checks to compare from each region.
pub const CHECKS: usize = 20;

/// The values that a region's successful checks observed for one aspect, oldest first.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RegionReadings {
    pub region: String,
    pub readings: Vec<Reading>,
}

/// A mismatch between the values that regions observe.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Difference {
    /// The revision of the monitor.
    pub revision: i64,
    pub aspect: Aspect,
    pub since: Timestamp,
    /// Describes the observed values, keyed by region name.
    pub seen: BTreeMap<String, String>,
}

/// Compares the regions' recent readings of `aspect`, and returns the difference, if any.
///
/// `previous` is the result of the last comparison.
pub fn compare(
    spec: &MonitorSpec,
    revision: i64,
    aspect: Aspect,
    regions: &[RegionReadings],
    before: Option<&Difference>,
    now: Timestamp,
) -> Option<Difference> {
    let before = before.filter(|it| (it.revision, it.aspect) == (revision, aspect));
    let millis = |span: Span| TimeDelta::from_std(span.0);
    let cached_ms =
        regions.iter().flat_map(|region| &region.readings).map(|reading| reading.cached_ms);

    // When checks are sampled, the latest reading may be several intervals old.
    let apart = millis(spec.interval)
        .saturating_mul(step(spec, cached_ms.max().unwrap_or(TimeDelta::ZERO)));
    let fresh_for = millis(spec.stale_after()).saturating_add(apart);
    let is_fresh = |region: &&RegionReadings| {
        region.readings.last().is_some_and(|newest| (now - newest.at).abs() <= fresh_for)
    };
    let seeing: Vec<&RegionReadings> = regions.iter().filter(is_fresh).collect();

    let since = match aspect {
        Aspect::Answers => answers::differ(spec, &seeing),
        _ => versions::differ(spec, &seeing, before.is_some()),
    }?;
    let seen = seeing.iter().map(|region| (region.region.clone(), region.newest_shown()));
    let since = before.map_or(since, |before| before.since);
    Some(Difference { revision, aspect, since, seen: seen.collect() })
}

impl RegionReadings {
    /// Describes the most recent distinct values that the region observed.
    fn newest_shown(&self) -> String {
        const SHOWN: usize = 3;
        let mut shown: Vec<&str> = Vec::new();
        for reading in self.readings.iter().rev() {
            if shown.len() < SHOWN && !shown.contains(&reading.shown.as_str()) {
                shown.push(&reading.shown);
            }
        }
        shown.join(" and ")
    }
}

/// One region's observation in a disagreement between regions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Differing {
    pub since: Timestamp,
    pub reason: String,
    pub message: String,
}

impl Difference {
    /// Returns the observation from `region`, or `None` if this difference is for another revision.
    pub fn of(&self, revision: i64, region: &str) -> Option<Differing> {
        let seen = self.seen.get(region).filter(|_| self.revision == revision)?;
        let (reason, message) = (word(self.aspect).to_owned(), seen.clone());
        Some(Differing { since: self.since, reason, message })
    }
}

/// Returns the machine-readable reason for a mismatch in `aspect`.
pub fn word(aspect: Aspect) -> &'static str {
    match aspect {
        Aspect::Answers => "answers_differ",
        Aspect::Certificate => "certificate_differs",
        Aspect::Body => "body_differs",
        Aspect::HttpVersion => "http_version_differs",
    }
}

/// Describes a mismatch reason code as a clause that can follow "because".
pub fn meaning(reason: &str) -> Option<&'static str> {
    Some(match reason {
        "answers_differ" => "its DNS answers differ from region to region",
        "certificate_differs" => "its certificate differs from region to region",
        "body_differs" => "its answer differs from region to region",
        "http_version_differs" => "its HTTP version differs from region to region",
        _ => return None,
    })
}

#[cfg(test)]
mod tests;
