//! Selects the checks to export from an ingest transaction: sampled checks, and checks that changed
//! an incident.

use super::Exporter;
use super::check::TracedCheck;
use hyperverge_control_base::clock;
use hyperverge_control_core::correlation::{Scope, Verdict};
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::incident::EventKind;
use hyperverge_control_core::results::NewResult;
use hyperverge_control_store::incidents::{EventKey, NewChange};
use hyperverge_control_store::results::Origin;
use hyperverge_control_store::{StoreError, Tx, spans};
use hyperverge_protocol::trace_context::{TraceContext, TraceSeed};
use std::collections::BTreeMap;
use std::time::Duration;
use tracing::info;

/// A change to a monitor's incident.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct IncidentEvent {
    monitor_id: MonitorId,
    pub(super) key: EventKey,
    pub(super) kind: EventKind,
    pub(super) verdict: Verdict,
    pub(super) scope: Scope,
}

impl IncidentEvent {
    pub fn new((key, new_change): (EventKey, &NewChange)) -> Option<Self> {
        let monitor_id = new_change.subject.id.parse().ok()?;
        let change = &new_change.change;
        Some(Self {
            monitor_id,
            key,
            kind: change.kind(),
            verdict: change.verdict,
            scope: change.scope,
        })
    }

    /// Derives the context of this event's span within the check's trace.
    pub(super) fn context(&self, check: TraceContext) -> TraceContext {
        check.child(self.key.incident_id.as_bytes()).child(&self.key.number.to_be_bytes())
    }
}

/// The results stored by one transaction, retained for trace export. Stays empty if export is
/// disabled.
#[derive(Debug, Default)]
pub struct StoredChecks {
    is_export_enabled: bool,
    batches: Vec<(Origin, Vec<NewResult>)>,
    /// Incident events, keyed by the trace ID of the check that caused them.
    events: BTreeMap<[u8; 16], Vec<IncidentEvent>>,
}

impl StoredChecks {
    pub fn new(exporter: Option<&Exporter>) -> Self {
        Self {
            is_export_enabled: exporter.is_some_and(Exporter::should_sample_incidents),
            ..Self::default()
        }
    }

    pub fn add(&mut self, origin: Origin, rows: Vec<NewResult>) {
        if self.is_export_enabled && !origin.undated {
            self.batches.push((origin, rows));
        }
    }

    /// Links each event to the trace of the check that caused it, and stores the link.
    ///
    /// The cause is the monitor's latest failure in this transaction, or its latest success if the
    /// event is a recovery.
    pub async fn link_events(
        &mut self,
        tx: &mut Tx,
        events: &[IncidentEvent],
    ) -> Result<(), StoreError> {
        if events.is_empty() {
            return Ok(());
        }

        let mut checks_by_monitor: BTreeMap<MonitorId, Vec<_>> = BTreeMap::new();
        for (origin, rows) in &self.batches {
            for row in rows {
                checks_by_monitor.entry(row.monitor_id).or_default().push((origin, row));
            }
        }

        let mut traceparents_by_organisation: BTreeMap<OrganisationId, Vec<_>> = BTreeMap::new();
        for event in events {
            let is_recovery = matches!(event.kind, EventKind::Resolved | EventKind::Narrowed);
            let checks = checks_by_monitor.get(&event.monitor_id).into_iter().flatten();
            let cause =
                checks.max_by_key(|(_, row)| (row.reason.is_none() == is_recovery, row.started));
            let Some((origin, row)) = cause else { continue };
            let check_context = derive_check_context(origin, row);
            self.events.entry(check_context.trace_id).or_default().push(*event);
            let traceparent = event.context(check_context).traceparent();
            traceparents_by_organisation
                .entry(origin.organisation_id)
                .or_default()
                .push((event.key, traceparent));
        }

        for (organisation_id, events) in traceparents_by_organisation {
            spans::set_traceparents(tx, organisation_id, &events).await?;
        }
        Ok(())
    }

    /// Queues the selected checks for export. Call this after committing, with the transaction's
    /// duration.
    pub fn export(mut self, exporter: Option<&Exporter>, elapsed: Duration) {
        let Some(exporter) = exporter else { return };
        let now = clock::system_time();
        for (origin, rows) in self.batches {
            for row in rows {
                let context = derive_check_context(&origin, &row);
                let events = self.events.remove(&context.trace_id).unwrap_or_default();
                if events.is_empty() && !exporter.should_sample(context.trace_id, None) {
                    continue;
                }

                for event in &events {
                    info!(
                        trace_id = context.trace_id_hex(), monitor = %row.monitor_id,
                        incident = %event.key.incident_id, kind = %event.kind,
                        "a check changed an incident"
                    );
                }

                let row = NewResult { message: None, sample: None, details: None, ..row };
                let origin = origin.clone();
                let ingest_time = now - elapsed..now;
                exporter.checks.push(TracedCheck { context, origin, row, ingest_time, events });
            }
        }
    }
}

/// Derives the trace context that the agent sent to the target. Checks that sent no `traceparent`
/// header also get a context.
fn derive_check_context(origin: &Origin, row: &NewResult) -> TraceContext {
    let seed = row.details.as_deref().and_then(TraceSeed::from_details).unwrap_or_else(|| {
        TraceSeed::new(
            row.monitor_id.as_uuid(),
            row.revision.unsigned_abs(),
            origin.region_id.as_bytes(),
        )
    });
    seed.context_for_check(row.slot, row.confirmation_id.as_uuid(), row.confirmation_index)
}
