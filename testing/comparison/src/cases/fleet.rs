//! Checks that 10,000 monitors with a 10-second interval all start within one interval, are evenly
//! spread and miss no checks.
//!
//! Arrival times come from the target's log. Lateness is the wall-clock time from when a check is
//! due to nginx's response, with millisecond resolution.

use super::Fixture;
use super::requests::{http_spec, summarise_run};
use crate::agent::AgentRun;
use crate::monitors::Workload;
use crate::nginx::Arrival;
use crate::table::{Table, format_decimal};
use crate::tally::quantile;
use std::collections::BTreeSet;
use std::time::Duration;

const MONITOR_COUNT: u32 = 10_000;
/// Number of monitors used to measure the agent's fixed memory overhead.
const BASELINE_MONITOR_COUNT: u32 = 100;
const INTERVAL_MS: u64 = 10_000;
const BIN_WIDTH_MS: f64 = 100.0;

pub(super) async fn run(fixture: &Fixture) -> anyhow::Result<Table> {
    let workload = Workload::new(MONITOR_COUNT, INTERVAL_MS, http_spec);
    let seconds = INTERVAL_MS / 1_000 * 3;
    let run = fixture.agent.run(workload, &fixture.nginx, Duration::ZERO, seconds).await?;

    let interval = i64::try_from(INTERVAL_MS)?;
    let first_interval = fixture
        .nginx
        .arrivals(run.schedule_start_ms, run.schedule_start_ms + interval + 20)
        .await?;
    let requested_paths: BTreeSet<&str> =
        first_interval.iter().map(|arrival| arrival.uri.as_str()).collect();
    let arrivals = fixture.nginx.arrivals(run.window_start_ms, run.window_end_ms).await?;
    let arrival_delays = run.arrival_delays_ms(&fixture.nginx, |_| true).await?;
    let variation = arrival_variation(&arrivals, run.window_start_ms as f64);

    let mut table = Table::new("10,000 monitors every 10 s", &["", "figure"]);
    add_coverage_results(&mut table, &run, requested_paths.len());
    add_lateness_results(&mut table, &run, &arrival_delays);

    let mut add_row = |name: &str, value: String| table.add_row([name.to_owned(), value]);
    add_row("arrivals for 100 ms, coefficient of variation", format_decimal(variation, 3));
    add_row("resident memory, at most, MB", format_decimal(run.memory_mb.1, 1));
    add_row("CPU µs for a check", format_decimal(run.window.cpu_us_per_request(), 1));
    add_row("core %", format_decimal(run.window.cpu_percent(), 1));

    let mut add_goal = |name: &str, expected: &str, actual: String, met: bool| {
        table.add_goal(goal_name(name), expected, actual, met);
    };
    add_goal(
        "arrivals, variation for 100 ms",
        "under 0.25",
        format_decimal(variation, 3),
        variation < 0.25,
    );
    let memory = run.memory_mb.1;
    add_goal("resident memory, MB", "under 60", format_decimal(memory, 1), memory < 60.0);

    let small_workload = Workload::new(BASELINE_MONITOR_COUNT, INTERVAL_MS, http_spec);
    let small_run = fixture
        .agent
        .run(small_workload, &fixture.nginx, Duration::ZERO, INTERVAL_MS / 1_000)
        .await?;
    let kb_per_monitor = (memory - small_run.memory_mb.1) * 1_024.0
        / f64::from(MONITOR_COUNT - BASELINE_MONITOR_COUNT);
    add_goal(
        "memory for each further monitor, KB",
        "at most 3",
        format_decimal(kb_per_monitor, 2),
        kb_per_monitor <= 3.0,
    );
    table.add_note(summarise_run(&run));
    Ok(table)
}

fn goal_name(name: &str) -> String {
    format!("10,000 at 10 s: {name}")
}

/// Adds the rows and goals for monitors started in the first interval and for missed checks.
fn add_coverage_results(table: &mut Table, run: &AgentRun, started_count: usize) {
    let mut add_row = |name: &str, value: String| table.add_row([name.to_owned(), value]);
    add_row("monitors asked within the first interval", started_count.to_string());
    add_row("slots missed", run.missed_slots().to_string());

    let all_started = started_count >= MONITOR_COUNT as usize;
    table.add_goal(
        goal_name("asked within the first interval"),
        "all",
        started_count.to_string(),
        all_started,
    );
    table.add_goal(
        goal_name("slots missed"),
        "0",
        run.missed_slots().to_string(),
        run.missed_slots() == 0,
    );
}

/// Adds the rows and goal for lateness, as reported by the agent and as logged by the target.
fn add_lateness_results(table: &mut Table, run: &AgentRun, arrival_delays_ms: &[f64]) {
    let rows = run.rows();
    let reported_delay = |fraction| quantile(rows.iter().map(|row| row.start_delay_ms()), fraction);
    let arrival_delay = |fraction| quantile(arrival_delays_ms.iter().copied(), fraction);

    let mut add_row = |name: &str, value: String| table.add_row([name.to_owned(), value]);
    add_row("start lateness p50, ms: as reported", format_decimal(reported_delay(0.5), 2));
    add_row("start lateness p99, ms: as reported", format_decimal(reported_delay(0.99), 2));
    add_row("start lateness at most, ms: as reported", format_decimal(reported_delay(1.0), 2));
    add_row(
        "answered after it was due p50, ms: the target's log",
        format_decimal(arrival_delay(0.5), 2),
    );
    add_row(
        "answered after it was due p99, ms: the target's log",
        format_decimal(arrival_delay(0.99), 2),
    );
    add_row(
        "answered after it was due at most, ms: the target's log",
        format_decimal(arrival_delay(1.0), 2),
    );

    let delay_summary = format!(
        "{:.2} reported, {:.2} by the target's log",
        reported_delay(0.99),
        arrival_delay(0.99)
    );
    table.add_goal(
        goal_name("late by p99, ms"),
        "under 5",
        delay_summary,
        reported_delay(0.99) < 5.0 && arrival_delay(0.99) < 5.0,
    );
}

/// Returns the coefficient of variation of arrivals per 100 ms, excluding the first and last bins.
fn arrival_variation(arrivals: &[Arrival], from_ms: f64) -> f64 {
    let bin = |arrival: &Arrival| ((arrival.at_ms - from_ms) / BIN_WIDTH_MS) as usize;
    let mut counts = vec![0.0_f64; arrivals.iter().map(bin).max().unwrap_or_default() + 1];
    arrivals.iter().for_each(|arrival| counts[bin(arrival)] += 1.0);
    let full_bins = &counts[1.min(counts.len())..counts.len().saturating_sub(1).max(1)];
    let mean = full_bins.iter().sum::<f64>() / full_bins.len() as f64;
    let sum_of_squares = full_bins.iter().map(|count| (count - mean).powi(2)).sum::<f64>();
    (sum_of_squares / full_bins.len() as f64).sqrt() / mean
}
