//! Measures the accuracy of reported durations under load.
//!
//! Nine in ten checks generate load against nginx, and the rest go to the delay server. For both
//! the agent and `blackbox_exporter`, the processing time and total duration are compared with the
//! server's own timing of the same request.

use super::Fixture;
use super::requests::{http_spec, summarise_run};
use crate::agent::AgentRun;
use crate::blackbox::{self, Blackbox, ExporterRun, ProbeTimings};
use crate::control_plane::REGION;
use crate::delay_server::{self, DelayServer, ServerTimings};
use crate::monitors::{Workload, address, monitor_name};
use crate::table::{Table, format_decimal};
use crate::tally::{CheckRow, quantile};
use hyperverge_protocol::wire::Outcome;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::time::Duration;

/// The target's response delay, in microseconds.
pub(super) const DELAY_US: u64 = 20_000;
/// One in this many checks goes to the server with known response delays.
const DELAYED_TARGET_STRIDE: u32 = 10;

/// Returns the specification of monitor `index` in the mixed workload.
pub(super) fn mixed_spec(index: u32) -> Value {
    if index.is_multiple_of(DELAYED_TARGET_STRIDE) { delayed_spec(index) } else { http_spec(index) }
}

fn delayed_spec(index: u32) -> Value {
    let address = address(index);
    let port = delay_server::PORT;
    json!({ "target": format!("http://{address}:{port}/after/{DELAY_US}/m{index}") })
}

/// Statistics on the difference between reported and actual durations.
pub(super) struct AccuracyStats {
    pub(super) checks: usize,
    pub(super) reported_ms: f64,
    pub(super) actual_ms: f64,
    pub(super) p50_ms: f64,
    pub(super) p99_ms: f64,
    pub(super) worst_ms: f64,
    /// Percentage of checks that were accurate to within 1 ms or 2%.
    pub(super) accurate_percent: f64,
}

/// Returns the key under which the delay server logs a check.
pub(super) fn check_key(row: &CheckRow) -> String {
    format!("{}/{REGION}/{}", monitor_name(row.monitor), row.slot)
}

/// Compares the `reported` duration with the server's processing time for every check that the
/// server logged.
pub(super) fn measure_accuracy(
    run: &AgentRun,
    server_timings: &ServerTimings,
    reported: impl Fn(&CheckRow) -> f64,
) -> AccuracyStats {
    let successes = run.rows().into_iter().filter(|row| row.outcome == Outcome::Ok);
    accuracy_stats(
        &successes
            .filter_map(|row| {
                Some((reported(&row), server_timings.requests.get(&check_key(&row))?.processing))
            })
            .collect::<Vec<_>>(),
    )
}

/// Returns the time spent waiting for the target's response, in milliseconds.
pub(super) fn processing_ms(row: &CheckRow) -> f64 {
    row.processing_us as f64 / 1_000.0
}

/// Calculates accuracy statistics from `(reported, actual)` pairs, in milliseconds.
pub(super) fn accuracy_stats(pairs: &[(f64, f64)]) -> AccuracyStats {
    let error_quantile = |fraction| {
        quantile(pairs.iter().map(|(reported, actual)| (reported - actual).abs()), fraction)
    };
    let accurate_pairs = pairs
        .iter()
        .filter(|(reported, actual)| (reported - actual).abs() <= f64::max(1.0, actual * 0.02));
    AccuracyStats {
        checks: pairs.len(),
        reported_ms: quantile(pairs.iter().map(|(reported, _)| *reported), 0.5),
        actual_ms: quantile(pairs.iter().map(|(_, actual)| *actual), 0.5),
        p50_ms: error_quantile(0.5),
        p99_ms: error_quantile(0.99),
        worst_ms: error_quantile(1.0),
        accurate_percent: 100.0 * accurate_pairs.count() as f64 / pairs.len() as f64,
    }
}

impl AccuracyStats {
    /// Returns `true` if at least 99% of the checks were accurate to within 1 ms or 2%.
    pub(super) fn meets_goal(&self) -> bool {
        self.accurate_percent >= 99.0
    }

    pub(super) fn describe(&self) -> String {
        format!(
            "{:.2} % of {}, p99 off by {:.3} ms",
            self.accurate_percent, self.checks, self.p99_ms
        )
    }
}

/// Describes the goal checked by [`AccuracyStats::meets_goal`].
pub(super) const ACCURACY_GOAL: &str = "at least 99 % of the checks";

pub(super) async fn run(fixture: &Fixture) -> anyhow::Result<Table> {
    let mut table = Table::new(
        format!("truth under load: a target that takes {} ms", DELAY_US / 1_000),
        &[
            "",
            "checks/s",
            "core %",
            "checks compared",
            "truth p50 ms",
            "reported p50 ms",
            "off by p50 ms",
            "off by p99 ms",
            "off by at most ms",
            "within 1 ms or 2 %",
        ],
    );

    let blackbox = Blackbox::start(&fixture.dir, &fixture.nginx).await?;
    for concurrency in [1, 8, 128] {
        let (exporter_run, processing, total) =
            measure_exporter(fixture, &blackbox, concurrency).await?;
        for (phase, stats) in [("processing", processing), ("whole probe", total)] {
            let name = format!("blackbox_exporter, {concurrency} at once, {phase}");
            add_accuracy_row(
                &mut table,
                name,
                exporter_run.window.rate(),
                exporter_run.window.cpu_percent(),
                &stats,
            );
        }
        if exporter_run.failed > 0 {
            let ExporterRun { failed, probes, .. } = exporter_run;
            table.add_note(format!(
                "blackbox_exporter, {concurrency} at once: {failed} of {probes} probes failed."
            ));
        }
    }
    blackbox.stop().await?;

    for rate in [1_600, 5_000, 10_000] {
        let server = DelayServer::start(&fixture.dir, &fixture.nginx).await?;
        let workload = Workload::new(rate, 1_000, mixed_spec);
        let run = fixture
            .agent
            .run(workload, &fixture.nginx, Duration::from_secs(2), fixture.window_secs)
            .await?;
        let server_timings = server.stop().await?;

        let actual_rate = run.rows().len() as f64 / run.window.seconds;
        let processing_stats = measure_accuracy(&run, &server_timings, processing_ms);
        let total_stats = measure_accuracy(&run, &server_timings, CheckRow::duration_ms);
        for (phase, stats) in [("processing", &processing_stats), ("whole check", &total_stats)] {
            let name = format!("hyperverge-agent, {rate}/s, {phase}");
            add_accuracy_row(&mut table, name, actual_rate, run.window.cpu_percent(), stats);
        }
        let goal_name = format!("truth: processing within 1 ms or 2 % at {rate} checks/s");
        table.add_goal(
            goal_name,
            ACCURACY_GOAL,
            processing_stats.describe(),
            processing_stats.meets_goal(),
        );
        table.add_note(summarise_run(&run));
    }
    Ok(table)
}

/// Measures the exporter's accuracy against the delay server while it also runs `concurrency`
/// probes against nginx.
async fn measure_exporter(
    fixture: &Fixture,
    blackbox: &Blackbox,
    concurrency: u32,
) -> anyhow::Result<(ExporterRun, AccuracyStats, AccuracyStats)> {
    let server = DelayServer::start(&fixture.dir, &fixture.nginx).await?;
    let mut reported_by_path = BTreeMap::new();
    let probe_loop = async {
        for number in 0..u32::MAX {
            let path = format!("/after/{DELAY_US}/b{number}");
            let target = format!("http://{}:{}{path}", address(number), delay_server::PORT);
            if let Ok(reported) = blackbox.probe("http", &target).await {
                reported_by_path.insert(path, reported);
            }
        }
    };
    let exporter_run = tokio::select! {
        measured = blackbox.measure(&fixture.nginx, blackbox::HTTP, concurrency, fixture.window_secs) => measured?,
        () = probe_loop => anyhow::bail!("asking does not end"),
    };

    let server_timings = server.stop().await?;
    let accuracy_of = |select: fn(&ProbeTimings) -> f64| {
        let pair = |(path, reported)| {
            Some((select(reported), server_timings.requests.get(path)?.processing))
        };
        accuracy_stats(&reported_by_path.iter().filter_map(pair).collect::<Vec<_>>())
    };
    Ok((
        exporter_run,
        accuracy_of(|reported| reported.processing_ms),
        accuracy_of(|reported| reported.total_ms),
    ))
}

fn add_accuracy_row(
    table: &mut Table,
    name: String,
    rate: f64,
    cpu_percent: f64,
    stats: &AccuracyStats,
) {
    table.add_row([
        name,
        format_decimal(rate, 0),
        format_decimal(cpu_percent, 0),
        stats.checks.to_string(),
        format_decimal(stats.actual_ms, 2),
        format_decimal(stats.reported_ms, 2),
        format_decimal(stats.p50_ms, 3),
        format_decimal(stats.p99_ms, 3),
        format_decimal(stats.worst_ms, 2),
        format!("{:.2} %", stats.accurate_percent),
    ]);
}
