//! Finds regions that are always much slower than another, for a reason other than distance.
//!
//! Slowdown detection can't see such a region, because its baseline is slow too.

use super::breakdown::{Breakdown, MAX_ORIGIN_ROUND_TRIP};
use super::{ComparedMonitor, ComparedRegion, DifferenceKind, Finding, OtherRegionsStatus};
use crate::latency::Detector;
use crate::time::{Micros, Timestamp};
use crate::time_text::format_latency;

/// The extra delay per request that makes a region an outlier. A healthy CDN may need four round
/// trips to its origin: one for TCP, two for TLS and one for the request.
pub const MIN_OUTLIER_DELAY: Micros = MAX_ORIGIN_ROUND_TRIP.saturating_mul(4);

/// The part of a region's baseline response time that distance doesn't explain.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BaselineDelay {
    pub delay: Micros,
    /// When the baseline's oldest sample was due.
    pub since: Timestamp,
}

impl BaselineDelay {
    /// Returns `None` until the detector has learned a baseline.
    pub fn from_detector(detector: &Detector) -> Option<Self> {
        let delay = Breakdown::from_phases(detector.band()?.phase_medians()).delay();
        Some(Self { delay, since: detector.oldest_sample_at()? })
    }
}

/// The timings of a successful HTTP check.
#[derive(Debug, Clone, Copy)]
pub struct CheckTimings {
    pub breakdown: Breakdown,
    /// The number of requests, including redirects.
    pub requests: i64,
}

/// A responding region that has a baseline, and no slowdown.
#[derive(Clone, Copy)]
struct SteadyRegion<'a> {
    region: &'a ComparedRegion,
    baseline: BaselineDelay,
    latest: CheckTimings,
}

impl<'a> SteadyRegion<'a> {
    fn new(region: &'a ComparedRegion) -> Option<Self> {
        let baseline = region.baseline_delay?;
        let latest = region.latest_timings?;
        let is_steady = region.is_responding() && region.slowdown.is_none();
        is_steady.then_some(Self { region, baseline, latest })
    }

    fn is_outlier(&self, lowest_delay: Micros) -> bool {
        // A baseline takes hours to reflect a repair, so the latest check must be slow too.
        let delay = self.baseline.delay.min(self.latest.breakdown.delay());
        delay - lowest_delay >= lowest_delay.max(self.latest.requests * MIN_OUTLIER_DELAY)
    }
}

pub(super) fn find_outliers(monitor: &ComparedMonitor) -> Vec<Finding<'_>> {
    let regions = monitor.regions.iter().filter_map(SteadyRegion::new);
    let Some(lowest) = regions.clone().min_by_key(|region| region.baseline.delay) else {
        return Vec::new();
    };
    let outliers = regions.filter(|region| region.is_outlier(lowest.baseline.delay));
    let has_several = outliers.clone().count() > 1;

    let findings = outliers.filter_map(|SteadyRegion { region, baseline, latest }| {
        let parts = latest.breakdown.excess_over(lowest.latest.breakdown);
        let main = parts.into_iter().max_by_key(|part| part.extra)?;
        let description = format!(
            "{} takes {} longer than in {}",
            main.cause.description().trim_start_matches("the "),
            format_latency(main.extra),
            lowest.region.name
        );
        let mut finding = monitor.new_finding(region, DifferenceKind::Outlier, description);
        finding.cause = Some(main.cause.as_str());
        finding.since = baseline.since;
        finding.magnitude = main.extra;
        if has_several {
            finding.other_regions = OtherRegionsStatus::Affected;
        }
        Some(finding)
    });
    findings.collect()
}
