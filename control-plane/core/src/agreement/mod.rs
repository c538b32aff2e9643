//! Finds regions that see something else than others. A monitor's `agree` names what they must see
//! alike.
//!
//! A new certificate or answer reaches the regions one after another. So [`compare`] reports a
//! difference only if both values continue to appear.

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

/// How many of the newest checks of each region are compared.
pub const CHECKS: usize = 20;

/// What one region's successful checks saw of one aspect, the oldest first.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RegionReadings {
    pub region: String,
    pub readings: Vec<Reading>,
}

/// A difference between regions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Difference {
    /// The revision of the monitor.
    pub revision: i64,
    pub aspect: Aspect,
    pub since: Timestamp,
    /// What each region sees, by its name.
    pub seen: BTreeMap<String, String>,
}

/// Compares what the regions recently saw of `aspect`. `before`: the difference that was known.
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
    // If not every check is compared, the newest of them may be some checks old.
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
    /// The newest different values that it saw.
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

/// What one region sees while others see something else.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Differing {
    pub since: Timestamp,
    pub reason: String,
    pub message: String,
}

impl Difference {
    /// What `region` sees, if the difference is about `revision`.
    pub fn of(&self, revision: i64, region: &str) -> Option<Differing> {
        let seen = self.seen.get(region).filter(|_| self.revision == revision)?;
        let (reason, message) = (word(self.aspect).to_owned(), seen.clone());
        Some(Differing { since: self.since, reason, message })
    }
}

/// The reason of a region that sees something else than others.
pub fn word(aspect: Aspect) -> &'static str {
    match aspect {
        Aspect::Answers => "answers_differ",
        Aspect::Certificate => "certificate_differs",
        Aspect::Body => "body_differs",
        Aspect::HttpVersion => "http_version_differs",
    }
}

/// The meaning of such a reason, as the end of "because …".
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
