//! The range of normal response times for a series.

use super::{DetectorConfig, Sample};
use crate::time::Micros;
use prost::Message;

/// The upper limit for normal response times is at least `median + SPREAD_FACTOR * (p90 - median)`,
/// where `p90` is the 90th percentile.
const SPREAD_FACTOR: f64 = 1.5;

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
    /// Returns the median of each phase that occurs, indexed by [`super::Phase`].
    pub fn phase_medians(&self) -> [Option<Micros>; 5] {
        std::array::from_fn(|index| {
            self.phases.get(index).copied().filter(|micros| *micros > 0).map(Micros::from_micros)
        })
    }

    pub(super) fn from_samples(samples: &[Sample], config: &DetectorConfig) -> Self {
        let quantile = |percent: usize, duration: &dyn Fn(&Sample) -> i64| {
            let mut values: Vec<i64> = samples.iter().map(duration).collect();
            let index = values.len().checked_sub(1).map(|last| (last * percent + 50) / 100);
            index.map_or(0, |index| *values.select_nth_unstable(index).1)
        };
        let median = quantile(50, &|sample| sample.total);
        let p90 = quantile(90, &|sample| sample.total);
        let distance =
            (((p90 - median) as f64 * SPREAD_FACTOR) as i64).max(config.margin.as_micros());
        let phase_median =
            |index: usize| quantile(50, &|sample| sample.phases.get(index).copied().unwrap_or(0));
        Self {
            median,
            limit: (median + distance).max((median as f64 * config.ratio) as i64),
            phases: (0..samples.first().map_or(0, |sample| sample.phases.len()))
                .map(phase_median)
                .collect(),
        }
    }
}
