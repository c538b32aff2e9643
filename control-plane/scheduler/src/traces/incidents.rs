//! Attaches traceroutes to the open incidents of failing monitors.

use crate::limits::TRACE_QUEUE_TIMEOUT;
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::{IncidentId, MonitorId, OrganisationId};
use hyperverge_control_core::trace::{ExistingTrace, is_reusable, needs_trace, uses_tcp};
use hyperverge_control_store::traces::{self, Trace, TraceSource};
use hyperverge_control_store::{Store, StoreError, Tx, monitors};
use std::collections::BTreeMap;

/// A traceroute that an incident needs but doesn't have yet.
struct MissingTrace {
    incident_id: IncidentId,
    /// Number of traceroutes that the incident already has from this region.
    sequence_number: i64,
    source: TraceSource,
}

/// Requests the missing traceroutes for the monitors' incidents. Incidents with the same target
/// address share a traceroute.
pub(super) async fn request_missing_traces(
    store: &Store,
    organisation_id: OrganisationId,
    monitor_ids: Vec<MonitorId>,
) -> Result<(), StoreError> {
    let missing_traces =
        find_missing_traces(&mut store.read().await?, organisation_id, monitor_ids).await?;
    if missing_traces.is_empty() {
        return Ok(());
    }

    let mut tx = store.begin().await?;
    let now = tx.now().await?;
    let mut recent_traces: BTreeMap<_, Vec<Trace>> = BTreeMap::new();
    for trace in traces::list_recent(&mut tx, organisation_id, now).await? {
        recent_traces
            .entry((trace.agent_id.clone(), trace.address.clone()))
            .or_default()
            .push(trace);
    }

    for MissingTrace { incident_id, sequence_number, source } in missing_traces {
        let matching_traces =
            recent_traces.entry((source.agent_id.clone(), source.address.clone())).or_default();
        if let Some(reusable_trace) =
            matching_traces.iter().find(|trace| is_reusable(trace.path.outcome, source.is_failing))
        {
            traces::attach_to_incident(
                &mut tx,
                organisation_id,
                incident_id,
                sequence_number,
                reusable_trace,
            )
            .await?;
            continue;
        }
        let trace = Trace::new(clock::new_id(), &source, now);
        if traces::attach_to_incident(
            &mut tx,
            organisation_id,
            incident_id,
            sequence_number,
            &trace,
        )
        .await?
        {
            traces::insert(&mut tx, organisation_id, &trace, None, now + TRACE_QUEUE_TIMEOUT)
                .await?;
            matching_traces.push(trace);
        }
    }
    tx.commit().await
}

/// Returns the missing traceroutes, with failing regions first because agents run only a few
/// traceroutes concurrently.
async fn find_missing_traces(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: Vec<MonitorId>,
) -> Result<Vec<MissingTrace>, StoreError> {
    let now = tx.now().await?;
    let specs = monitors::latest_specs(tx, organisation_id, monitor_ids).await?;
    let ids: Vec<MonitorId> =
        specs.iter().filter(|(_, spec)| uses_tcp(spec)).map(|(id, _)| *id).collect();
    let incidents = traces::load_open_incidents(tx, organisation_id, &ids).await?;
    let sources = traces::load_sources(tx, organisation_id, ids).await?;
    let incident_ids = incidents.keys().copied().collect();
    let stored_traces = traces::list_for_incidents(tx, organisation_id, incident_ids, now).await?;

    let mut missing_traces = Vec::new();
    for (incident_id, monitor_id) in incidents {
        for source in
            sources.get(&monitor_id).into_iter().flatten().filter(|source| source.is_online)
        {
            let Some(address) = &source.address else { continue };
            let existing_traces: Vec<_> = (stored_traces.get(&incident_id).into_iter().flatten())
                .filter(|trace| trace.region == source.region)
                .filter_map(|trace| {
                    Some(ExistingTrace {
                        address: trace.address.as_ref()?,
                        outcome: trace.path.outcome,
                    })
                })
                .collect();
            if needs_trace(&existing_traces, address, source.is_failing) {
                let sequence_number = i64::try_from(existing_traces.len()).unwrap_or(i64::MAX);
                missing_traces.push(MissingTrace {
                    incident_id,
                    sequence_number,
                    source: source.clone(),
                });
            }
        }
    }

    missing_traces.sort_by_key(|trace| !trace.source.is_failing);
    Ok(missing_traces)
}
