//! Generates a monitor's checks and packs them into daily segments.

use super::subject::PlannedMonitor;
use hyperverge_control_core::latency::{Baseline, DetectorConfig, Slowdown};
use hyperverge_control_core::results::NewResult;
use hyperverge_control_core::series::{DaySegment, StoredCheck, UTC_DAY_LENGTH, epoch_day};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_store::segments::PackedDay;
use hyperverge_protocol::monitor::Kind;
use rand::SeedableRng;
use rand::rngs::SmallRng;
use std::fmt::Write;

const DAY: TimeDelta = UTC_DAY_LENGTH.to_millis();
/// Interval between baseline updates. Generated response times don't drift, so infrequent updates
/// are enough and let the demo start sooner.
const BASELINE_UPDATE_INTERVAL: TimeDelta = TimeDelta::from_hours(6);

/// A monitor's generated checks, ready to be stored.
#[derive(Debug)]
pub(super) struct PackedMonitor {
    pub(super) monitor: PlannedMonitor,
    /// One entry per region, in the same order as `monitor.series`.
    pub(super) series: Vec<PackedSeries>,
    pub(super) check_count: usize,
    /// One CSV line per check: monitor, region, timestamp in milliseconds, HTTP status and response
    /// time in microseconds.
    pub(super) csv_log: String,
}

/// The generated checks for one region.
#[derive(Debug)]
pub(super) struct PackedSeries {
    pub(super) days: Vec<PackedDay>,
    pub(super) rows: Vec<NewResult>,
    pub(super) baseline: Baseline,
    pub(super) slowdowns: Vec<Slowdown>,
}

pub(super) fn pack(monitor: PlannedMonitor, log_checks: bool) -> PackedMonitor {
    let PlannedMonitor { plan, range, recent_start, .. } = &monitor;
    let mut rng = SmallRng::seed_from_u64(monitor.monitor_id.as_uuid().as_u64_pair().1);
    let mut series = Vec::new();
    let mut count = 0;
    let mut csv_log = String::new();
    for (_, generator) in &monitor.series {
        let check_interval =
            generator.periods.last().map_or(TimeDelta::ZERO, |period| period.slots.interval_ms);
        let detector_config = DetectorConfig {
            sample_spacing: BASELINE_UPDATE_INTERVAL,
            ..DetectorConfig::new(Kind::Http, check_interval)
        };
        let mut baseline = Baseline::default();
        let mut slowdowns = Vec::new();
        let mut generate = |from: Timestamp, until: Timestamp| {
            let checks = generator.generate_checks(plan, &(from..until), &mut rng);
            count += checks.len();
            slowdowns.extend(
                checks
                    .iter()
                    .filter_map(|check| baseline.observe(&check.row, Some(&detector_config))),
            );
            for StoredCheck { row, .. } in checks.iter().filter(|_| log_checks) {
                let name = &plan.name;
                let region = &generator.region;
                let due_at = row.due.to_millis();
                let status = row.status.unwrap_or(0);
                let response_time = row.ended - row.started;
                writeln!(csv_log, "{name},{region},{due_at},{status},{response_time}").ok();
            }
            checks
        };

        let mut days = Vec::new();
        for day_number in epoch_day(range.start.to_micros())..=epoch_day(recent_start.to_micros()) {
            let mut day = DaySegment::default();
            let start = Timestamp::UNIX_EPOCH + day_number * DAY;
            day.add(generate(start, (start + DAY).min(*recent_start)));
            if !day.checks().is_empty() {
                days.push(PackedDay::new(day_number, &day));
            }
        }

        let rows = generate(*recent_start, range.end).into_iter().map(|check| check.row).collect();
        series.push(PackedSeries { days, rows, baseline, slowdowns });
    }
    PackedMonitor { monitor, series, check_count: count, csv_log }
}
