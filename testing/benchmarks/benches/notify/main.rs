//! Benchmarks the latency from an event to its acceptance by a webhook.
//!
//! `beside` sends the same events to Prometheus Alertmanager and then to HyperVerge's outbox, in
//! one run. Alertmanager receives them through its API and keeps them in memory. HyperVerge commits
//! each event before sending it, and commits the outcome afterwards.
//!
//! `neighbours` measures two healthy receivers alongside four that misbehave: by hanging,
//! responding very slowly, returning 10 MB and rate limiting.
//!
//! `RATE` sets the events per second for the Alertmanager comparison (default 1000), and
//! `SECONDS_EACH` sets the duration (default 20). The run fails if a goal is missed.

#![expect(clippy::unwrap_used, reason = "a benchmark fails by panicking")]
#![expect(clippy::print_stdout, reason = "a benchmark's figures are its output")]

mod alertmanager;
mod neighbours;
mod receiver;
#[path = "../../../../control-plane/services/tests/support/fixture.rs"]
#[expect(dead_code, reason = "it does more than this needs")]
mod stage;

use hyperverge_control_base::clock;
use std::time::{Duration, Instant};

/// Interval between batches of events. The batch size depends on the rate.
const TICK_INTERVAL: Duration = Duration::from_millis(10);

fn env_or(name: &str, default: usize) -> usize {
    std::env::var(name).map_or(default, |text| text.parse().unwrap())
}

/// Generates a fixed number of events at a constant rate.
struct LoadGenerator {
    rate: usize,
    event_count: usize,
}

impl LoadGenerator {
    fn new(rate: usize) -> Self {
        Self { rate, event_count: rate * env_or("SECONDS_EACH", 20) }
    }

    /// Calls `send` with the event numbers due in each tick. Returns each event's start time.
    async fn run(&self, mut send: impl AsyncFnMut(Vec<usize>)) -> Vec<Instant> {
        let mut ticks = tokio::time::interval(TICK_INTERVAL);
        let start = clock::monotonic();
        let mut start_times = Vec::with_capacity(self.event_count);
        while start_times.len() < self.event_count {
            ticks.tick().await;
            let due_count = (start.elapsed().as_secs_f64() * self.rate as f64) as usize + 1;
            let batch: Vec<usize> = (start_times.len()..due_count.min(self.event_count)).collect();
            start_times.resize(start_times.len() + batch.len(), clock::monotonic());
            if !batch.is_empty() {
                send(batch).await;
            }
        }
        start_times
    }
}

/// Throughput and latency of a run in which all events were delivered.
#[derive(Debug, Clone, Copy)]
struct LatencyStats {
    rate: f64,
    p50: Duration,
    p99: Duration,
    max: Duration,
}

impl LatencyStats {
    fn new(start_times: &[Instant], arrival_times: &[Instant]) -> Self {
        let mut latencies: Vec<Duration> =
            start_times.iter().zip(arrival_times).map(|(start, end)| *end - *start).collect();
        latencies.sort_unstable();
        let quantile =
            |fraction: f64| latencies[((latencies.len() - 1) as f64 * fraction) as usize];
        let elapsed = *arrival_times.iter().max().unwrap() - start_times[0];
        let rate = start_times.len() as f64 / elapsed.as_secs_f64();
        Self { rate, p50: quantile(0.5), p99: quantile(0.99), max: quantile(1.0) }
    }

    fn print(self, name: &str) {
        let ms = |time: Duration| time.as_secs_f64() * 1_000.0;
        let Self { rate, p50, p99, max } = self;
        println!("| {name} | {rate:.0} | {:.1} | {:.1} | {:.1} |", ms(p50), ms(p99), ms(max));
    }
}

fn main() {
    let filters: Vec<String> =
        std::env::args().skip(1).filter(|arg| !arg.starts_with('-')).collect();
    let is_selected =
        |name: &str| filters.is_empty() || filters.iter().any(|filter| filter == name);
    let runtime = tokio::runtime::Runtime::new().unwrap();
    println!("| | accepted/s | median, ms | p99, ms | slowest, ms |\n|---|---|---|---|---|");
    let mut missed_goals = Vec::new();
    if is_selected("beside") {
        missed_goals.extend(runtime.block_on(alertmanager::run()));
    }
    if is_selected("neighbours") {
        missed_goals.extend(runtime.block_on(neighbours::run()));
    }
    assert!(missed_goals.is_empty(), "{missed_goals:?}");
}
