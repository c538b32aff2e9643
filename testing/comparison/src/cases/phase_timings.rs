//! Measures the accuracy of each reported phase duration while the agent runs at 80% of its maximum
//! rate on one core.
//!
//! The capacity and accuracy runs use the same mix. Of every 40 checks, 37 generate load against
//! nginx, two reach the delay server through a delayed DNS lookup, and one reaches it over TLS.

use super::Fixture;
use super::accuracy::{self, AccuracyStats, accuracy_stats, check_key};
use super::requests::{http_spec, summarise_run};
use crate::delay_server::{self, DelayServer, ServerTimings};
use crate::monitors::{Workload, address};
use crate::table::{Table, format_decimal};
use crate::tally::CheckRow;
use hyperverge_protocol::wire::Outcome;
use serde_json::{Value, json};
use std::time::Duration;

/// A check rate higher than any single core can sustain.
const SATURATING_RATE: u32 = 30_000;
const LOAD_FACTOR: f64 = 0.8;
/// The target's delay before its first byte, in microseconds.
const PROCESSING_US: u64 = 20_000;
/// The target's delay before the rest of the response, in microseconds.
const TRANSFER_US: u64 = 40_000;
/// Maximum difference between the agent's and the target's timestamps.
const MAX_CLOCK_SKEW_US: i64 = 5_000;

/// The role of a monitor in the workload.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum MonitorRole {
    BackgroundLoad,
    Dns,
    Tls,
}

fn monitor_role(index: u32) -> MonitorRole {
    match index % 40 {
        0 | 20 => MonitorRole::Dns,
        10 => MonitorRole::Tls,
        _ => MonitorRole::BackgroundLoad,
    }
}

fn spec(index: u32) -> Value {
    let path = format!("/after/{PROCESSING_US}/{TRANSFER_US}/m{index}");
    match monitor_role(index) {
        MonitorRole::BackgroundLoad => http_spec(index),
        MonitorRole::Dns => json!({
            "target": format!("http://{}:{}{path}", host_name(index), delay_server::PORT),
            "network": { "family": "ipv4" },
        }),
        MonitorRole::Tls => json!({
            "target": format!("https://{}:{}{path}", address(index), delay_server::TLS_PORT),
        }),
    }
}

fn host_name(index: u32) -> String {
    format!("m{index}.{}", delay_server::DOMAIN)
}

pub(super) async fn run(fixture: &Fixture) -> anyhow::Result<Table> {
    let (saturated_run, _) = measure(fixture, SATURATING_RATE).await?;
    let capacity = saturated_run.rows().len() as f64 / saturated_run.window.seconds;
    let (run, server_timings) = measure(fixture, (capacity * LOAD_FACTOR) as u32).await?;
    let rows = run.rows();
    let rate = rows.len() as f64 / run.window.seconds;
    let successes =
        rows.iter().filter(|row| row.outcome == Outcome::Ok).copied().collect::<Vec<_>>();

    let mut table = Table::new(
        format!("true times at {rate:.0} checks/s, of at most {capacity:.0}"),
        &[
            "phase",
            "checks compared",
            "truth p50 ms",
            "reported p50 ms",
            "off by p50 ms",
            "off by p99 ms",
            "off by at most ms",
            "within 1 ms or 2 %",
        ],
    );
    for (phase, pairs) in phase_samples(&successes, &server_timings) {
        let stats = accuracy_stats(&pairs);
        add_phase_row(&mut table, phase, &stats);
        let goal_name =
            format!("true times at 80 % of the highest rate: {phase} within 1 ms or 2 %");
        table.add_goal(goal_name, accuracy::ACCURACY_GOAL, stats.describe(), stats.meets_goal());
    }
    table.add_note(format!("At the highest rate: {}", summarise_run(&saturated_run)));
    table.add_note(format!("Core {:.0} % busy. {}", run.window.cpu_percent(), summarise_run(&run)));
    Ok(table)
}

async fn measure(
    fixture: &Fixture,
    rate: u32,
) -> anyhow::Result<(crate::agent::AgentRun, ServerTimings)> {
    let server = DelayServer::start(&fixture.dir, &fixture.nginx).await?;
    let workload = Workload::new(rate, 1_000, spec).with_mock_dns();
    let warm_up = Duration::from_secs(4);
    let run = fixture.agent.run(workload, &fixture.nginx, warm_up, fixture.window_secs * 2).await?;
    Ok((run, server.stop().await?))
}

/// Returns `(reported, actual)` durations in milliseconds for each phase.
fn phase_samples(
    rows: &[CheckRow],
    server_timings: &ServerTimings,
) -> Vec<(&'static str, Vec<(f64, f64)>)> {
    let ms = |micros: u64| micros as f64 / 1_000.0;
    let uses_delay_server =
        |row: &&CheckRow| monitor_role(row.monitor) != MonitorRole::BackgroundLoad;
    let rows_with_role = |predicate: fn(MonitorRole) -> bool| {
        rows.iter().filter(move |row| predicate(monitor_role(row.monitor)))
    };
    let actual = |row: &CheckRow| server_timings.requests.get(&check_key(row));
    let tls = |row: &CheckRow| Some((ms(row.tls_us), actual(row)?.tls));
    let processing = |row: &CheckRow| Some((ms(row.processing_us), actual(row)?.processing));
    let transfer = |row: &CheckRow| Some((ms(row.transfer_us), actual(row)?.transfer));
    let resolve =
        |row: &CheckRow| Some((ms(row.resolve_us), actual_resolve_ms(row, server_timings)?));

    vec![
        ("resolve", rows_with_role(|role| role == MonitorRole::Dns).filter_map(resolve).collect()),
        // The true connect time is zero, because the kernel accepts connections immediately.
        (
            "connect",
            rows.iter().filter(uses_delay_server).map(|row| (ms(row.connect_us), 0.0)).collect(),
        ),
        ("tls", rows_with_role(|role| role == MonitorRole::Tls).filter_map(tls).collect()),
        ("processing", rows.iter().filter(uses_delay_server).filter_map(processing).collect()),
        ("transfer", rows.iter().filter(uses_delay_server).filter_map(transfer).collect()),
    ]
}

/// Returns how long the DNS server took to answer the check's query.
fn actual_resolve_ms(row: &CheckRow, server_timings: &ServerTimings) -> Option<f64> {
    let check_period = row.started_us - MAX_CLOCK_SKEW_US..row.ended_us + MAX_CLOCK_SKEW_US;
    let queries = server_timings.queries.get(&host_name(row.monitor))?;
    Some(queries.iter().find(|query| check_period.contains(&query.received_at_us))?.duration_ms)
}

fn add_phase_row(table: &mut Table, phase: &str, stats: &AccuracyStats) {
    table.add_row([
        phase.to_owned(),
        stats.checks.to_string(),
        format_decimal(stats.actual_ms, 2),
        format_decimal(stats.reported_ms, 2),
        format_decimal(stats.p50_ms, 3),
        format_decimal(stats.p99_ms, 3),
        format_decimal(stats.worst_ms, 2),
        format!("{:.2} %", stats.accurate_percent),
    ]);
}
