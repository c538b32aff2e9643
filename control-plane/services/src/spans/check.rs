//! Builds the spans for a stored check: its phases, its ingestion and any incident changes.
//!
//! The spans include monitor and region names, which need a database lookup, so they are built in
//! batches outside the ingest path.

use super::span::Span;
use super::{Exporter, IncidentEvent};
use crate::limits::MAX_QUEUED_SPAN_CHECKS;
use hyperverge_api_types::OpenEnum;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::results::NewResult;
use hyperverge_control_core::time::TimestampMicros;
use hyperverge_control_store::results::Origin;
use hyperverge_control_store::{Store, StoreError, history, spans};
use hyperverge_protocol::outcome::Outcome;
use hyperverge_protocol::trace_context::TraceContext;
use opentelemetry::trace::SpanKind;
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use tracing::debug;
use uuid::Uuid;

const PHASES: [&str; 5] = ["resolve", "connect", "tls", "processing", "transfer"];

type NamesById = BTreeMap<Uuid, String>;

#[derive(Debug)]
pub(super) struct TracedCheck {
    pub(super) context: TraceContext,
    pub(super) origin: Origin,
    pub(super) row: NewResult,
    /// Start and end time of the transaction that stored the check.
    pub(super) ingest_time: Range<SystemTime>,
    pub(super) events: Vec<IncidentEvent>,
}

#[derive(Debug, Default)]
pub(super) struct PendingChecks(Mutex<Vec<TracedCheck>>);

impl PendingChecks {
    /// Queues a check for export, or drops it if the queue is full.
    pub(super) fn push(&self, check: TracedCheck) {
        let limit = if check.events.is_empty() {
            MAX_QUEUED_SPAN_CHECKS
        } else {
            2 * MAX_QUEUED_SPAN_CHECKS
        };
        let mut pending = self.lock();
        if pending.len() < limit {
            pending.push(check);
        }
    }

    fn lock(&self) -> MutexGuard<'_, Vec<TracedCheck>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Exporter {
    /// Builds the spans for all pending checks and queues them for export.
    pub async fn export_checks(&self, store: &Store) {
        let mut checks = std::mem::take(&mut *self.checks.lock());
        if checks.is_empty() {
            return;
        }

        let names = load_names(store, &checks).await.unwrap_or_else(|error| {
            debug!(%error, "failed to load monitor and region names for OpenTelemetry spans");
            NamesById::new()
        });

        // Export checks with incident events first, because later spans are dropped if the queue
        // fills up.
        checks.sort_by_key(|check| check.events.is_empty());
        for check in checks {
            check.export_root(self, &names);
            check.export_phases(self);
            check.export_ingest(self);
        }
    }
}

async fn load_names(store: &Store, checks: &[TracedCheck]) -> Result<NamesById, StoreError> {
    let mut monitors: BTreeMap<OrganisationId, Vec<MonitorId>> = BTreeMap::new();
    for check in checks {
        monitors.entry(check.origin.organisation_id).or_default().push(check.row.monitor_id);
    }

    let mut tx = store.read().await?;
    let mut names = NamesById::new();
    for (organisation_id, ids) in monitors {
        names.extend(spans::load_names(&mut tx, organisation_id, ids).await?);
    }
    Ok(names)
}

impl TracedCheck {
    fn export_root(&self, exporter: &Exporter, names: &NamesById) {
        let Self { origin, row, .. } = self;
        let outcome = history::decode_outcome(row.outcome);
        Span::new("check", self.context, None, system_time_from_micros(row.started))
            .kind(SpanKind::Client)
            .with_attribute("hyperverge.organisation.id", origin.organisation_id.to_string())
            .with_attribute("hyperverge.monitor.id", row.monitor_id.to_string())
            .with_optional_attribute(
                "hyperverge.monitor.name",
                names.get(&row.monitor_id.as_uuid()).cloned(),
            )
            .with_optional_attribute(
                "hyperverge.region",
                names.get(&origin.region_id.as_uuid()).cloned(),
            )
            .with_attribute("hyperverge.agent.id", origin.agent_id.clone())
            .with_attribute("hyperverge.check.confirmation", row.confirmation_index > 0)
            .with_attribute("hyperverge.check.outcome", OpenEnum::from(outcome).to_string())
            .with_optional_attribute("hyperverge.check.reason", row.reason.clone())
            .with_optional_attribute("hyperverge.check.status", row.status)
            .error(row.reason.as_deref().filter(|_| outcome == Outcome::Fail))
            .end(exporter, system_time_from_micros(row.ended));
    }

    /// Exports one span per phase. Results only store durations, so the phases are laid out back to
    /// back.
    fn export_phases(&self, exporter: &Exporter) {
        let mut phase_start = self.row.started;
        for (name, duration) in PHASES.into_iter().zip(self.row.phase_durations()) {
            let Some(duration) = duration else { continue };
            Span::new(
                name,
                self.context.child(name.as_bytes()),
                Some(self.context),
                system_time_from_micros(phase_start),
            )
            .end(exporter, system_time_from_micros(phase_start + duration));
            phase_start += duration;
        }
    }

    fn export_ingest(&self, exporter: &Exporter) {
        let ingest_context = self.context.child(b"ingest");
        let Range { start, end } = self.ingest_time.clone();
        Span::new("ingest", ingest_context, Some(self.context), start).end(exporter, end);
        for event in &self.events {
            let name = format!("incident {}", event.kind);
            Span::new(name, event.context(self.context), Some(ingest_context), start)
                .with_attribute("hyperverge.incident.id", event.key.incident_id.to_string())
                .with_attribute("hyperverge.incident.verdict", event.verdict.as_str())
                .with_attribute("hyperverge.incident.scope", event.scope.as_str())
                .end(exporter, end);
        }
    }
}

fn system_time_from_micros(timestamp: TimestampMicros) -> SystemTime {
    UNIX_EPOCH + Duration::from_micros(timestamp.as_micros().max(0).unsigned_abs())
}
