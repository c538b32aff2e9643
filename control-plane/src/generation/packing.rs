//! Generates a monitor's checks and packs them into daily segments.

use super::subject::Subject;
use hyperverge_control_core::latency::{Baseline, DetectorConfig, Slowdown};
use hyperverge_control_core::results::NewResult;
use hyperverge_control_core::series::{DAY_US, DaySegment, StoredCheck, epoch_day};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_store::segments::PackedDay;
use hyperverge_protocol::monitor::Kind;
use rand::SeedableRng;
use rand::rngs::SmallRng;
use std::fmt::Write;

const DAY_MS: TimeDelta = DAY_US.to_millis();
/// Interval between baseline updates. Generated response times don't drift, so infrequent updates
/// are enough and let the demo start sooner.
const LEARNING_SPACING_MS: TimeDelta = TimeDelta::from_hours(6);

/// A monitor's generated checks, ready to be stored.
#[derive(Debug)]
pub(super) struct PackedMonitor {
    pub(super) subject: Subject,
    /// One entry per region, in the same order as `monitor.series`.
    pub(super) series: Vec<PackedSeries>,
    pub(super) checks: usize,
    /// One CSV line per check: monitor, region, timestamp in milliseconds, HTTP status and response
    /// time in microseconds.
    pub(super) log: String,
}

/// The generated checks for one region.
#[derive(Debug)]
pub(super) struct PackedSeries {
    pub(super) days: Vec<PackedDay>,
    pub(super) rows: Vec<NewResult>,
    pub(super) baseline: Baseline,
    pub(super) slowdowns: Vec<Slowdown>,
}

pub(super) fn pack(subject: Subject, is_logged: bool) -> PackedMonitor {
    let Subject { plan, range, recent_start, .. } = &subject;
    let mut rng = SmallRng::seed_from_u64(subject.monitor_id.as_uuid().as_u64_pair().1);
    let (mut series, mut count, mut log) = (Vec::new(), 0, String::new());
    for (_, generator) in &subject.series {
        let interval_ms =
            generator.periods.last().map_or(TimeDelta::ZERO, |period| period.slots.interval_ms);
        let rule = DetectorConfig { sample_spacing: LEARNING_SPACING_MS, ..DetectorConfig::new(Kind::Http, interval_ms) };
        let (mut baseline, mut slowdowns) = (Baseline::default(), Vec::new());
        let mut generate = |from: Timestamp, until: Timestamp| {
            let checks = generator.generate_checks(plan, &(from..until), &mut rng);
            count += checks.len();
            slowdowns.extend(checks.iter().filter_map(|it| baseline.observe(&it.row, Some(&rule))));
            for StoredCheck { row, .. } in checks.iter().filter(|_| is_logged) {
                let (name, region, at) = (&plan.name, &generator.region, row.due.to_millis());
                let (status, took) = (row.status.unwrap_or(0), row.ended - row.started);
                writeln!(log, "{name},{region},{at},{status},{took}").ok();
            }
            checks
        };

        let mut days = Vec::new();
        for number in epoch_day(range.start.to_micros())..=epoch_day(recent_start.to_micros()) {
            let mut day = DaySegment::default();
            let start = Timestamp::UNIX_EPOCH + number * DAY_MS;
            day.add(generate(start, (start + DAY_MS).min(*recent_start)));
            if !day.checks().is_empty() {
                days.push(PackedDay::new(number, &day));
            }
        }

        let rows = generate(*recent_start, range.end).into_iter().map(|check| check.row).collect();
        series.push(PackedSeries { days, rows, baseline, slowdowns });
    }
    PackedMonitor { subject, series, checks: count, log }
}
