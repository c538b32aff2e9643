//! Compares the cost of HTTP, HTTPS and TCP checks with a minimal baseline client and
//! `blackbox_exporter`.
//!
//! The probers are interleaved so that background load affects them equally. CPU time per check
//! falls as the rate rises, so the baseline is measured both at the agent's rate and unthrottled.

use super::Bench;
use crate::agent::Run;
use crate::blackbox::{self, Blackbox, Measured, Probe};
use crate::floor::{self, Mode};
use crate::measure::Window;
use crate::monitors::{Workload, address};
use crate::nginx;
use crate::plugin;
use crate::table::{Table, figure, median, spread};
use crate::tally::{CheckRow, Tally, quantile};
use hyperverge_protocol::wire::Outcome;
use serde_json::{Value, json};
use std::time::Duration;

const WARM: Duration = Duration::from_secs(2);

/// The parameters of the comparison for one protocol.
struct Comparison {
    title: &'static str,
    mode: Mode,
    spec: fn(u32) -> Value,
    /// Number of checks per second.
    rate: u32,
    peer: Probe,
    /// Calculates the CPU time per check from the target's request or connection count.
    count: fn(&Window) -> f64,
    /// The protocol used by the monitoring plugin.
    plugin: Mode,
    /// Maximum ratio of the agent's CPU time per check to the baseline's.
    goal: f64,
    /// Whether sustaining `rate` is also a goal.
    reaches_rate: bool,
}

/// Each prober's measurements, with one entry per round.
#[derive(Default)]
struct Turns {
    ours: Vec<Run>,
    paced: Vec<Window>,
    closed: Vec<Window>,
    peer: Vec<Window>,
    plugin: Vec<Window>,
    notes: Vec<String>,
}

pub(super) fn http_spec(index: u32) -> Value {
    json!({ "target": format!("http://{}:{}/m{index}", address(index), nginx::HTTP) })
}

pub(super) async fn http(bench: &Bench) -> anyhow::Result<Table> {
    compare(
        bench,
        &Comparison {
            title: "http, a new connection each",
            mode: Mode::Http,
            spec: http_spec,
            rate: 10_000,
            peer: blackbox::HTTP,
            count: |window| window.us_per_request(),
            plugin: Mode::Http,
            goal: 2.0,
            reaches_rate: true,
        },
    )
    .await
}

pub(super) async fn https(bench: &Bench) -> anyhow::Result<Table> {
    compare(bench, &Comparison {
        title: "https, a full verified handshake each",
        mode: Mode::Https,
        spec: |index| {
            json!({ "target": format!("https://{}:{}/m{index}", address(index), nginx::HTTPS) })
        },
        rate: 2_400,
        peer: blackbox::HTTPS,
        count: |window| window.us_per_request(),
        plugin: Mode::Https,
        goal: 1.35,
        reaches_rate: false,
    })
    .await
}

pub(super) async fn tcp(bench: &Bench) -> anyhow::Result<Table> {
    compare(bench, &Comparison {
        title: "tcp, connect and close (the floor beside it is the one of http)",
        mode: Mode::Http,
        spec: |index| {
            json!({ "kind": "tcp", "target": format!("{}:{}", address(index), nginx::HTTP) })
        },
        rate: 10_000,
        peer: blackbox::TCP,
        count: |window| window.us_per_connection(),
        plugin: Mode::Tcp,
        goal: 1.5,
        reaches_rate: false,
    })
    .await
}

/// Measures each prober once per round.
async fn take_turns(bench: &Bench, what: &Comparison) -> anyhow::Result<Turns> {
    let mut turns = Turns::default();
    for _ in 0..bench.rounds {
        let workload = Workload::new(what.rate, 1_000, what.spec);
        turns.ours.push(bench.agent.run(workload, &bench.nginx, WARM, bench.seconds).await?);
        let rate = Some(f64::from(what.rate));
        turns.paced.push(floor::measure(&bench.nginx, what.mode, rate, bench.seconds).await?);
        turns.closed.push(floor::measure(&bench.nginx, what.mode, None, bench.seconds).await?);

        let blackbox = Blackbox::start(&bench.dir, &bench.nginx).await?;
        let measured = blackbox.measure(&bench.nginx, what.peer, 8, bench.seconds).await?;
        blackbox.stop().await?;
        turns.take(measured);
        turns.plugin.push(plugin::measure(&bench.nginx, what.plugin, bench.seconds).await?);
    }
    Ok(turns)
}

impl Turns {
    /// Records an exporter run, unless so many probes failed that its cost is meaningless.
    fn take(&mut self, theirs: Measured) {
        if theirs.failed > 0 {
            let (failed, probes) = (theirs.failed, theirs.probes);
            let verdict = if theirs.is_sound() { "counted" } else { "left out" };
            self.notes.push(format!(
                "blackbox_exporter: {failed} of {probes} probes failed in one turn, which is {verdict}."
            ));
        }
        if theirs.is_sound() {
            self.peer.push(theirs.window);
        }
    }
}

async fn compare(bench: &Bench, what: &Comparison) -> anyhow::Result<Table> {
    let turns = take_turns(bench, what).await?;
    let mut table = Table::new(
        what.title,
        &[
            "",
            "checks/s",
            "CPU µs for a check",
            "× floor, same rate",
            "× floor, its limit",
            "core %",
        ],
    );

    let windows: Vec<Window> = turns.ours.iter().map(|run| run.window).collect();
    let plugin = format!("{}, a process each", plugin::name(what.plugin));
    let lines = [
        ("floor, same rate", &turns.paced),
        ("floor, as fast as it goes", &turns.closed),
        ("hyperverge-agent, all of it", &windows),
        ("blackbox_exporter, 8 at once", &turns.peer),
        (plugin.as_str(), &turns.plugin),
    ];

    // The baselines always send requests, even when the other probers only connect.
    for (index, (name, windows)) in lines.into_iter().enumerate() {
        let count = if index < 2 { |window: &Window| window.us_per_request() } else { what.count };
        let cost: Vec<f64> = windows.iter().map(count).collect();
        let rates: Vec<f64> =
            windows.iter().map(|w| w.cpu_s * 1e6 / count(w) / w.seconds).collect();
        let cores: Vec<f64> = windows.iter().map(Window::core).collect();
        table.row([
            name.to_owned(),
            figure(median(&rates), 0),
            spread(&cost, 1),
            spread(&over(&cost, &turns.paced), 2),
            spread(&over(&cost, &turns.closed), 2),
            figure(median(&cores), 0),
        ]);
    }

    hold(&mut table, what, &turns);
    turns.ours.iter().for_each(|run| table.note(summary(run)));
    turns.notes.into_iter().for_each(|note| table.note(note));
    Ok(table)
}

/// Divides each round's cost by the baseline's cost in the same round.
fn over(cost: &[f64], floor: &[Window]) -> Vec<f64> {
    cost.iter().zip(floor).map(|(cost, floor)| cost / floor.us_per_request()).collect()
}

/// Compares the agent's measurements with its goals and records the outcomes in `table`.
fn hold(table: &mut Table, what: &Comparison, turns: &Turns) {
    let kind = what.title.split(',').next().unwrap_or_default();
    let cost: Vec<f64> = turns.ours.iter().map(|run| (what.count)(&run.window)).collect();
    let wanted = format!("at most {}", what.goal);
    for (floor, name) in [(&turns.paced, "at the same rate"), (&turns.closed, "at its limit")] {
        let times = over(&cost, floor);
        let of = format!("{kind}: CPU for a check, times the floor's {name}");
        table.goal(of, &wanted, spread(&times, 2), median(&times) <= what.goal);
    }
    if !what.reaches_rate {
        return;
    }

    let theirs: Vec<f64> = turns.peer.iter().map(what.count).collect();
    let times = median(&theirs) / median(&cost);
    let of = format!("{kind}: blackbox_exporter's CPU for a check, times ours");
    table.goal(of, "at least 6", figure(times, 2), times >= 6.0);

    let ok = |run: &Run| {
        let made = run.rows().iter().filter(|row| row.outcome == Outcome::Ok).count();
        made as f64 / run.window.seconds
    };
    let least = turns.ours.iter().map(ok).fold(f64::INFINITY, f64::min);
    let missed: u64 = turns.ours.iter().map(Run::missed_slots).sum();
    table.goal(
        format!("{kind}: good checks/s on one core, in the worst turn"),
        &format!("{}, none missed", what.rate),
        format!("{least:.0}, {missed} missed"),
        missed == 0 && least >= f64::from(what.rate) * 0.995,
    );
}

/// Summarises the results that the agent reported in one run.
pub(super) fn summary(run: &Run) -> String {
    let rows = run.rows();
    let late = |share| quantile(rows.iter().map(|row| row.late_ms()), share);
    let took = |share| quantile(rows.iter().map(|row| row.took_ms()), share);
    let phase = |of: fn(&CheckRow) -> u64| {
        let values = || rows.iter().map(|row| of(row) as f64 / 1_000.0);
        format!("{:.2}/{:.2}", quantile(values(), 0.5), quantile(values(), 0.99))
    };

    let mut text = format!(
        "Agent, {:.0} checks/s offered: {:?}; missed {:?}; started late by p50 {:.2}, p99 {:.2} ms; \
         a check took p50 {:.2}, p99 {:.2} ms (resolve {}, connect {}, tls {}, processing {}, \
         transfer {}); \
         {:.0} MB resident, at most {:.0}; {} batches.",
        run.offered,
        Tally::outcomes(&rows),
        run.missed_by_reason(),
        late(0.5),
        late(0.99),
        took(0.5),
        took(0.99),
        phase(|row| row.resolve_us),
        phase(|row| row.connect_us),
        phase(|row| row.tls_us),
        phase(|row| row.processing_us),
        phase(|row| row.transfer_us),
        run.memory_mb.0,
        run.memory_mb.1,
        run.tally.batches,
    );
    for (reason, sentence) in &run.tally.sentences {
        text.push_str(&format!(" {reason}: \"{sentence}\"."));
    }
    text
}
