//! From an event to the webhook that accepted it.
//!
//! `beside` sends the same events to Prometheus Alertmanager and to our outbox, one after the other in one run.
//! Alertmanager gets them by its API and keeps them in memory; ours are committed before they are sent, and their
//! outcome after.
//!
//! `neighbours` has two good receivers beside one that hangs, one that trickles, one that answers 10 MB and one that
//! wants everybody to wait.
//!
//! `RATE` (1000) events a second beside Alertmanager, for `SECONDS_EACH` (20). The run fails if a goal is missed.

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

/// Events are made this often, as many at a time as the rate asks for.
const TICK: Duration = Duration::from_millis(10);

fn number(name: &str, usual: usize) -> usize {
    std::env::var(name).map_or(usual, |text| text.parse().unwrap())
}

/// When each event began and how many there are in a tick.
struct Load {
    rate: usize,
    events: usize,
}

impl Load {
    fn new(rate: usize) -> Self {
        Self { rate, events: rate * number("SECONDS_EACH", 20) }
    }

    /// Calls `send` with the numbers of each tick's events; when each event began.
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

/// Rate, median, p99 and the slowest of events that all arrived.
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
