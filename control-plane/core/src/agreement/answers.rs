//! Compares DNS answers across regions.
//!
//! With round-robin DNS, each response may contain only some of a name's addresses, but every
//! region eventually sees them all. Two regions therefore differ only if they have no answer in
//! common, or if each consistently gets a different set of answers. The difference must also
//! outlast DNS caching.

use super::{CHECKS, RegionReadings};
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::monitor::MonitorSpec;
use std::collections::BTreeSet;

/// Number of uncached answers required from each region.
///
/// If a server picks one of two answers at random, the chance that two regions consistently see
/// different answers is one in eight million. With only six answers it would be one in two
/// thousand, causing a false alarm every few days.
const ANSWERS: i64 = 12;
/// Maximum length to which a long TTL can extend the comparison window.
const LONGEST_MS: TimeDelta = TimeDelta::from_hours(1);

/// Returns the length of the comparison window for answers with the given TTL.
fn span_ms(spec: &MonitorSpec, cached_ms: TimeDelta) -> TimeDelta {
    let interval = TimeDelta::from_std(spec.interval.0);
    let checks = i64::from(spec.policy.fail_after).max(ANSWERS).min(CHECKS as i64 - 1);
    let cached = cached_ms.saturating_mul(ANSWERS).min(LONGEST_MS);
    interval.saturating_mul(checks).max(cached)
}

/// Returns `n` such that sampling every `n`th check covers the comparison window.
pub fn step(spec: &MonitorSpec, cached_ms: TimeDelta) -> i64 {
    let interval = TimeDelta::from_std(spec.interval.0).max(TimeDelta::MILLISECOND);
    let apart = interval.saturating_mul(CHECKS as i64 - 2);
    (span_ms(spec, cached_ms) - TimeDelta::MILLISECOND).div_euclid(apart) + 1
}

/// Returns the time since which two regions have received different answers, or `None` if all
/// regions agree.
pub(super) fn differ(spec: &MonitorSpec, regions: &[&RegionReadings]) -> Option<Timestamp> {
    let all = regions.iter().flat_map(|region| &region.readings);
    let span = span_ms(spec, all.map(|reading| reading.cached_ms).max()?);
    let seen: Vec<RegionAnswers<'_>> =
        regions.iter().filter_map(|region| RegionAnswers::over(span, region)).collect();

    let differs =
        |index: usize, one: &RegionAnswers<'_>| seen[..index].iter().any(|it| it.differs(one));
    let is_found = seen.iter().enumerate().any(|(index, one)| differs(index, one));
    if is_found { seen.iter().map(|region| region.since).min() } else { None }
}

/// The DNS answers that a region received during the comparison window.
struct RegionAnswers<'a> {
    since: Timestamp,
    answers: BTreeSet<&'a str>,
    /// Whether every check received the same answers.
    is_steady: bool,
}

impl<'a> RegionAnswers<'a> {
    /// Collects the answers from the most recent `window`. Returns `None` if the region's readings
    /// don't cover the whole window.
    fn over(span: TimeDelta, region: &'a RegionReadings) -> Option<Self> {
        let newest = region.readings.last()?;
        // Allow some slack, because a check may start slightly after it is due.
        let begin = newest.at.saturating_sub(span);
        let slack = span / 50;
        region.readings.first().filter(|oldest| oldest.at <= begin + slack)?;

        let mut within = region.readings.iter().filter(|reading| reading.at >= begin - slack);
        let all = within.clone().flat_map(|reading| reading.values.iter().map(String::as_str));
        Some(Self {
            since: within.clone().map(|reading| reading.at).min()?,
            answers: all.collect(),
            is_steady: within.all(|reading| reading.values == newest.values),
        })
    }

    fn differs(&self, other: &Self) -> bool {
        let are_steady = self.is_steady && other.is_steady;
        self.answers.is_disjoint(&other.answers) || (are_steady && self.answers != other.answers)
    }
}
