//! Attaches traceroutes to the open incidents of failing monitors.

use crate::limits::TRACE_QUEUE_TIMEOUT;
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::{IncidentId, MonitorId, OrganisationId};
use hyperverge_control_core::trace::{ExistingTrace, uses_tcp, needs_trace, is_reusable};
use hyperverge_control_store::traces::{self, Trace, TraceSource};
use hyperverge_control_store::{Store, StoreError, Tx, monitors};
use std::collections::BTreeMap;

/// A traceroute that an incident needs but doesn't have yet.
struct Need {
    incident_id: IncidentId,
    /// Number of traceroutes that the incident already has from this region.
    number: i64,
    source: TraceSource,
}

/// Requests the missing traceroutes for the monitors' incidents. Incidents with the same target
/// address share a traceroute.
pub(super) async fn ask(
    store: &Store,
    organisation_id: OrganisationId,
    monitor_ids: Vec<MonitorId>,
) -> Result<(), StoreError> {
    let needs = needs(&mut store.read().await?, organisation_id, monitor_ids).await?;
    if needs.is_empty() {
        return Ok(());
    }

    let mut tx = store.begin().await?;
    let now = tx.now().await?;
    let mut recent: BTreeMap<_, Vec<Trace>> = BTreeMap::new();
    for trace in traces::list_recent(&mut tx, organisation_id, now).await? {
        recent.entry((trace.agent_id.clone(), trace.address.clone())).or_default().push(trace);
    }

    for Need { incident_id, number, source } in needs {
        let same = recent.entry((source.agent_id.clone(), source.address.clone())).or_default();
        if let Some(shared) = same.iter().find(|trace| is_reusable(trace.path.outcome, source.is_failing)) {
            traces::attach_to_incident(&mut tx, organisation_id, incident_id, number, shared).await?;
            continue;
        }
        let trace = Trace::new(clock::new_id(), &source, now);
        if traces::attach_to_incident(&mut tx, organisation_id, incident_id, number, &trace).await? {
            traces::insert(&mut tx, organisation_id, &trace, None, now + TRACE_QUEUE_TIMEOUT).await?;
            same.push(trace);
        }
    }
    tx.commit().await
}

/// Returns the missing traceroutes, with failing regions first because agents run only a few
/// traceroutes concurrently.
async fn needs(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: Vec<MonitorId>,
) -> Result<Vec<Need>, StoreError> {
    let now = tx.now().await?;
    let specs = monitors::latest_specs(tx, organisation_id, monitor_ids).await?;
    let ids: Vec<MonitorId> = specs.iter().filter(|(_, spec)| uses_tcp(spec)).map(|(id, _)| *id).collect();
    let incidents = traces::open_incidents(tx, organisation_id, &ids).await?;
    let sources = traces::load_sources(tx, organisation_id, ids).await?;
    let incident_ids = incidents.keys().copied().collect();
    let stored = traces::list_for_incidents(tx, organisation_id, incident_ids, now).await?;

    let mut needs = Vec::new();
    for (incident_id, monitor_id) in incidents {
        for source in sources.get(&monitor_id).into_iter().flatten().filter(|it| it.is_online) {
            let Some(address) = &source.address else { continue };
            let known: Vec<_> = (stored.get(&incident_id).into_iter().flatten())
                .filter(|trace| trace.region == source.region)
                .filter_map(|it| {
                    Some(ExistingTrace { address: it.address.as_ref()?, outcome: it.path.outcome })
                })
                .collect();
            if needs_trace(&known, address, source.is_failing) {
                let number = i64::try_from(known.len()).unwrap_or(i64::MAX);
                needs.push(Need { incident_id, number, source: source.clone() });
            }
        }
    }

    needs.sort_by_key(|need| !need.source.is_failing);
    Ok(needs)
}
