//! Compares the cost of HTTP, HTTPS and TCP checks with a minimal baseline client and
//! `blackbox_exporter`.
//!
//! The probers are interleaved so that background load affects them equally. CPU time per check
//! falls as the rate rises, so the baseline is measured both at the agent's rate and unthrottled.

use super::Fixture;
use crate::agent::AgentRun;
use crate::baseline::{self, Mode};
use crate::blackbox::{self, Blackbox, ExporterRun, Probe};
use crate::delay_server::{DOMAIN, DelayServer};
use crate::measure::Window;
use crate::monitors::{Workload, address};
use crate::nginx::{self, NamedServer};
use crate::plugin;
use crate::table::{Table, format_decimal, format_spread, median};
use crate::tally::{AgentResults, CheckRow, quantile};
use hyperverge_protocol::wire::Outcome;
use serde_json::{Value, json};
use std::time::Duration;

const WARM_UP: Duration = Duration::from_secs(2);

/// The parameters of the comparison for one protocol.
struct Comparison {
    title: &'static str,
    mode: Mode,
    spec: fn(u32) -> Value,
    /// Number of checks per second.
    rate: u32,
    exporter_probe: Probe,
    /// Calculates the CPU time per check from the target's request or connection count.
    cost_per_check: fn(&Window) -> f64,
    /// The protocol used by the monitoring plugin, if it has an equivalent.
    plugin_mode: Option<Mode>,
    /// Maximum ratio of the agent's CPU time per check to the baseline's.
    max_cost_ratio: f64,
    /// Minimum ratio of the exporter's CPU time per check to the agent's.
    min_exporter_ratio: Option<f64>,
    /// Whether sustaining `rate` is also a goal.
    must_sustain_rate: bool,
}

/// Each prober's measurements, with one entry per round.
#[derive(Default)]
struct Measurements {
    agent: Vec<AgentRun>,
    paced_baseline: Vec<Window>,
    unthrottled_baseline: Vec<Window>,
    exporter: Vec<Window>,
    plugin: Vec<Window>,
    notes: Vec<String>,
}

pub(super) fn http_spec(index: u32) -> Value {
    json!({ "target": format!("http://{}:{}/m{index}", address(index), nginx::HTTP_PORT) })
}

pub(super) async fn http(fixture: &Fixture) -> anyhow::Result<Table> {
    compare(
        fixture,
        &Comparison {
            title: "http, a new connection each",
            mode: Mode::Http,
            spec: http_spec,
            rate: 10_000,
            exporter_probe: blackbox::HTTP,
            cost_per_check: |window| window.cpu_us_per_request(),
            plugin_mode: Some(Mode::Http),
            max_cost_ratio: 2.0,
            min_exporter_ratio: Some(6.0),
            must_sustain_rate: true,
        },
    )
    .await
}

pub(super) async fn https(fixture: &Fixture) -> anyhow::Result<Table> {
    compare(fixture, &Comparison {
        title: "https, a full verified handshake each",
        mode: Mode::Https,
        spec: |index| {
            json!({ "target": format!("https://{}:{}/m{index}", address(index), nginx::HTTPS_PORT) })
        },
        rate: 2_400,
        exporter_probe: blackbox::HTTPS,
        cost_per_check: |window| window.cpu_us_per_request(),
        plugin_mode: Some(Mode::Https),
        min_exporter_ratio: None,
        max_cost_ratio: 1.35,
        must_sustain_rate: false,
    })
    .await
}

const BY_NAME: Comparison = Comparison {
    title: "https by name, with a DNS lookup, P-256 CAs and HTTP/2",
    mode: Mode::ByName,
    spec: |index| named_spec(index, nginx::P256_CAS),
    rate: 300,
    exporter_probe: blackbox::HTTPS_BY_NAME,
    cost_per_check: Window::cpu_us_per_request,
    plugin_mode: None,
    max_cost_ratio: 1.5,
    min_exporter_ratio: Some(3.5),
    must_sustain_rate: true,
};

fn named_spec(index: u32, server: NamedServer) -> Value {
    json!({ "target": format!("https://m{index}.{DOMAIN}:{}/m{index}", server.port) })
}

pub(super) async fn https_by_name(fixture: &Fixture) -> anyhow::Result<Table> {
    compare_with_dns(fixture, &BY_NAME).await
}

pub(super) async fn https_p384(fixture: &Fixture) -> anyhow::Result<Table> {
    let comparison = Comparison {
        title: "https with P-384 CAs, otherwise as by name",
        spec: |index| named_spec(index, nginx::P384_CAS),
        exporter_probe: blackbox::HTTPS_P384,
        min_exporter_ratio: Some(7.0),
        ..BY_NAME
    };
    compare_with_dns(fixture, &comparison).await
}

async fn compare_with_dns(fixture: &Fixture, comparison: &Comparison) -> anyhow::Result<Table> {
    let name_server = DelayServer::start(&fixture.dir, &fixture.nginx).await?;
    let table = compare(fixture, comparison).await;
    name_server.stop().await?;
    table
}

pub(super) async fn tcp(fixture: &Fixture) -> anyhow::Result<Table> {
    compare(fixture, &Comparison {
        title: "tcp, connect and close (the floor beside it is the one of http)",
        mode: Mode::Http,
        spec: |index| {
            json!({ "kind": "tcp", "target": format!("{}:{}", address(index), nginx::HTTP_PORT) })
        },
        rate: 10_000,
        exporter_probe: blackbox::TCP,
        cost_per_check: |window| window.cpu_us_per_connection(),
        plugin_mode: Some(Mode::Tcp),
        min_exporter_ratio: None,
        max_cost_ratio: 1.5,
        must_sustain_rate: false,
    })
    .await
}

/// Measures each prober once per round.
async fn measure_rounds(
    fixture: &Fixture,
    comparison: &Comparison,
) -> anyhow::Result<Measurements> {
    let mut measurements = Measurements::default();
    for _ in 0..fixture.round_count {
        let workload = Workload {
            use_mock_dns: comparison.mode == Mode::ByName,
            ..Workload::new(comparison.rate, 1_000, comparison.spec)
        };
        measurements
            .agent
            .push(fixture.agent.run(workload, &fixture.nginx, WARM_UP, fixture.window_secs).await?);
        let rate = Some(f64::from(comparison.rate));
        measurements.paced_baseline.push(
            baseline::measure(&fixture.nginx, comparison.mode, rate, fixture.window_secs).await?,
        );
        measurements.unthrottled_baseline.push(
            baseline::measure(&fixture.nginx, comparison.mode, None, fixture.window_secs).await?,
        );

        let blackbox = Blackbox::start(&fixture.dir, &fixture.nginx).await?;
        let exporter_run = blackbox
            .measure(&fixture.nginx, comparison.exporter_probe, 8, fixture.window_secs)
            .await?;
        blackbox.stop().await?;
        measurements.add_exporter_run(exporter_run);
        if let Some(mode) = comparison.plugin_mode {
            measurements
                .plugin
                .push(plugin::measure(&fixture.nginx, mode, fixture.window_secs).await?);
        }
    }
    Ok(measurements)
}

impl Measurements {
    /// Records an exporter run, unless so many probes failed that its cost is meaningless.
    fn add_exporter_run(&mut self, run: ExporterRun) {
        if run.failed > 0 {
            let failed = run.failed;
            let probes = run.probes;
            let treatment = if run.is_valid() { "counted" } else { "left out" };
            self.notes.push(format!(
                "blackbox_exporter: {failed} of {probes} probes failed in one turn, which is {treatment}."
            ));
        }
        if run.is_valid() {
            self.exporter.push(run.window);
        }
    }
}

async fn compare(fixture: &Fixture, comparison: &Comparison) -> anyhow::Result<Table> {
    let measurements = measure_rounds(fixture, comparison).await?;
    let mut table = Table::new(
        comparison.title,
        &[
            "",
            "checks/s",
            "CPU µs for a check",
            "× floor, same rate",
            "× floor, its limit",
            "core %",
        ],
    );

    let windows: Vec<Window> = measurements.agent.iter().map(|run| run.window).collect();
    let plugin = comparison
        .plugin_mode
        .map(|mode| format!("{}, a process each", plugin::command_line(mode)));
    let rows = [
        ("floor, same rate", &measurements.paced_baseline),
        ("floor, as fast as it goes", &measurements.unthrottled_baseline),
        ("hyperverge-agent, all of it", &windows),
        ("blackbox_exporter, 8 at once", &measurements.exporter),
    ];
    let rows = rows.into_iter().chain(plugin.as_deref().map(|name| (name, &measurements.plugin)));

    // Measure the two baseline rows per request, because the baseline client sends HTTP requests
    // even when the other probers only connect.
    for (index, (name, windows)) in rows.enumerate() {
        let cost_per_check = if index < 2 {
            |window: &Window| window.cpu_us_per_request()
        } else {
            comparison.cost_per_check
        };
        let cost: Vec<f64> = windows.iter().map(cost_per_check).collect();
        let rates: Vec<f64> = windows
            .iter()
            .map(|window| window.cpu_secs * 1e6 / cost_per_check(window) / window.seconds)
            .collect();
        let cpu_usage: Vec<f64> = windows.iter().map(Window::cpu_percent).collect();
        table.add_row([
            name.to_owned(),
            format_decimal(median(&rates), 0),
            format_spread(&cost, 1),
            format_spread(&ratios_to_baseline(&cost, &measurements.paced_baseline), 2),
            format_spread(&ratios_to_baseline(&cost, &measurements.unthrottled_baseline), 2),
            format_decimal(median(&cpu_usage), 0),
        ]);
    }

    add_goals(&mut table, comparison, &measurements);
    measurements.agent.iter().for_each(|run| table.add_note(summarise_run(run)));
    measurements.notes.into_iter().for_each(|note| table.add_note(note));
    Ok(table)
}

/// Divides each round's cost by the baseline's cost in the same round.
fn ratios_to_baseline(cost: &[f64], baseline: &[Window]) -> Vec<f64> {
    cost.iter().zip(baseline).map(|(cost, window)| cost / window.cpu_us_per_request()).collect()
}

/// Compares the agent's measurements with its goals and records the outcomes in `table`.
fn add_goals(table: &mut Table, comparison: &Comparison, measurements: &Measurements) {
    let kind = comparison.title.split(',').next().unwrap_or_default();
    let cost: Vec<f64> =
        measurements.agent.iter().map(|run| (comparison.cost_per_check)(&run.window)).collect();
    let expected = format!("at most {}", comparison.max_cost_ratio);
    for (baseline, name) in [
        (&measurements.paced_baseline, "at the same rate"),
        (&measurements.unthrottled_baseline, "at its limit"),
    ] {
        let ratios = ratios_to_baseline(&cost, baseline);
        let goal_name = format!("{kind}: CPU for a check, times the floor's {name}");
        table.add_goal(
            goal_name,
            &expected,
            format_spread(&ratios, 2),
            median(&ratios) <= comparison.max_cost_ratio,
        );
    }
    if let Some(min_ratio) = comparison.min_exporter_ratio {
        let exporter_cost: Vec<f64> =
            measurements.exporter.iter().map(comparison.cost_per_check).collect();
        let ratio = median(&exporter_cost) / median(&cost);
        let goal_name = format!("{kind}: blackbox_exporter's CPU for a check, times ours");
        let expected = format!("at least {min_ratio}");
        table.add_goal(goal_name, &expected, format_decimal(ratio, 2), ratio >= min_ratio);
    }
    if !comparison.must_sustain_rate {
        return;
    }

    let success_rate = |run: &AgentRun| {
        let successes = run.rows().iter().filter(|row| row.outcome == Outcome::Ok).count();
        successes as f64 / run.window.seconds
    };
    let min_rate = measurements.agent.iter().map(success_rate).fold(f64::INFINITY, f64::min);
    let missed_checks: u64 = measurements.agent.iter().map(AgentRun::missed_slots).sum();
    table.add_goal(
        format!("{kind}: good checks/s on one core, in the worst turn"),
        &format!("{}, none missed", comparison.rate),
        format!("{min_rate:.0}, {missed_checks} missed"),
        missed_checks == 0 && min_rate >= f64::from(comparison.rate) * 0.995,
    );
}

/// Summarises the results that the agent reported in one run.
pub(super) fn summarise_run(run: &AgentRun) -> String {
    let rows = run.rows();
    let start_delay = |fraction| quantile(rows.iter().map(|row| row.start_delay_ms()), fraction);
    let duration = |fraction| quantile(rows.iter().map(|row| row.duration_ms()), fraction);
    let phase = |select: fn(&CheckRow) -> u64| {
        let values = || rows.iter().map(|row| select(row) as f64 / 1_000.0);
        format!("{:.2}/{:.2}", quantile(values(), 0.5), quantile(values(), 0.99))
    };

    let mut text = format!(
        "Agent, {:.0} checks/s offered: {:?}; missed {:?}; started late by p50 {:.2}, p99 {:.2} ms; \
         a check took p50 {:.2}, p99 {:.2} ms (resolve {}, connect {}, tls {}, processing {}, \
         transfer {}); \
         {:.0} MB resident, at most {:.0}; {} batches.",
        run.offered_rate,
        AgentResults::count_outcomes(&rows),
        run.missed_by_reason(),
        start_delay(0.5),
        start_delay(0.99),
        duration(0.5),
        duration(0.99),
        phase(|row| row.resolve_us),
        phase(|row| row.connect_us),
        phase(|row| row.tls_us),
        phase(|row| row.processing_us),
        phase(|row| row.transfer_us),
        run.memory_mb.0,
        run.memory_mb.1,
        run.results.batches,
    );
    for (reason, message) in &run.results.error_messages {
        text.push_str(&format!(" {reason}: \"{message}\"."));
    }
    text
}
