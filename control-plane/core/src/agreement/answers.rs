//! Compares the answers of name servers.
//!
//! A name with several addresses may answer with some of them in turn. Over time, every region sees
//! all of these. Two regions differ if they have no answer in common, or if each always sees the
//! same answer and the two are not equal. This must last longer than name servers cache an answer.

use super::{CHECKS, RegionReadings};
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::monitor::MonitorSpec;
use std::collections::BTreeSet;

/// How many new answers each region must have had. If a server gives one of two answers at random,
/// two regions see one each in one of eight million cases. With six answers that is one of two
/// thousand cases, and a false alarm every few days.
const ANSWERS: i64 = 12;
/// The longest time over which answers are compared, ms, even if they are cached for longer.
const LONGEST_MS: TimeDelta = TimeDelta::from_hours(1);

/// The time over which answers are compared, ms. Name servers cache them for `cached_ms`.
fn span_ms(spec: &MonitorSpec, cached_ms: TimeDelta) -> TimeDelta {
    let interval = TimeDelta::from_std(spec.interval.0);
    let checks = i64::from(spec.policy.fail_after).max(ANSWERS).min(CHECKS as i64 - 1);
    let cached = cached_ms.saturating_mul(ANSWERS).min(LONGEST_MS);
    interval.saturating_mul(checks).max(cached)
}

/// Comparing every n-th check is enough. Returns n.
pub fn step(spec: &MonitorSpec, cached_ms: TimeDelta) -> i64 {
    let interval = TimeDelta::from_std(spec.interval.0).max(TimeDelta::MILLISECOND);
    let apart = interval.saturating_mul(CHECKS as i64 - 2);
    (span_ms(spec, cached_ms) - TimeDelta::MILLISECOND).div_euclid(apart) + 1
}

/// Since when two regions see different answers.
pub(super) fn differ(spec: &MonitorSpec, regions: &[&RegionReadings]) -> Option<Timestamp> {
    let all = regions.iter().flat_map(|region| &region.readings);
    let span = span_ms(spec, all.map(|reading| reading.cached_ms).max()?);
    let seen: Vec<RegionAnswers<'_>> =
        regions.iter().filter_map(|region| RegionAnswers::over(span, region)).collect();
    let differs =
        |index: usize, one: &RegionAnswers<'_>| seen[..index].iter().any(|it| it.differs(one));
    let is_found = seen.iter().enumerate().any(|(index, one)| differs(index, one));
    seen.iter().map(|region| region.since).min().filter(|_| is_found)
}

/// What a region saw.
struct RegionAnswers<'a> {
    since: Timestamp,
    answers: BTreeSet<&'a str>,
    /// It was the same each time.
    is_steady: bool,
}

impl<'a> RegionAnswers<'a> {
    /// The answers within the last `span` ms. `None` if the region has checked for less than that.
    fn over(span: TimeDelta, region: &'a RegionReadings) -> Option<Self> {
        let newest = region.readings.last()?;
        // A check may start a little later than it was due.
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
