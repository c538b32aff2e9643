//! Queues traceroute requests for agents and stores the results.

use crate::confirmations::{OpenOrder, OrderKind};
use crate::limits::{MAX_AGENT_INCIDENT_TRACES, MAX_AGENT_TRACES};
use crate::{StoreError, Tx, from_row, params};
use hyperverge_control_core::ids::{OrganisationId, TraceId};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_core::trace::NetworkPath;
use prost::Message;

/// A traceroute request that must be signed before it is sent to its agent.
#[derive(Debug)]
pub struct UnsignedTrace {
    pub organisation_id: OrganisationId,
    pub id: TraceId,
    pub agent_id: String,
    pub address: String,
}

/// Returns the unexpired traceroute requests that need signing across all organisations, up to each
/// agent's concurrency limit. Requests made by users take priority.
pub async fn list_unsigned(tx: &mut Tx, now: Timestamp) -> Result<Vec<UnsignedTrace>, StoreError> {
    const SQL: &str = "SELECT organisation_id, id, agent_id, address FROM (
            SELECT organisation_id, id, agent_id, address, request_id, envelope,
                ROW_NUMBER() OVER (PARTITION BY agent_id
                    ORDER BY envelope IS NULL, request_id IS NULL, asked_at, id) AS place
            FROM traces WHERE answer IS NULL AND expires_at > $1) q
        WHERE envelope IS NULL AND (place <= $2 OR request_id IS NOT NULL AND place <= $3)
        ORDER BY id";
    tx.fetch_as(SQL, params![now, MAX_AGENT_INCIDENT_TRACES, MAX_AGENT_TRACES], |row| {
        Ok(from_row!(row => UnsignedTrace { get: organisation_id, id, agent_id, address; }))
    })
    .await
}

/// Stores the signed form of a traceroute request, unless another scheduler has already done so.
pub async fn store_envelope(
    tx: &mut Tx,
    trace: &UnsignedTrace,
    envelope: &[u8],
    expires_at: Timestamp,
) -> Result<(), StoreError> {
    const SQL: &str = "UPDATE traces SET envelope = $3, expires_at = $4
        WHERE organisation_id = $1 AND id = $2 AND envelope IS NULL AND answer IS NULL";
    tx.execute(SQL, params![trace.organisation_id, trace.id, envelope, expires_at]).await.map(drop)
}

/// Returns the signed traceroute requests that the given agents have not yet completed.
pub async fn list_open_orders(
    tx: &mut Tx,
    agent_ids: Vec<String>,
    now: Timestamp,
) -> Result<Vec<OpenOrder>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT id, agent_id, envelope FROM traces
        WHERE answer IS NULL AND expires_at > $2 AND envelope IS NOT NULL AND agent_id ", texts "$1", "");
    tx.fetch_as(sql, params![agent_ids, now], |row| {
        Ok(from_row!(row => OpenOrder { get: id, agent_id, envelope; .. kind: OrderKind::Trace }))
    })
    .await
}

/// Stores a traceroute result. Duplicate and unsolicited results are ignored.
pub async fn record_result(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    agent_id: &str,
    id: TraceId,
    path: &NetworkPath,
) -> Result<(), StoreError> {
    const SQL: &str = "UPDATE traces SET answer = $4, answered_at = $5, envelope = NULL
        WHERE organisation_id = $1 AND id = $2 AND agent_id = $3 AND envelope IS NOT NULL";
    let encoded_path = path.to_wire().encode_to_vec();
    let now = tx.now().await?;
    tx.execute(SQL, params![organisation_id, id, agent_id, encoded_path, now]).await.map(drop)
}
