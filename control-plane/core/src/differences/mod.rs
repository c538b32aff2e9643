//! Reports current differences between regions: where they are, when they started and their cause.
//!
//! `finding.rs` compares the regions of one monitor, and [`differences`] groups the findings that
//! share a region and cause. [`incident`] opens incidents for slow regions if a notification route
//! subscribes to them.

mod finding;
pub mod incident;

use crate::correlation::RegionState;
use crate::ids::{MonitorId, RegionId};
use crate::latency::{SeenCertificate, Slowdown};
use crate::notification::Labels;
use crate::time::{TimeDelta, Timestamp};
use crate::time_text::utc;
use crate::words::words;
use hyperverge_protocol::failure::FailureDetails;
use std::collections::BTreeMap;

pub use finding::{Elsewhere, Finding};

/// A monitor and the current observations from each of its regions.
#[derive(Debug, Clone)]
pub struct ComparedMonitor {
    pub id: MonitorId,
    pub name: String,
    pub labels: Labels,
    pub interval_ms: TimeDelta,
    pub regions: Vec<ComparedRegion>,
}

/// One region's current observations of a monitor.
#[derive(Debug, Clone)]
pub struct ComparedRegion {
    pub id: RegionId,
    pub name: String,
    pub state: RegionState,
    pub since: Timestamp,
    pub reason: Option<String>,
    pub message: Option<String>,
    /// The details behind `message`, if the agent sent any.
    pub failure: Option<Box<FailureDetails>>,
    /// Time of the latest check.
    pub checked_at: Timestamp,
    pub address: Option<String>,
    pub slowdown: Option<Slowdown>,
    /// Whether the latest response time exceeded the baseline range, or `None` if there is no
    /// baseline.
    pub is_above_band: Option<bool>,
    pub certificate: Option<SeenCertificate>,
}

/// The way in which a region differs, ordered from most to least severe.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum DifferenceKind {
    Failing,
    Slow,
    Certificate,
}
words!(
    DifferenceKind,
    "kind of difference",
    Failing = "failing",
    Slow = "slow",
    Certificate = "certificate"
);

/// A group of findings that share a region and cause.
#[derive(Debug, Clone)]
pub struct Difference<'a> {
    /// The finding with the median magnitude, adjusted to have the group's earliest start time and
    /// worst `other_regions` status.
    pub typical: Finding<'a>,
    /// All findings in the group, sorted by monitor name.
    pub findings: Vec<Finding<'a>>,
}

impl Difference<'_> {
    /// Returns a summary such as `ap-south: TLS takes 2.6 s instead of 80 ms since …, for 5
    /// monitors. Other regions are as usual.`
    pub fn summary(&self) -> String {
        let Finding { region, what, since, elsewhere, .. } = &self.typical;
        let place = region.map_or("All regions", |region| &region.name);
        let monitors = match &self.findings[..] {
            [only] => only.monitor.name.clone(),
            all => format!("{} monitors", all.len()),
        };
        let (since, elsewhere) = (utc(*since), elsewhere.sentence());
        format!("{place}: {what} since {since}, for {monitors}. {elsewhere}").trim_end().to_owned()
    }
}

/// Returns the regional differences across `monitors`, sorted by kind and then by descending number
/// of affected monitors.
pub fn differences<'a>(
    monitors: impl IntoIterator<Item = &'a ComparedMonitor>,
) -> Vec<Difference<'a>> {
    group(monitors.into_iter().flat_map(finding::findings))
}

fn group<'a>(findings: impl IntoIterator<Item = Finding<'a>>) -> Vec<Difference<'a>> {
    let mut groups: BTreeMap<_, Vec<Finding<'a>>> = BTreeMap::new();
    for finding in findings {
        let key = (finding.kind, finding.region.map(|region| &region.name), finding.cause);
        groups.entry(key).or_default().push(finding);
    }

    let join = |mut findings: Vec<Finding<'a>>| {
        findings.sort_by_key(|finding| finding.size);
        let mut typical = findings[findings.len() / 2].clone();
        for finding in &findings {
            typical.since = typical.since.min(finding.since);
            typical.elsewhere = typical.elsewhere.max(finding.elsewhere);
        }
        findings.sort_by_key(|finding| &finding.monitor.name);
        Difference { typical, findings }
    };

    let mut all: Vec<Difference<'a>> = groups.into_values().map(join).collect();
    all.sort_by_key(|one| (one.typical.kind, std::cmp::Reverse(one.findings.len())));
    all
}
