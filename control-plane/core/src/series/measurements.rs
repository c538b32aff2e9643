//! Averages a region's custom measurements over fixed time intervals.

use crate::results::NewResult;
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::outcome::Measurements;
use hyperverge_protocol::wire;
use prost::Message;
use std::collections::BTreeMap;

/// Maximum number of measurement names in a chart. A monitor has at most 8, but earlier revisions
/// may have used others.
const MAX_NAMES: usize = 64;

/// Accumulates the mean and sample count of each named measurement in each time interval.
#[derive(Debug)]
pub struct MeasurementChart {
    start: Timestamp,
    step: TimeDelta,
    point_count: usize,
    series: BTreeMap<String, Vec<(f64, u32)>>,
}

impl MeasurementChart {
    pub fn new(start: Timestamp, step: TimeDelta, point_count: usize) -> Self {
        Self { start, step, point_count, series: BTreeMap::new() }
    }

    /// Adds a check's measurements, if the check was due within the chart's time range.
    pub fn add(&mut self, check: &NewResult) {
        let index = (check.due.to_millis() - self.start).div_euclid(self.step);
        let index = usize::try_from(index).ok().filter(|index| *index < self.point_count);
        let details = check.details.as_deref().and_then(|bytes| wire::Details::decode(bytes).ok());
        let Some((index, details)) = index.zip(details) else { return };

        for (name, value) in Measurements::from_wire(&details.measurements).iter() {
            if !self.series.contains_key(name) && self.series.len() < MAX_NAMES {
                self.series.insert(name.to_owned(), vec![(0.0, 0); self.point_count]);
            }
            if let Some((mean, count)) = self.series.get_mut(name).map(|points| &mut points[index])
            {
                // Update the mean incrementally, because a running sum could overflow.
                *count += 1;
                *mean += value / f64::from(*count) - *mean / f64::from(*count);
            }
        }
    }

    /// Returns each measurement's name and its mean for each interval.
    pub fn into_means(self) -> impl Iterator<Item = (String, Vec<Option<f64>>)> {
        let mean = |(mean, count): (f64, u32)| (count > 0).then_some(mean);
        self.series
            .into_iter()
            .map(move |(name, points)| (name, points.into_iter().map(mean).collect()))
    }
}
