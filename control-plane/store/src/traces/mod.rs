//! Storage for traceroutes and their links to incidents. The `orders` module dispatches them to
//! agents.

mod orders;
mod sources;

pub use orders::{UnsignedTrace, list_open_orders, list_unsigned, record_result, store_envelope};
pub use sources::{
    FailingMonitor, TraceSource, list_failing_monitors, load_open_incidents, load_sources,
};

use super::{Row, StoreError, Tx};
use crate::limits::{TRACE_QUEUE_TIMEOUT, TRACE_REUSE_WINDOW};
use crate::{damage, from_row, params};
use hyperverge_control_core::ids::{IncidentId, OrganisationId, TraceId};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_core::trace::{NetworkPath, TraceOutcome};
use hyperverge_protocol::wire::TraceAnswer;
use prost::Message;
use std::collections::BTreeMap;

/// A traceroute from one region.
#[derive(Debug, Clone)]
pub struct Trace {
    pub id: TraceId,
    pub agent_id: String,
    pub region: String,
    pub address: Option<String>,
    pub asked_at: Timestamp,
    pub answered_at: Option<Timestamp>,
    pub path: NetworkPath,
}

impl Trace {
    /// Creates a traceroute from `source`. If the agent cannot run it, the trace is completed
    /// immediately with the reason.
    pub fn new(id: TraceId, source: &TraceSource, now: Timestamp) -> Self {
        Self {
            id,
            agent_id: source.agent_id.clone(),
            region: source.region.clone(),
            address: source.address.clone(),
            asked_at: now,
            answered_at: source.unavailable_reason().map(|_| now),
            path: source
                .unavailable_reason()
                .map_or_else(NetworkPath::pending, NetworkPath::not_traced),
        }
    }
}

/// Stores a new trace. `request_id` is set for traces requested by a user.
pub async fn insert(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    trace: &Trace,
    request_id: Option<TraceId>,
    expires_at: Timestamp,
) -> Result<(), StoreError> {
    const SQL: &str = "INSERT INTO traces (organisation_id, id, agent_id, region, address,
            request_id, asked_at, expires_at, answer, answered_at)
        VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10)";

    let Trace { id, agent_id, region, address, asked_at, answered_at, path } = trace.clone();
    let encoded_path = answered_at.map(|_| path.to_wire().encode_to_vec());
    let values = params![
        organisation_id,
        id,
        agent_id,
        region,
        address,
        request_id,
        asked_at,
        expires_at,
        encoded_path,
        answered_at
    ];
    tx.execute(SQL, values).await.map(drop)
}

/// Links `trace` to an incident. Sequence numbers are counted separately for each region.
///
/// Returns `false` if another scheduler has already used `sequence_number`.
pub async fn attach_to_incident(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    incident_id: IncidentId,
    sequence_number: i64,
    trace: &Trace,
) -> Result<bool, StoreError> {
    const SQL: &str = "INSERT INTO incident_traces
            (organisation_id, incident_id, region, number, trace_id, asked_at)
        VALUES ($1, $2, $3, $4, $5, $6) ON CONFLICT DO NOTHING";
    let values = params![
        organisation_id,
        incident_id,
        &trace.region,
        sequence_number,
        trace.id,
        trace.asked_at
    ];
    Ok(tx.execute(SQL, values).await? == 1)
}

/// Returns each incident's traces, ordered by region and then oldest first.
pub async fn list_for_incidents(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    incident_ids: Vec<IncidentId>,
    now: Timestamp,
) -> Result<BTreeMap<IncidentId, Vec<Trace>>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT i.incident_id, t.* FROM incident_traces i
        JOIN traces t ON t.organisation_id = i.organisation_id AND t.id = i.trace_id
        WHERE i.organisation_id = $1 AND i.incident_id ", uuids "$2", " ORDER BY i.region, i.number");
    let mut traces_by_incident: BTreeMap<IncidentId, Vec<Trace>> = BTreeMap::new();
    for row in &tx.fetch_all(sql, params![organisation_id, incident_ids]).await? {
        traces_by_incident
            .entry(row.get("incident_id")?)
            .or_default()
            .push(trace_from_row(row, now)?);
    }
    Ok(traces_by_incident)
}

/// Returns the traces started by a user's request, ordered by region.
pub async fn list_for_request(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    request_id: TraceId,
    requested_at: Timestamp,
    now: Timestamp,
) -> Result<Vec<Trace>, StoreError> {
    const SQL: &str = "SELECT * FROM traces
        WHERE organisation_id = $1 AND asked_at = $2 AND request_id = $3 ORDER BY region";
    tx.fetch_as(SQL, params![organisation_id, requested_at, request_id], |row| {
        trace_from_row(row, now)
    })
    .await
}

/// Returns the number of traceroute requests that users made after `since`.
pub async fn count_requests(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    since: Timestamp,
) -> Result<i64, StoreError> {
    const SQL: &str = "SELECT COUNT(DISTINCT request_id) AS n FROM traces
        WHERE organisation_id = $1 AND asked_at > $2";
    let row = tx.fetch_optional(SQL, params![organisation_id, since]).await?;
    row.map_or(Ok(0), |row| row.get("n"))
}

/// Returns the traces that are in progress or have just finished.
pub async fn list_recent(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    now: Timestamp,
) -> Result<Vec<Trace>, StoreError> {
    const SQL: &str = "SELECT * FROM traces WHERE organisation_id = $1 AND asked_at > $2
        AND (answered_at > $3 OR answer IS NULL AND expires_at > $4)";
    let values = params![organisation_id, now - TRACE_QUEUE_TIMEOUT, now - TRACE_REUSE_WINDOW, now];
    tx.fetch_as(SQL, values, |row| trace_from_row(row, now)).await
}

/// Returns `true` if none of the traces are pending.
pub fn all_finished(traces: &[Trace]) -> bool {
    traces.iter().all(|trace| trace.path.outcome != TraceOutcome::Pending)
}

fn trace_from_row(row: &Row, now: Timestamp) -> Result<Trace, StoreError> {
    let is_signed = row.get::<Option<Vec<u8>>>("envelope")?.is_some();
    let path = match row.get::<Option<Vec<u8>>>("answer")? {
        Some(bytes) => match damage::decode::<TraceAnswer>("answer", &bytes) {
            Some(response) => NetworkPath::from_wire(&response),
            None => NetworkPath::not_traced("the stored traceroute is unreadable"),
        },
        None if row.get::<Timestamp>("expires_at")? > now => NetworkPath::pending(),
        None if is_signed => NetworkPath::not_traced("timed out waiting for the agent"),
        None => NetworkPath::not_traced("the request expired while queued"),
    };
    Ok(from_row!(row => Trace {
        get: id, agent_id, region, address, asked_at, answered_at;
        .. path: path,
    }))
}
