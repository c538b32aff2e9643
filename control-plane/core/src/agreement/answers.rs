//! Compares DNS answers across regions.
//!
//! With round-robin DNS, each response may contain only some of a name's addresses, but every
//! region eventually sees them all. Two regions therefore differ only if they have no answer in
//! common, or if each consistently gets a different set of answers. The difference must also
//! outlast DNS caching.

use super::{CHECKS_PER_REGION, RegionReadings};
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::monitor::MonitorSpec;
use std::collections::BTreeSet;

/// Number of uncached answers required from each region.
///
/// If a server picks one of two answers at random, the chance that two regions consistently see
/// different answers is one in eight million. With only six answers it would be one in two
/// thousand, causing a false alarm every few days.
const MIN_ANSWERS: i64 = 12;
/// Upper limit on the period over which DNS answers are compared, however long their TTL is.
const MAX_TTL_WINDOW: TimeDelta = TimeDelta::from_hours(1);

/// Returns the length of the comparison window for answers with the given TTL.
fn comparison_window(spec: &MonitorSpec, ttl: TimeDelta) -> TimeDelta {
    let interval = TimeDelta::from_std(spec.interval.0);
    let check_count =
        i64::from(spec.policy.fail_after).max(MIN_ANSWERS).min(CHECKS_PER_REGION as i64 - 1);
    let ttl_window = ttl.saturating_mul(MIN_ANSWERS).min(MAX_TTL_WINDOW);
    interval.saturating_mul(check_count).max(ttl_window)
}

/// Returns `n` such that sampling every `n`th check covers the comparison window.
pub fn sampling_step(spec: &MonitorSpec, ttl: TimeDelta) -> i64 {
    let interval = TimeDelta::from_std(spec.interval.0).max(TimeDelta::MILLISECOND);
    let unsampled_window = interval.saturating_mul(CHECKS_PER_REGION as i64 - 2);
    (comparison_window(spec, ttl) - TimeDelta::MILLISECOND).div_euclid(unsampled_window) + 1
}

/// Returns the time since which two regions have received different answers, or `None` if all
/// regions agree.
pub(super) fn mismatch_since(spec: &MonitorSpec, regions: &[&RegionReadings]) -> Option<Timestamp> {
    let readings = regions.iter().flat_map(|region| &region.readings);
    let window = comparison_window(spec, readings.map(|reading| reading.ttl).max()?);
    let region_answers: Vec<RegionAnswers<'_>> =
        regions.iter().filter_map(|region| RegionAnswers::from_window(window, region)).collect();

    let differs_from_earlier = |index: usize, answers: &RegionAnswers<'_>| {
        region_answers[..index].iter().any(|other| other.differs_from(answers))
    };
    let has_mismatch = region_answers
        .iter()
        .enumerate()
        .any(|(index, answers)| differs_from_earlier(index, answers));
    if has_mismatch { region_answers.iter().map(|region| region.since).min() } else { None }
}

/// The DNS answers that a region received during the comparison window.
struct RegionAnswers<'a> {
    since: Timestamp,
    answers: BTreeSet<&'a str>,
    /// Whether every check received the same answers.
    is_stable: bool,
}

impl<'a> RegionAnswers<'a> {
    /// Collects the answers from the most recent `window`. Returns `None` if the region's readings
    /// don't cover the whole window.
    fn from_window(window: TimeDelta, region: &'a RegionReadings) -> Option<Self> {
        let latest = region.readings.last()?;
        // Allow some slack, because a check may start slightly after it is due.
        let start = latest.at.saturating_sub(window);
        let slack = window / 50;
        region.readings.first().filter(|oldest| oldest.at <= start + slack)?;

        let mut recent_readings =
            region.readings.iter().filter(|reading| reading.at >= start - slack);
        let values =
            recent_readings.clone().flat_map(|reading| reading.values.iter().map(String::as_str));
        Some(Self {
            since: recent_readings.clone().map(|reading| reading.at).min()?,
            answers: values.collect(),
            is_stable: recent_readings.all(|reading| reading.values == latest.values),
        })
    }

    fn differs_from(&self, other: &Self) -> bool {
        let both_stable = self.is_stable && other.is_stable;
        self.answers.is_disjoint(&other.answers) || (both_stable && self.answers != other.answers)
    }
}
