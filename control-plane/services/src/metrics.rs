//! The catalogue of all metrics exposed by the control plane.
//!
//! Alerts and dashboards may only use the names defined here. `make references` generates
//! `docs/reference/metrics.md` from the catalogue.
//!
//! To add a metric, add a field to `Metrics` and register it in [`Metrics::new`], including the
//! unit in its name. Labels must have low cardinality, with their values listed in `labels.rs`.
//! Never use a monitor or an agent as a label.

mod catalogue;
mod guard;
pub mod labels;

pub use catalogue::Entry;
pub use guard::GaugeGuard;

use catalogue::Catalogue;
use prometheus::{
    Gauge, GaugeVec, Histogram, HistogramVec, IntCounter, IntCounterVec, IntGauge, IntGaugeVec,
    Registry, TextEncoder,
};

/// Histogram buckets for HTTP request durations, in seconds.
const REQUEST_BUCKETS: &[f64] =
    &[0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0];
/// Histogram buckets for background work, such as ingest commits and delivery attempts, in seconds.
const TASK_BUCKETS: &[f64] =
    &[0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0, 30.0, 60.0];
/// Histogram buckets for the delay until a notification is delivered, in seconds.
const NOTIFICATION_DELAY_BUCKETS: &[f64] =
    &[1.0, 2.5, 5.0, 10.0, 15.0, 30.0, 60.0, 120.0, 300.0, 900.0, 3600.0];

/// All of the control plane's metrics.
#[derive(Debug, Clone)]
pub struct Metrics {
    registry: Registry,
    entries: Vec<Entry>,

    /// HTTP requests served, labelled by `status`.
    pub http_requests_total: IntCounterVec,
    pub http_request_duration_seconds: Histogram,
    /// Rate-limited HTTP requests, labelled by the `limit` that was exceeded.
    pub http_requests_limited_total: IntCounterVec,

    /// Stored checks, labelled by `outcome`: `ok`, `degraded`, `fail`, `policy` or `unsupported`.
    pub monitor_checks_executed_total: IntCounterVec,
    pub ingest_batches_total: IntCounterVec,
    pub ingest_rows_total: IntCounterVec,
    pub ingest_commit_duration_seconds: Histogram,
    pub ingest_queue_batches: IntGauge,
    pub missed_slots_total: IntCounterVec,

    pub link_handshakes_total: IntCounterVec,
    pub link_agents_connected: IntGauge,
    pub link_refusals_total: IntCounterVec,
    pub assignment_updates_sent_total: IntCounter,
    pub enrollments_total: IntCounterVec,

    pub agents: IntGaugeVec,
    pub agents_outdated: IntGauge,
    pub scheduler_jobs_scheduled_total: IntCounter,
    pub planner_duration_seconds: Histogram,
    pub retention_rows_deleted_total: IntCounterVec,
    pub database_bytes: IntGauge,
    pub results_compacted_total: IntCounter,
    pub results_converted_total: IntCounter,
    pub conversion_monitors_left: IntGauge,

    pub confirmations_requested_total: IntCounter,
    pub confirmations_skipped_total: IntCounterVec,
    pub confirmation_orders_signed_total: IntCounter,
    pub confirmation_orders_sent_total: IntCounter,

    pub incidents_created_total: IntCounterVec,
    pub incidents_reached_total: IntCounterVec,
    pub incidents_open: IntGaugeVec,
    pub results_behind_seconds: IntGauge,
    pub correlator_duration_seconds: Histogram,
    pub notifications_processed_total: IntCounterVec,
    pub notifications_suppressed_total: IntCounterVec,
    pub incident_groups_total: IntCounterVec,
    pub agent_faults_total: IntCounterVec,

    pub notifier_notifications_sent_total: IntCounterVec,
    pub notifier_attempt_duration_seconds: HistogramVec,
    pub notification_delay_seconds: Histogram,
    pub deliveries_pending: IntGauge,
    pub deliveries_dead: IntGauge,

    pub backup_last_success_timestamp_seconds: IntGauge,
    pub backup_max_age_seconds: IntGauge,
    pub backup_failures_total: IntCounter,
    pub https_expiry_timestamp_seconds: IntGauge,
    pub acme_domains_failing: IntGauge,

    pub task_last_success_timestamp_seconds: GaugeVec,
    pub store_transactions_retried_total: IntCounterVec,
    pub start_timestamp_seconds: Gauge,
    pub build_info: GaugeVec,
}

impl Default for Metrics {
    fn default() -> Self {
        Self::new()
    }
}

impl Metrics {
    /// Registers all metrics in a new registry, initialised to zero.
    #[rustfmt::skip] // Keep one metric per line.
    pub fn new() -> Self {
        let mut c = Catalogue::default();
        Self {
            http_requests_total: c.counter_vec("http_requests_total", "Total HTTP requests, by status code.", [("status", labels::statuses())]),
            http_request_duration_seconds: c.histogram("http_request_duration_seconds", "Time from receiving the request headers to sending the response headers.", REQUEST_BUCKETS),
            http_requests_limited_total: c.counter_vec("hyperverge_http_requests_limited_total", "Requests rejected by rate limiting, by limit: token, address or memory.", [("limit", labels::enum_values::<labels::RequestLimit>())]),

            monitor_checks_executed_total: c.counter_vec("monitor_checks_executed_total", "Check results stored, by outcome.", [("outcome", labels::outcomes())]),
            ingest_batches_total: c.counter_vec("hyperverge_ingest_batches_total", "Result batches received from agents, by outcome: stored, duplicate or the reason for rejection.", [("outcome", labels::batch_outcomes())]),
            ingest_rows_total: c.counter_vec("hyperverge_ingest_rows_total", "Check results received from agents, by outcome: stored, duplicate or refused.", [("outcome", labels::enum_values::<labels::IngestOutcome>())]),
            ingest_commit_duration_seconds: c.histogram("hyperverge_ingest_commit_duration_seconds", "Time from receiving a result batch to committing it to the database.", TASK_BUCKETS),
            ingest_queue_batches: c.gauge("hyperverge_ingest_queue_batches", "Result batches waiting to be written to the database."),
            missed_slots_total: c.counter_vec("hyperverge_missed_slots_total", "Scheduled checks that agents missed, by reason.", [("reason", labels::missed_reasons())]),

            link_handshakes_total: c.counter_vec("hyperverge_link_handshakes_total", "Incoming agent connections, by result.", [("result", labels::enum_values::<labels::Handshake>())]),
            link_agents_connected: c.gauge("hyperverge_link_agents_connected", "Agents connected to this gateway."),
            link_refusals_total: c.counter_vec("hyperverge_link_refusals_total", "Agent requests rejected, by error code.", [("code", labels::rejection_codes())]),
            assignment_updates_sent_total: c.counter("hyperverge_link_sets_sent_total", "Monitor assignment updates sent to agents."),
            enrollments_total: c.counter_vec("hyperverge_enrollments_total", "Enrolment requests, by result.", [("result", labels::enum_values::<labels::Enrolment>())]),

            agents: c.gauge_vec("hyperverge_agents", "Number of agents, by state: enrolled (online), lost (offline), quarantined or revoked. All replicas report the same value.", ("state", labels::agent_states())),
            agents_outdated: c.gauge("hyperverge_agents_outdated", "Agents that are older than the control plane. All replicas of one version report the same value."),
            scheduler_jobs_scheduled_total: c.counter("scheduler_jobs_scheduled_total", "Monitor assignments created or moved to another agent."),
            planner_duration_seconds: c.histogram("hyperverge_planner_duration_seconds", "Time taken to assign monitors to agents, per run.", TASK_BUCKETS),
            retention_rows_deleted_total: c.counter_vec("hyperverge_retention_rows_deleted_total", "Rows deleted by the retention policy, by table.", [("table", labels::tables())]),
            database_bytes: c.gauge("hyperverge_database_bytes", "Database size in bytes."),
            results_compacted_total: c.counter("hyperverge_results_compacted_total", "Check results compacted for long-term storage."),
            results_converted_total: c.counter("hyperverge_results_converted_total", "Check results migrated from an older storage format."),
            conversion_monitors_left: c.gauge("hyperverge_conversion_monitors_left", "Monitors that still have results to migrate from an older storage format."),

            confirmations_requested_total: c.counter("hyperverge_bursts_asked_total", "Rounds of confirmation checks requested. Each round covers all of a monitor's regions."),
            confirmations_skipped_total: c.counter_vec("hyperverge_bursts_kept_back_total", "Initial failures for which confirmation checks were skipped, by reason.", [("reason", labels::confirmation_skip_reasons())]),
            confirmation_orders_signed_total: c.counter("hyperverge_burst_orders_signed_total", "Confirmation check requests signed."),
            confirmation_orders_sent_total: c.counter("hyperverge_burst_orders_sent_total", "Confirmation check requests sent to agents."),

            incidents_created_total: c.counter_vec("incidents_created_total", "Incidents opened, by scope.", [("scope", labels::scopes())]),
            incidents_reached_total: c.counter_vec("hyperverge_incidents_reached_total", "Incidents that reached each scope, counted once per incident and scope.", [("scope", labels::scopes())]),
            incidents_open: c.gauge_vec("hyperverge_incidents_open", "Unresolved incidents, by scope. All replicas report the same value.", ("scope", labels::scopes())),
            results_behind_seconds: c.gauge("hyperverge_results_behind_seconds", "Result ingestion lag of the slowest connected agent, in seconds. Up to 30 is normal. All replicas report the same value."),
            correlator_duration_seconds: c.histogram("hyperverge_correlator_duration_seconds", "Time taken to group incidents and plan notifications, per run.", TASK_BUCKETS),
            notifications_processed_total: c.counter_vec("hyperverge_page_intents_settled_total", "Pending alerts processed, by outcome: sent, nobody (not sent), joined (grouped) or folded (merged into another alert).", [("outcome", labels::enum_values::<labels::Settled>())]),
            notifications_suppressed_total: c.counter_vec("hyperverge_page_intents_held_total", "Alerts suppressed or delayed, by reason: silence, maintenance, parent, votes, notify_after or group.", [("reason", labels::suppression_reasons())]),
            incident_groups_total: c.counter_vec("hyperverge_incident_groups_total", "Incident groups created, by common cause.", [("cause", labels::causes())]),
            agent_faults_total: c.counter_vec("hyperverge_vantage_faults_total", "Times an agent or region was marked unreliable because its checks failed while other regions succeeded, or it lost its uplink.", [("subject", labels::fault_source_kinds())]),

            notifier_notifications_sent_total: c.counter_vec("notifier_notifications_sent_total", "Notification delivery attempts, by channel type and result.", [("kind", labels::channel_kinds()), ("result", labels::enum_values::<labels::Delivery>())]),
            notifier_attempt_duration_seconds: c.histogram_vec("hyperverge_notifier_attempt_duration_seconds", "Duration of notification delivery attempts.", ("kind", labels::channel_kinds()), TASK_BUCKETS),
            notification_delay_seconds: c.histogram("hyperverge_notifier_page_delay_seconds", "Time from queuing a notification to successful delivery.", NOTIFICATION_DELAY_BUCKETS),
            deliveries_pending: c.gauge("hyperverge_deliveries_pending", "Notifications queued or being sent. All replicas report the same value."),
            deliveries_dead: c.gauge("hyperverge_deliveries_dead", "Failed notifications that have not been resent or discarded. All replicas report the same value."),

            backup_last_success_timestamp_seconds: c.gauge("hyperverge_backup_last_success_timestamp_seconds", "Unix timestamp of the latest manual or scheduled backup, or 0 if there is none. Reported by schedulers."),
            backup_max_age_seconds: c.gauge("hyperverge_backup_max_age_seconds", "Age at which the latest backup is overdue, or 0 if backups are not scheduled."),
            backup_failures_total: c.counter("hyperverge_backup_failures_total", "Scheduled backup attempts that failed."),
            https_expiry_timestamp_seconds: c.gauge("hyperverge_https_expiry_timestamp_seconds", "Unix timestamp at which the first of the control plane's own certificates expires, or 0 if it has none."),
            acme_domains_failing: c.gauge("hyperverge_acme_domains_failing", "Domains whose latest certificate order failed."),

            task_last_success_timestamp_seconds: c.lazy_gauge_vec("hyperverge_task_last_success_timestamp_seconds", "Unix timestamp of each background task's last successful run.", &["task"], "0 would say that it last ran in 1970"),
            store_transactions_retried_total: c.counter_vec("hyperverge_store_transactions_retried_total", "Database transactions retried after a conflict, by component.", [("part", labels::enum_values::<labels::RetrySource>())]),
            start_timestamp_seconds: c.float_gauge("hyperverge_start_timestamp_seconds", "Process start time, as a Unix timestamp."),
            build_info: c.lazy_gauge_vec("hyperverge_build_info", "Build information, exposed as labels. The value is always 1.", &["version", "roles"], "the process sets it as it starts"),

            registry: c.registry,
            entries: c.entries,
        }
    }

    /// Records the process's start time, version and roles.
    pub fn set_process_info(&self, roles: &[&str]) {
        self.start_timestamp_seconds
            .set(hyperverge_control_base::clock::wall().as_millis() as f64 / 1000.0);
        let labels = [env!("CARGO_PKG_VERSION"), &roles.join(",")];
        self.build_info.with_label_values(&labels).set(1.0);
    }

    /// Renders the metrics in the Prometheus text format, for `/metrics`.
    pub fn render(&self) -> Result<String, prometheus::Error> {
        TextEncoder::new().encode_to_string(&self.registry.gather())
    }

    /// Returns the description of each metric, in registration order.
    pub fn entries(&self) -> &[Entry] {
        &self.entries
    }
}

/// Returns the Markdown table that `hyperverge-control-plane metrics` prints.
pub fn documentation() -> String {
    let mut page = String::from("| metric | kind | labels | description |\n|---|---|---|---|\n");
    for Entry { name, kind, labels, help, .. } in Metrics::new().entries() {
        let labels = labels.iter().map(|label| format!("`{label}`")).collect::<Vec<_>>().join(" ");
        page.push_str(&format!("| `{name}` | {kind} | {labels} | {help} |\n"));
    }
    page
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn metrics_are_exported_from_startup_unless_marked_lazy() {
        let metrics = Metrics::new();
        let text = metrics.render().expect("written");
        for Entry { name, labels, lazy_reason, .. } in metrics.entries() {
            let prefixes = [format!("{name}{{"), format!("{name}_bucket{{"), format!("{name} ")];
            let is_present =
                text.lines().any(|line| prefixes.iter().any(|prefix| line.starts_with(prefix)));
            let is_lazy = lazy_reason.is_some_and(|reason| !reason.is_empty());
            assert_eq!(
                is_present, !is_lazy,
                "{name} {labels:?}: series from the start, or why not"
            );
        }

        let notification_series =
            text.lines().filter(|line| line.starts_with("notifier_notifications_sent_total"));
        assert!(notification_series.count() > 4, "each kind of channel has each result: {text}");
    }

    #[test]
    fn legacy_metric_names_are_preserved() {
        let metrics = Metrics::new();
        metrics.http_requests_total.with_label_values(&["200"]).inc();
        metrics.http_request_duration_seconds.observe(0.1);
        metrics.monitor_checks_executed_total.with_label_values(&["ok"]).inc();
        metrics.scheduler_jobs_scheduled_total.inc();
        metrics.incidents_created_total.with_label_values(&["global"]).inc();
        metrics.notifier_notifications_sent_total.with_label_values(&["webhook", "accepted"]).inc();

        let text = metrics.render().unwrap();
        for line in [
            "http_requests_total{status=\"200\"} 1",
            "http_request_duration_seconds_count 1",
            "monitor_checks_executed_total{outcome=\"ok\"} 1",
            "scheduler_jobs_scheduled_total 1",
            "incidents_created_total{scope=\"global\"} 1",
            "notifier_notifications_sent_total{kind=\"webhook\",result=\"accepted\"} 1",
        ] {
            assert!(text.lines().any(|actual| actual == line), "{line} is missing");
        }
    }
}
