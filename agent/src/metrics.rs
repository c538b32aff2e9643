//! The agent's Prometheus metrics.
//!
//! Labels have low cardinality, and never identify a monitor or target. Every series is initialised
//! to 0 at startup, because `increase()` misses the event that creates a series.
//!
//! To add a metric, add a field and register it in [`Metrics::new`], including the unit in its
//! name.

use hyperverge_agent_core::Lane;
use hyperverge_agent_core::missed::MissedReason;
use hyperverge_agent_core::schedule::ConfirmationError;
use hyperverge_protocol::outcome::{Observation, Outcome};
use prometheus::core::Collector;
use prometheus::{
    Histogram, HistogramOpts, HistogramVec, IntCounter, IntCounterVec, IntGauge, IntGaugeVec, Opts,
    Registry, TextEncoder,
};
use std::time::Duration;
use strum::VariantArray;

/// Histogram buckets for check and phase durations, in seconds.
const PROBE_SECONDS: &[f64] =
    &[0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0, 30.0];

/// Handles to all of the agent's metrics.
#[derive(Debug)]
pub struct Metrics {
    registry: Registry,
    checks: CheckMetrics,
    pub probes_in_flight: IntGauge,
    /// Labelled by `reason`: `overload`, `suspend`, `stopped` or `spool_full`.
    pub missed_slots_total: IntCounterVec,
    pub missed_slots_forgotten_total: IntCounter,
    pub assignments: IntGauge,
    pub assignment_set_version: IntGauge,
    pub assignment_sets_refused_total: IntCounter,
    /// Labelled by `result`: `taken` if accepted, otherwise the reason for rejection.
    pub burst_orders_total: IntCounterVec,
    pub link_up: IntGauge,
    pub link_connects_total: IntCounter,
    pub spool: SpoolMetrics,
}

/// Metrics updated by every check. Labels are resolved once at startup, because a lookup per check
/// would be costly at 10,000 checks per second.
#[derive(Debug)]
struct CheckMetrics {
    /// Indexed by [`outcome_index`].
    executed: [IntCounter; OUTCOMES.len()],
    duration: Histogram,
    /// One histogram for each entry in [`PHASES`].
    phases: [Histogram; PHASES.len()],
}

/// Values of the `outcome` label.
const OUTCOMES: [&str; 5] = ["ok", "degraded", "fail", "policy", "unsupported"];
/// Values of the `phase` label.
const PHASES: [&str; 5] = ["resolve", "connect", "tls", "processing", "transfer"];

/// The `result` label for an accepted confirmation order. Most other values come from
/// [`ConfirmationError`].
pub const BURST_TAKEN: &str = "taken";
pub const BURST_FORGED: &str = "forged";

/// The `kind` label for a dropped routine success.
pub const FOLDED_SUCCESS: &str = "success";
/// The `kind` label for a dropped result that was not a routine success.
pub const FOLDED_FAILURE: &str = "failure";
/// The `kind` label for a result that was dropped because too many rows were waiting for a batch.
pub const FOLDED_WAITING: &str = "waiting";

/// Metrics for the on-disk result spool.
#[derive(Debug)]
pub struct SpoolMetrics {
    /// Labelled by `lane`: `live` or `backlog`.
    pub batches_sealed_total: IntCounterVec,
    /// Labelled by `lane`.
    pub batches_acknowledged_total: IntCounterVec,
    pub results_refused_total: IntCounter,
    /// Labelled by `kind`: `success`, `failure` or `waiting`.
    pub results_folded_total: IntCounterVec,
    pub bytes: IntGauge,
    /// Number of unacknowledged batches, labelled by `lane`.
    pub batches: IntGaugeVec,
    pub corrupt_records_total: IntCounter,
}

fn add<C: Collector + Clone + 'static>(registry: &Registry, made: prometheus::Result<C>) -> C {
    let metric = made.expect("names and labels are constants, checked by a test");
    registry.register(Box::new(metric.clone())).expect("a name stands once in the catalogue");
    metric
}

fn counter(registry: &Registry, name: &str, help: &str) -> IntCounter {
    add(registry, IntCounter::new(name, help))
}

/// Registers a labelled counter, and initialises a series for each label value.
fn counters(
    registry: &Registry,
    name: &str,
    (label, words): (&str, &[&str]),
    help: &str,
) -> IntCounterVec {
    let metric = add(registry, IntCounterVec::new(Opts::new(name, help), &[label]));
    words.iter().for_each(|word| drop(metric.with_label_values(&[*word])));
    metric
}

fn gauge(registry: &Registry, name: &str, help: &str) -> IntGauge {
    add(registry, IntGauge::new(name, help))
}

fn gauges(
    registry: &Registry,
    name: &str,
    (label, words): (&str, &[&str]),
    help: &str,
) -> IntGaugeVec {
    let metric = add(registry, IntGaugeVec::new(Opts::new(name, help), &[label]));
    words.iter().for_each(|word| drop(metric.with_label_values(&[*word])));
    metric
}

/// Maps enum variants to their label values.
fn words<E: Copy>(variants: &[E], word: impl Fn(E) -> &'static str) -> Vec<&'static str> {
    variants.iter().map(|variant| word(*variant)).collect()
}

fn seconds(registry: &Registry, name: &str, help: &str) -> Histogram {
    let options = HistogramOpts::new(name, help).buckets(PROBE_SECONDS.to_vec());
    add(registry, Histogram::with_opts(options))
}

fn seconds_by(registry: &Registry, name: &str, label: &str, help: &str) -> HistogramVec {
    let options = HistogramOpts::new(name, help).buckets(PROBE_SECONDS.to_vec());
    add(registry, HistogramVec::new(options, &[label]))
}

impl Metrics {
    /// Creates and registers all metrics.
    pub fn new() -> Self {
        let registry = Registry::new();
        let r = &registry;
        let mut bursts = words(ConfirmationError::VARIANTS, ConfirmationError::as_str);
        bursts.extend([BURST_TAKEN, BURST_FORGED]);
        Self {
            checks: CheckMetrics::new(r),
            probes_in_flight: gauge(r, "agent_probes_in_flight", "Checks that run."),
            missed_slots_total: counters(
                r,
                "agent_missed_slots_total",
                ("reason", &words(MissedReason::VARIANTS, MissedReason::as_str)),
                "Slots without a result.",
            ),
            missed_slots_forgotten_total: counter(
                r,
                "agent_missed_slots_forgotten_total",
                "Missed checks that are not reported, because too many reports wait.",
            ),
            assignments: gauge(r, "agent_assignments", "Monitors assigned to this agent."),
            assignment_set_version: gauge(
                r,
                "agent_assignment_set_version",
                "Version of the assignments in use; 0 without any.",
            ),
            assignment_sets_refused_total: counter(
                r,
                "agent_assignment_sets_refused_total",
                "Assignment sets refused as forged, damaged or outdated.",
            ),
            burst_orders_total: counters(
                r,
                "agent_burst_orders_total",
                ("result", &bursts),
                "Requests for confirmation checks, by result.",
            ),
            link_up: gauge(r, "agent_link_up", "1 while a session is established."),
            link_connects_total: counter(
                r,
                "agent_link_connects_total",
                "Handshakes that succeeded.",
            ),
            spool: SpoolMetrics::new(r),
            registry,
        }
    }

    /// Records the outcome and timings of a finished check.
    pub fn observe(&self, observation: &Observation, took: Duration) {
        self.checks.executed[outcome_place(observation.outcome)].inc();
        self.checks.duration.observe(took.as_secs_f64());

        let phases = &observation.phases;
        let took = [phases.resolve, phases.connect, phases.tls, phases.processing, phases.transfer];
        for (histogram, phase) in self.checks.phases.iter().zip(took) {
            if let Some(phase) = phase {
                histogram.observe(phase.as_secs_f64());
            }
        }
    }

    /// Renders the metrics in the Prometheus text format.
    pub fn render(&self) -> String {
        TextEncoder::new().encode_to_string(&self.registry.gather()).unwrap_or_default()
    }
}

impl CheckMetrics {
    fn new(r: &Registry) -> Self {
        let help = "Checks that ended, by outcome.";
        let executed = counters(r, "monitor_checks_executed_total", ("outcome", &OUTCOMES), help);
        let help = "Phases of checks.";
        let phases = seconds_by(r, "probe_http_duration_seconds", "phase", help);
        Self {
            executed: OUTCOMES.map(|outcome| executed.with_label_values(&[outcome])),
            duration: seconds(r, "probe_duration_seconds", "Whole checks."),
            phases: PHASES.map(|phase| phases.with_label_values(&[phase])),
        }
    }
}

impl SpoolMetrics {
    fn new(r: &Registry) -> Self {
        let lanes = words(&Lane::ALL, Lane::as_str);
        Self {
            batches_sealed_total: counters(
                r,
                "agent_batches_sealed_total",
                ("lane", &lanes),
                "Batches made durable.",
            ),
            batches_acknowledged_total: counters(
                r,
                "agent_batches_acknowledged_total",
                ("lane", &lanes),
                "Batches stored.",
            ),
            results_refused_total: counter(
                r,
                "agent_results_refused_total",
                "Rows refused at ingest.",
            ),
            results_folded_total: counters(
                r,
                "agent_results_folded_total",
                ("kind", &[FOLDED_SUCCESS, FOLDED_FAILURE, FOLDED_WAITING]),
                "Results replaced by counts to stay within the spool's limits.",
            ),
            bytes: gauge(r, "agent_spool_bytes", "Bytes of the spool's segment files."),
            batches: gauges(
                r,
                "agent_spool_batches",
                ("lane", &lanes),
                "Batches that wait, by lane.",
            ),
            corrupt_records_total: counter(
                r,
                "agent_spool_corrupt_records_total",
                "Damaged spool records.",
            ),
        }
    }
}

impl Default for Metrics {
    fn default() -> Self {
        Self::new()
    }
}

/// Returns the index of `outcome` in [`OUTCOMES`].
fn outcome_place(outcome: Outcome) -> usize {
    match outcome {
        Outcome::Ok => 0,
        Outcome::Degraded => 1,
        Outcome::Fail => 2,
        Outcome::Policy => 3,
        Outcome::Unsupported => 4,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_check_is_counted() {
        let metrics = Metrics::new();
        let seen = Observation::new(Outcome::Ok, None, "");
        metrics.observe(&seen, Duration::from_millis(3));
        let text = metrics.render();
        assert!(text.contains("monitor_checks_executed_total{outcome=\"ok\"} 1"), "{text}");
        assert!(text.contains("probe_duration_seconds_count 1"), "{text}");
    }

    /// Each line of the fixture lists a metric's name, type and label. Dashboards depend on these,
    /// and `increase()` needs every series to exist from startup.
    #[test]
    fn released_metrics_keep_their_names_kinds_and_labels() {
        let metrics = Metrics::new();
        let text = metrics.render();
        for line in include_str!("../../testing/scenarios/released/agent-metrics.txt").lines() {
            let words: Vec<_> = line.split(' ').collect();
            let (name, kind) = (words[0], words[1]);
            assert!(text.contains(&format!("# TYPE {name} {kind}\n")), "{line} is gone");
            let Some(label) = words.get(2) else { continue };
            let samples = [format!("\n{name}{{{label}="), format!("\n{name}_bucket{{{label}=")];
            assert!(samples.iter().any(|sample| text.contains(sample)), "{line} lost its label");
        }
    }
}
