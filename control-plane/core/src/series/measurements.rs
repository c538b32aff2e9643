//! The means of a region's measurements, in steps of time.

use crate::results::NewResult;
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::outcome::Measurements;
use hyperverge_protocol::wire;
use prost::Message;
use std::collections::BTreeMap;

/// Names in one chart. A monitor has 8, but earlier revisions had others.
const NAMES: usize = 64;

/// By name: the mean and the count of each step.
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

    /// Adds the numbers of a check, if it was due within the chart.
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
                // A sum could overflow.
                *count += 1;
                *mean += value / f64::from(*count) - *mean / f64::from(*count);
            }
        }
    }

    /// The values of each name.
    pub fn means(self) -> impl Iterator<Item = (String, Vec<Option<f64>>)> {
        let mean = |(mean, count): (f64, u32)| (count > 0).then_some(mean);
        self.steps
            .into_iter()
            .map(move |(name, steps)| (name, steps.into_iter().map(mean).collect()))
    }
}
