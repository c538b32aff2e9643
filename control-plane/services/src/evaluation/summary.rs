//! What evaluations changed, for metrics and for tasks to wake after the commit.

use crate::metrics::Metrics;
use crate::spans::IncidentEvent;
use hyperverge_control_core::correlation::Scope;
use hyperverge_control_core::incident::{Change, EventKind};
use hyperverge_logging::info;

/// What one or more evaluations changed.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct EvaluationSummary {
    /// The scopes of opened incidents.
    pub opened: Vec<Scope>,
    /// Scopes that open incidents reached for the first time.
    pub reached: Vec<Scope>,
    /// Pending notifications that were written. The correlator must handle them.
    pub intents: usize,
    /// Verdicts that changed.
    pub verdicts: usize,
    /// The changes of monitors' incidents, for their spans.
    pub events: Vec<IncidentEvent>,
}

impl EvaluationSummary {
    /// Adds what another step changed.
    pub fn add(&mut self, other: Self) {
        self.opened.extend(other.opened);
        self.reached.extend(other.reached);
        self.intents += other.intents;
        self.verdicts += other.verdicts;
        self.events.extend(other.events);
    }

    /// Adds and logs one change of an incident.
    pub fn note(&mut self, subject: &str, change: &Change) {
        self.opened.extend((change.kind() == EventKind::Opened).then_some(change.scope));
        self.intents += usize::from(change.intent.is_some());
        info!(
            subject, kind = %change.kind(), verdict = %change.verdict, scope = %change.scope,
            summary = change.summary, "incident changed"
        );
    }

    /// Counts the incidents in the metrics. Call this after the commit.
    pub fn count(&self, metrics: &Metrics) {
        for scope in &self.opened {
            metrics.incidents_created_total.with_label_values(&[scope.as_str()]).inc();
        }
        for scope in self.opened.iter().chain(&self.reached) {
            metrics.incidents_reached_total.with_label_values(&[scope.as_str()]).inc();
        }
    }
}
