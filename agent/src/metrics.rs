//! The agent's Prometheus metrics.
//!
//! Labels have low cardinality, and never identify a monitor or target. Every series is initialised
//! to 0 at startup, because `increase()` misses the event that creates a series.
//!
//! To add a metric, add a field and register it in [`Metrics::new`], including the unit in its
//! name. Then run `make references`.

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
const DURATION_BUCKETS: &[f64] =
    &[0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0, 30.0];

/// Handles to all of the agent's metrics.
#[derive(Debug)]
pub struct Metrics {
    registry: Registry,
    checks: CheckMetrics,
    pub probes_in_flight: IntGauge,
    /// Labelled by `reason`: `overload`, `suspend`, `stopped` or `spool_full`.
    pub missed_slots_total: IntCounterVec,
    pub missed_slots_dropped_total: IntCounter,
    pub assignments: IntGauge,
    pub assignment_set_version: IntGauge,
    pub assignment_sets_rejected_total: IntCounter,
    /// Labelled by `result`: `taken` if accepted, otherwise the reason for rejection.
    pub confirmation_requests_total: IntCounterVec,
    pub link_up: IntGauge,
    pub link_connects_total: IntCounter,
    pub spool: SpoolMetrics,
}

/// Metrics updated by every check. Labels are resolved once at startup, because a lookup per check
/// would be costly at 10,000 checks per second.
#[derive(Debug)]
struct CheckMetrics {
    /// Indexed by [`outcome_index`].
    executed_total: [IntCounter; OUTCOMES.len()],
    duration: Histogram,
    /// One histogram for each entry in [`PHASES`].
    phases: [Histogram; PHASES.len()],
}

/// Values of the `outcome` label.
const OUTCOMES: [&str; 5] = ["ok", "degraded", "fail", "policy", "unsupported"];
/// Values of the `phase` label.
const PHASES: [&str; 5] = ["resolve", "connect", "tls", "processing", "transfer"];

/// The `result` label for an accepted confirmation request. Most other values come from
/// [`ConfirmationError`].
pub const CONFIRMATION_ACCEPTED: &str = "taken";
pub const CONFIRMATION_FORGED: &str = "forged";

/// The `kind` label for a successful check result that was dropped.
pub const DROPPED_SUCCESS: &str = "success";
/// The `kind` label for a dropped check result that was not an ordinary success.
pub const DROPPED_FAILURE: &str = "failure";
/// The `kind` label for a result that was dropped because too many rows were waiting for a batch.
pub const DROPPED_BUFFER_FULL: &str = "waiting";

/// Metrics for the on-disk result spool.
#[derive(Debug)]
pub struct SpoolMetrics {
    /// Number of batches written to disk, labelled by upload queue (`lane`): `live` or `backlog`.
    pub batches_sealed_total: IntCounterVec,
    /// Number of batches that the control plane has acknowledged, labelled by upload queue
    /// (`lane`).
    pub batches_acknowledged_total: IntCounterVec,
    pub results_rejected_total: IntCounter,
    /// Labelled by `kind`: `success`, `failure` or `waiting`.
    pub results_dropped_total: IntCounterVec,
    pub bytes: IntGauge,
    /// Number of unacknowledged batches, labelled by upload queue (`lane`).
    pub batches: IntGaugeVec,
    pub corrupt_records_total: IntCounter,
}

fn register<C: Collector + Clone + 'static>(
    registry: &Registry,
    collector: prometheus::Result<C>,
) -> C {
    let metric = collector.expect("names and labels are constants, checked by a test");
    registry.register(Box::new(metric.clone())).expect("a name stands once in the catalogue");
    metric
}

fn counter(registry: &Registry, name: &str, help: &str) -> IntCounter {
    register(registry, IntCounter::new(name, help))
}

/// Registers a labelled counter, and initialises a series for each label value.
fn counter_vec(
    registry: &Registry,
    name: &str,
    label: &str,
    values: &[&str],
    help: &str,
) -> IntCounterVec {
    let metric = register(registry, IntCounterVec::new(Opts::new(name, help), &[label]));
    values.iter().for_each(|value| drop(metric.with_label_values(&[*value])));
    metric
}

fn gauge(registry: &Registry, name: &str, help: &str) -> IntGauge {
    register(registry, IntGauge::new(name, help))
}

fn gauge_vec(
    registry: &Registry,
    name: &str,
    label: &str,
    values: &[&str],
    help: &str,
) -> IntGaugeVec {
    let metric = register(registry, IntGaugeVec::new(Opts::new(name, help), &[label]));
    values.iter().for_each(|value| drop(metric.with_label_values(&[*value])));
    metric
}

/// Maps enum variants to their label values.
fn label_values<E: Copy>(
    variants: &[E],
    to_label: impl Fn(E) -> &'static str,
) -> Vec<&'static str> {
    variants.iter().map(|variant| to_label(*variant)).collect()
}

fn duration_histogram(registry: &Registry, name: &str, help: &str) -> Histogram {
    let options = HistogramOpts::new(name, help).buckets(DURATION_BUCKETS.to_vec());
    register(registry, Histogram::with_opts(options))
}

fn duration_histogram_vec(
    registry: &Registry,
    name: &str,
    label: &str,
    help: &str,
) -> HistogramVec {
    let options = HistogramOpts::new(name, help).buckets(DURATION_BUCKETS.to_vec());
    register(registry, HistogramVec::new(options, &[label]))
}

impl Metrics {
    /// Creates and registers all metrics.
    pub fn new() -> Self {
        let registry = Registry::new();
        let r = &registry;
        let mut confirmation_results =
            label_values(ConfirmationError::VARIANTS, ConfirmationError::as_str);
        confirmation_results.extend([CONFIRMATION_ACCEPTED, CONFIRMATION_FORGED]);
        Self {
            checks: CheckMetrics::new(r),
            probes_in_flight: gauge(r, "agent_probes_in_flight", "Checks currently running."),
            missed_slots_total: counter_vec(
                r,
                "agent_missed_slots_total",
                "reason",
                &label_values(MissedReason::VARIANTS, MissedReason::as_str),
                "Scheduled checks that did not run.",
            ),
            missed_slots_dropped_total: counter(
                r,
                "agent_missed_slots_forgotten_total",
                "Missed checks that were not reported because the queue was full.",
            ),
            assignments: gauge(r, "agent_assignments", "Monitors assigned to this agent."),
            assignment_set_version: gauge(
                r,
                "agent_assignment_set_version",
                "Version of the current monitor assignments, or 0 if there are none.",
            ),
            assignment_sets_rejected_total: counter(
                r,
                "agent_assignment_sets_refused_total",
                "Assignment updates rejected as forged, corrupt or outdated.",
            ),
            confirmation_requests_total: counter_vec(
                r,
                "agent_burst_orders_total",
                "result",
                &confirmation_results,
                "Requests for confirmation checks, by result.",
            ),
            link_up: gauge(r, "agent_link_up", "1 if connected to the control plane, otherwise 0."),
            link_connects_total: counter(
                r,
                "agent_link_connects_total",
                "Successful handshakes with the control plane.",
            ),
            spool: SpoolMetrics::new(r),
            registry,
        }
    }

    /// Records the outcome and timings of a finished check.
    pub fn observe(&self, observation: &Observation, elapsed: Duration) {
        self.checks.executed_total[outcome_index(observation.outcome)].inc();
        self.checks.duration.observe(elapsed.as_secs_f64());

        let phases = &observation.phases;
        let durations =
            [phases.resolve, phases.connect, phases.tls, phases.processing, phases.transfer];
        for (histogram, phase) in self.checks.phases.iter().zip(durations) {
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
    fn new(registry: &Registry) -> Self {
        let executed = counter_vec(
            registry,
            "monitor_checks_executed_total",
            "outcome",
            &OUTCOMES,
            "Completed checks, by outcome.",
        );
        let phases = duration_histogram_vec(
            registry,
            "probe_http_duration_seconds",
            "phase",
            "Duration of each check phase, across all monitors.",
        );
        Self {
            executed_total: OUTCOMES.map(|outcome| executed.with_label_values(&[outcome])),
            duration: duration_histogram(
                registry,
                "probe_duration_seconds",
                "Total duration of each check, across all monitors.",
            ),
            phases: PHASES.map(|phase| phases.with_label_values(&[phase])),
        }
    }
}

impl SpoolMetrics {
    fn new(registry: &Registry) -> Self {
        let lanes = label_values(&Lane::ALL, Lane::as_str);
        Self {
            batches_sealed_total: counter_vec(
                registry,
                "agent_batches_sealed_total",
                "lane",
                &lanes,
                "Result batches written to disk, by lane: live (current results) or backlog \
                 (results buffered while disconnected).",
            ),
            batches_acknowledged_total: counter_vec(
                registry,
                "agent_batches_acknowledged_total",
                "lane",
                &lanes,
                "Result batches acknowledged by the control plane, by lane: live or backlog.",
            ),
            results_rejected_total: counter(
                registry,
                "agent_results_refused_total",
                "Results rejected by the control plane.",
            ),
            results_dropped_total: counter_vec(
                registry,
                "agent_results_folded_total",
                "kind",
                &[DROPPED_SUCCESS, DROPPED_FAILURE, DROPPED_BUFFER_FULL],
                "Results dropped, and only counted, because the result buffer was full.",
            ),
            bytes: gauge(
                registry,
                "agent_spool_bytes",
                "Size of the on-disk result buffer, in bytes.",
            ),
            batches: gauge_vec(
                registry,
                "agent_spool_batches",
                "lane",
                &lanes,
                "Result batches awaiting acknowledgement, by lane: live or backlog.",
            ),
            corrupt_records_total: counter(
                registry,
                "agent_spool_corrupt_records_total",
                "Corrupt records found in the result buffer.",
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
fn outcome_index(outcome: Outcome) -> usize {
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
    fn finished_check_updates_counter_and_histogram() {
        let metrics = Metrics::new();
        let observation = Observation::new(Outcome::Ok, None, "");
        metrics.observe(&observation, Duration::from_millis(3));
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
        for line in include_str!("../../testing/scenarios/released/names/agent-metrics.txt").lines()
        {
            let fields: Vec<_> = line.split(' ').collect();
            let name = fields[0];
            let kind = fields[1];
            assert!(text.contains(&format!("# TYPE {name} {kind}\n")), "{line} is gone");
            let Some(label) = fields.get(2) else { continue };
            let samples = [format!("\n{name}{{{label}="), format!("\n{name}_bucket{{{label}=")];
            assert!(samples.iter().any(|sample| text.contains(sample)), "{line} lost its label");
        }
    }
}
