//! Reports current differences between regions: where they are, when they started and their cause.
//!
//! `finding.rs` compares the regions of one monitor, and [`differences`] groups the findings that
//! share a region and cause. [`incident`] opens incidents for slow regions if a notification route
//! subscribes to them. [`find_gaps`] explains the differences in response time over a time range.

mod breakdown;
mod finding;
mod gap;
pub mod incident;
mod mismatch;
mod outlier;

use crate::agreement::RegionMismatch;
use crate::correlation::{LatestOutcome, RegionState};
use crate::ids::{MonitorId, RegionId};
use crate::latency::{ObservedCertificate, Slowdown};
use crate::notification::Labels;
use crate::time::{TimeDelta, Timestamp};
use crate::time_text::format_utc;
use crate::words::string_enum;
use hyperverge_protocol::failure::FailureDetails;
use std::collections::BTreeMap;

pub use breakdown::{Breakdown, Excess, GapCause, attributable_requests};
pub use finding::{Finding, OtherRegionsStatus};
pub use gap::{Gap, RegionTimings, find_gaps};
pub use outlier::{BaselineDelay, CheckTimings, MIN_OUTLIER_DELAY};

/// A monitor and the current observations from each of its regions.
#[derive(Debug, Clone)]
pub struct ComparedMonitor {
    pub id: MonitorId,
    pub name: String,
    pub labels: Labels,
    pub interval: TimeDelta,
    pub regions: Vec<ComparedRegion>,
}

/// One region's current observations of a monitor.
#[derive(Debug, Clone)]
pub struct ComparedRegion {
    pub id: RegionId,
    pub name: String,
    /// The state of the region's own checks, which `mismatch` doesn't affect.
    pub state: RegionState,
    pub since: Timestamp,
    pub reason: Option<String>,
    pub message: Option<String>,
    /// The details behind `message`, if the agent sent any.
    pub failure: Option<Box<FailureDetails>>,
    /// Time of the latest check.
    pub checked_at: Timestamp,
    pub latest_outcome: Option<LatestOutcome>,
    pub address: Option<String>,
    pub slowdown: Option<Slowdown>,
    /// Whether the latest response time exceeded the baseline range, or `None` if there is no
    /// baseline.
    pub is_above_baseline: Option<bool>,
    pub certificate: Option<ObservedCertificate>,
    pub mismatch: Option<RegionMismatch>,
    pub baseline_delay: Option<BaselineDelay>,
    /// `None` if the latest check failed, or if its timings can't be attributed to causes.
    pub latest_timings: Option<CheckTimings>,
}

/// The way in which a region differs, ordered from most to least severe.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum DifferenceKind {
    Failing,
    Mismatch,
    Slow,
    Certificate,
    Outlier,
}
string_enum!(
    DifferenceKind,
    "difference type",
    Failing = "failing",
    Mismatch = "mismatch",
    Slow = "slow",
    Certificate = "certificate",
    Outlier = "outlier"
);

/// A group of findings that share a region and cause.
#[derive(Debug, Clone)]
pub struct Difference<'a> {
    /// The finding that represents the group, which is the one with the median magnitude. Its start
    /// time is replaced by the group's earliest, and its `other_regions` status by the group's
    /// worst.
    pub representative: Finding<'a>,
    /// All findings in the group, sorted by monitor name.
    pub findings: Vec<Finding<'a>>,
}

impl Difference<'_> {
    /// Returns a summary such as `ap-south: TLS takes 2.6 s instead of 80 ms since …, for 5
    /// monitors. Other regions are as usual.`
    pub fn summary(&self) -> String {
        let Finding { region, kind, description, since, other_regions, .. } = &self.representative;
        let location = match region {
            Some(region) => region.name.as_str(),
            None if *kind == DifferenceKind::Mismatch => "Mismatch",
            None => "All regions",
        };
        let monitors = match &self.findings[..] {
            [finding] => finding.monitor.name.clone(),
            findings => format!("{} monitors", findings.len()),
        };
        // An outlier may be older than its baseline.
        let qualifier = if *kind == DifferenceKind::Outlier { "at least " } else { "" };
        let since = format!("{qualifier}{}", format_utc(*since));
        let other_regions = other_regions.description();
        format!("{location}: {description} since {since}, affecting {monitors}. {other_regions}")
            .trim_end()
            .to_owned()
    }
}

/// Returns the regional differences across `monitors`, sorted by kind and then by descending number
/// of affected monitors.
pub fn differences<'a>(
    monitors: impl IntoIterator<Item = &'a ComparedMonitor>,
) -> Vec<Difference<'a>> {
    group_findings(monitors.into_iter().flat_map(finding::collect_findings))
}

fn group_findings<'a>(findings: impl IntoIterator<Item = Finding<'a>>) -> Vec<Difference<'a>> {
    let mut groups: BTreeMap<_, Vec<Finding<'a>>> = BTreeMap::new();
    for finding in findings {
        let key = (finding.kind, finding.region.map(|region| &region.name), finding.cause);
        groups.entry(key).or_default().push(finding);
    }

    let merge = |mut findings: Vec<Finding<'a>>| {
        findings.sort_by_key(|finding| finding.magnitude);
        let mut representative = findings[findings.len() / 2].clone();
        for finding in &findings {
            representative.since = representative.since.min(finding.since);
            representative.other_regions = representative.other_regions.max(finding.other_regions);
        }
        findings.sort_by_key(|finding| &finding.monitor.name);
        Difference { representative, findings }
    };

    let mut differences: Vec<Difference<'a>> = groups.into_values().map(merge).collect();
    differences.sort_by_key(|difference| {
        (difference.representative.kind, std::cmp::Reverse(difference.findings.len()))
    });
    differences
}
