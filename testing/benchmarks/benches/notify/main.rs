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

mod beside;
mod neighbours;
mod receiver;
#[path = "../../../../control-plane/services/tests/support/stage.rs"]
#[expect(dead_code, reason = "it does more than this needs")]
mod stage;

use hyperverge_control_base::clock;
use std::time::{Duration, Instant};

/// Interval between batches of events. The batch size depends on the rate.
const TICK: Duration = Duration::from_millis(10);

fn number(name: &str, usual: usize) -> usize {
    std::env::var(name).map_or(usual, |text| text.parse().unwrap())
}

/// Generates a fixed number of events at a constant rate.
struct Load {
    rate: usize,
    events: usize,
}

impl Load {
    fn new(rate: usize) -> Self {
        Self { rate, events: rate * number("SECONDS_EACH", 20) }
    }

    /// Calls `send` with the event numbers due in each tick. Returns each event's start time.
    async fn run(&self, mut send: impl AsyncFnMut(Vec<usize>)) -> Vec<Instant> {
        let mut ticks = tokio::time::interval(TICK);
        let (began, mut starts) = (clock::monotonic(), Vec::with_capacity(self.events));
        while starts.len() < self.events {
            ticks.tick().await;
            let due = (began.elapsed().as_secs_f64() * self.rate as f64) as usize + 1;
            let some: Vec<usize> = (starts.len()..due.min(self.events)).collect();
            starts.resize(starts.len() + some.len(), clock::monotonic());
            if !some.is_empty() {
                send(some).await;
            }
        }
        starts
    }
}

/// Throughput and latency of a run in which all events were delivered.
#[derive(Debug, Clone, Copy)]
struct Measured {
    rate: f64,
    p50: Duration,
    p99: Duration,
    most: Duration,
}

impl Measured {
    fn of(starts: &[Instant], arrived: &[Instant]) -> Self {
        let mut took: Vec<Duration> =
            starts.iter().zip(arrived).map(|(start, end)| *end - *start).collect();
        took.sort_unstable();
        let at = |share: f64| took[((took.len() - 1) as f64 * share) as usize];
        let whole = *arrived.iter().max().unwrap() - starts[0];
        let rate = starts.len() as f64 / whole.as_secs_f64();
        Self { rate, p50: at(0.5), p99: at(0.99), most: at(1.0) }
    }

    fn print(self, name: &str) {
        let ms = |time: Duration| time.as_secs_f64() * 1_000.0;
        let Self { rate, p50, p99, most } = self;
        println!("| {name} | {rate:.0} | {:.1} | {:.1} | {:.1} |", ms(p50), ms(p99), ms(most));
    }
}

fn main() {
    let wanted: Vec<String> =
        std::env::args().skip(1).filter(|arg| !arg.starts_with('-')).collect();
    let is_wanted = |name: &str| wanted.is_empty() || wanted.iter().any(|one| one == name);
    let runtime = tokio::runtime::Runtime::new().unwrap();
    println!("| | accepted/s | median, ms | p99, ms | slowest, ms |\n|---|---|---|---|---|");
    let mut missed = Vec::new();
    if is_wanted("beside") {
        missed.extend(runtime.block_on(beside::run()));
    }
    if is_wanted("neighbours") {
        missed.extend(runtime.block_on(neighbours::run()));
    }
    assert!(missed.is_empty(), "{missed:?}");
}
