//! The range of normal response times for a series.

use super::{Rule, Sample};
use prost::Message;

/// The upper limit exceeds the median by at least this multiple of the gap between the median and
/// the 90th percentile.
const SPREAD: f64 = 1.5;

/// The normal response times of a series, in microseconds.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct Band {
    #[prost(int64, tag = "1")]
    pub median: i64,
    /// Checks that take longer than this are considered slow.
    #[prost(int64, tag = "2")]
    pub limit: i64,
    /// The median duration of each phase.
    #[prost(int64, repeated, tag = "3")]
    pub phases: Vec<i64>,
}

impl Band {
    pub(super) fn of(samples: &[Sample], rule: &Rule) -> Self {
        let quantile = |percent: usize, duration: &dyn Fn(&Sample) -> i64| {
            let mut all: Vec<i64> = samples.iter().map(duration).collect();
            let place = all.len().checked_sub(1).map(|last| (last * percent + 50) / 100);
            place.map_or(0, |place| *all.select_nth_unstable(place).1)
        };
        let (median, high) = (quantile(50, &|it| it.total), quantile(90, &|it| it.total));
        let distance = (((high - median) as f64 * SPREAD) as i64).max(rule.margin_us.as_micros());
        let phase = |place: usize| quantile(50, &|it| it.phases.get(place).copied().unwrap_or(0));
        Self {
            median,
            limit: (median + distance).max((median as f64 * rule.ratio) as i64),
            phases: (0..samples.first().map_or(0, |it| it.phases.len())).map(phase).collect(),
        }
    }
}
