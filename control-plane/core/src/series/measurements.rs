//! Averages a region's custom measurements over fixed time intervals.

use crate::results::NewResult;
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::outcome::Measurements;
use hyperverge_protocol::wire;
use prost::Message;
use std::collections::BTreeMap;

/// Maximum number of measurement names in a chart. A monitor has at most 8, but earlier revisions
/// may have used others.
const NAMES: usize = 64;

/// Accumulates the mean and sample count of each named measurement in each time interval.
#[derive(Debug)]
pub struct MeasurementChart {
    from_ms: Timestamp,
    step_ms: TimeDelta,
    points: usize,
    steps: BTreeMap<String, Vec<(f64, u32)>>,
}

impl MeasurementChart {
    pub fn new(from_ms: Timestamp, step_ms: TimeDelta, points: usize) -> Self {
        Self { from_ms, step_ms, points, steps: BTreeMap::new() }
    }

    /// Adds a check's measurements, if the check was due within the chart's time range.
    pub fn add(&mut self, check: &NewResult) {
        let place = (check.due_us.to_millis() - self.from_ms).div_euclid(self.step_ms);
        let place = usize::try_from(place).ok().filter(|place| *place < self.points);
        let details = check.details.as_deref().and_then(|bytes| wire::Details::decode(bytes).ok());
        let Some((place, details)) = place.zip(details) else { return };

        for (name, value) in Measurements::from_wire(&details.measurements).iter() {
            if !self.steps.contains_key(name) && self.steps.len() < NAMES {
                self.steps.insert(name.to_owned(), vec![(0.0, 0); self.points]);
            }
            if let Some((mean, count)) = self.steps.get_mut(name).map(|steps| &mut steps[place]) {
                // Update the mean incrementally, because a running sum could overflow.
                *count += 1;
                *mean += value / f64::from(*count) - *mean / f64::from(*count);
            }
        }
    }

    /// Returns each measurement's name and its mean for each interval.
    pub fn means(self) -> impl Iterator<Item = (String, Vec<Option<f64>>)> {
        let mean = |(mean, count): (f64, u32)| (count > 0).then_some(mean);
        self.steps
            .into_iter()
            .map(move |(name, steps)| (name, steps.into_iter().map(mean).collect()))
    }
}
