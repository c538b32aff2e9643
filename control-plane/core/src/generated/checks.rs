//! Generates synthetic checks for one monitor in one region.

use super::{MonitorPlan, PhasesMs};
use crate::assignment::Slots;
use crate::history::Through;
use crate::ids::MonitorId;
use crate::results::NewResult;
use crate::series::StoredCheck;
use crate::time::{Micros, TimeDelta, Timestamp};
use hyperverge_protocol::wire::Outcome;
use rand::{Rng, RngExt};
use std::f64::consts::TAU;
use std::ops::Range;

const DAY_MS: TimeDelta = TimeDelta::from_days(1);
/// Amplitude of the daily cycle in response times, as a fraction of the baseline.
const DAILY_WAVE: f64 = 0.06;
/// Maximum random variation in a response time, as a fraction of the baseline.
const NOISE: f64 = 0.15;
/// Fraction of checks that are outliers, taking up to twice as long.
const OUTLIERS: f64 = 0.02;
/// Delay between a check finishing and its result being stored.
const DELIVERY_MS: TimeDelta = TimeDelta::from_millis(200);
const GOOD_BODY: &[u8] = b"ok\n";
const FAILED_BODY: &[u8] = b"This outage is generated. It did not happen.\n";

/// A period during which a region checked one revision of a monitor.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Period {
    pub revision: i64,
    pub slots: Slots,
    pub range: Range<Timestamp>,
}

impl Period {
    /// Returns the slots that are due within both this period and `range`.
    pub fn slots_within(&self, range: &Range<Timestamp>) -> Range<i64> {
        let first_from = |at: Timestamp| self.slots.first_after(at - TimeDelta::MILLISECOND);
        first_from(range.start.max(self.range.start))..first_from(range.end.min(self.range.end))
    }
}

/// Generates the checks for one monitor in one region.
#[derive(Debug, Clone)]
pub struct SeriesGenerator {
    pub monitor_id: MonitorId,
    pub region: String,
    pub agent_id: String,
    /// The address that the checks connect to.
    pub address: Option<String>,
    /// Contiguous periods in chronological order.
    pub periods: Vec<Period>,
    /// The end of the generated history.
    pub end: Timestamp,
}

impl SeriesGenerator {
    /// Generates the checks that are due within `range`, in chronological order.
    pub fn checks(
        &self,
        plan: &MonitorPlan,
        range: &Range<Timestamp>,
        rng: &mut impl Rng,
    ) -> Vec<StoredCheck> {
        let Some(usual) = plan.regions.get(&self.region) else { return Vec::new() };
        let outage = plan.outage.map(|outage| outage.range(self.end));
        let slowdown = plan.slowdown.as_ref().filter(|it| it.region == self.region);
        let slowdown = slowdown.map(|it| (it.time.range(self.end), &it.phases));

        let mut checks = Vec::new();
        for period in &self.periods {
            for slot in period.slots_within(range) {
                let due = period.slots.due(slot);
                let slow = slowdown.as_ref().filter(|(range, _)| range.contains(&due));
                let phases = slow.map_or(usual, |(_, phases)| *phases);
                let mut check = self.success(period, slot, phases, variation(due, rng));
                if outage.as_ref().is_some_and(|range| range.contains(&due)) {
                    check.row = failure(check.row);
                }
                checks.push(check);
            }
        }
        checks
    }

    fn success(&self, period: &Period, slot: i64, phases: &PhasesMs, factor: f64) -> StoredCheck {
        let phases = phases.map(|ms| ms.map(|ms| Micros::from_micros((ms * factor * 1e3) as i64)));
        let due_us = period.slots.due(slot).to_micros();
        let ended_us = due_us + phases.into_iter().flatten().sum::<Micros>();
        let [resolve_us, connect_us, tls_us, processing_us, transfer_us] = phases;

        let row = NewResult {
            monitor_id: self.monitor_id,
            revision: period.revision,
            slot,
            due_us,
            started_us: due_us,
            ended_us,
            outcome: Outcome::Ok as i64,
            resolve_us,
            connect_us,
            tls_us,
            processing_us,
            transfer_us,
            address: self.address.clone(),
            status: Some(200),
            body_bytes: GOOD_BODY.len() as i64,
            ..NewResult::default()
        };

        let received_at = ended_us.to_millis() + DELIVERY_MS;
        let through = Through::Said(ended_us.to_millis());
        StoredCheck { agent_id: self.agent_id.clone(), received_at, through, row }
    }
}

fn failure(row: NewResult) -> NewResult {
    NewResult {
        outcome: Outcome::Fail as i64,
        reason: Some("status".to_owned()),
        message: Some("answered 503, expected 2xx".to_owned()),
        status: Some(503),
        sample: Some(FAILED_BODY.to_vec()),
        body_bytes: FAILED_BODY.len() as i64,
        ..row
    }
}

/// Returns a random factor to apply to the baseline response time at time `at`. The demo target
/// uses this too, so that real checks blend in with the generated history.
pub fn variation(at: Timestamp, rng: &mut impl Rng) -> f64 {
    let wave = DAILY_WAVE
        * (TAU * at.rem_euclid(DAY_MS).as_millis() as f64 / DAY_MS.as_millis() as f64).sin();
    let (first, second): (f64, f64) = (rng.random(), rng.random());
    let outlier = if first < OUTLIERS { second } else { 0.0 };
    1.0 + wave + NOISE * (first + second - 1.0) + outlier
}
