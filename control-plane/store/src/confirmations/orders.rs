//! Storage for confirmation orders, which instruct an agent to run a check immediately.
//!
//! An order is stored unsigned and waits for its turn (see [`crate::pacing`]). A scheduler then signs
//! it, and the gateway that the agent is connected to sends it.

use crate::{StoreError, Tx, from_row, params};
use hyperverge_control_core::ids::{ConfirmationId, MonitorId, OrganisationId, RegionId};
use hyperverge_control_core::time::Timestamp;
use uuid::Uuid;

/// A request for an agent to run a confirmation check, before it is signed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnsignedOrder {
    pub organisation_id: OrganisationId,
    pub burst_id: ConfirmationId,
    pub region_id: RegionId,
    pub agent_id: String,
    pub monitor_id: MonitorId,
    pub revision: i64,
    pub failures: u32,
    pub asked_at: Timestamp,
    pub expires_at: Timestamp,
}

/// The kind of one-off work that the control plane requests from an agent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OrderKind {
    Confirmation,
    /// A test run of an unsaved monitor. See `store::trials`.
    Trial,
    /// A traceroute. See `store::traces`.
    Trace,
    /// A plan that the agent hasn't accepted yet. See `store::fallback`.
    FallbackPlan,
}

/// A signed request for one-off work that the agent has not yet completed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OpenOrder {
    pub kind: OrderKind,
    pub agent_id: String,
    pub id: Uuid,
    /// The wire-encoded `Envelope`.
    pub envelope: Vec<u8>,
}

/// Returns the unexpired confirmation requests that need signing, across all organisations.
pub async fn list_unsigned(
    tx: &mut Tx,
    now: Timestamp,
    limit: i64,
) -> Result<Vec<UnsignedOrder>, StoreError> {
    const SQL: &str = "SELECT o.organisation_id, o.burst_id, o.region_id, o.agent_id,
            b.monitor_id, b.revision, b.failures, b.asked_at, b.expires_at
        FROM burst_orders o JOIN bursts b
            ON b.organisation_id = o.organisation_id AND b.id = o.burst_id
        WHERE o.envelope IS NULL AND o.expires_at > $1 AND b.settled_at IS NULL
            AND b.held_for_host IS NULL
        ORDER BY b.asked_at LIMIT $2";
    tx.fetch_as(SQL, params![now, limit], |row| {
        Ok(from_row!(row => UnsignedOrder {
            get: organisation_id, burst_id, region_id, agent_id, monitor_id, revision, asked_at,
                expires_at, failures;
        }))
    })
    .await
}

/// Stores the signed envelope of a confirmation request.
///
/// Returns `false` if another scheduler signed the request first. This is harmless, because the
/// signatures are identical.
pub async fn store_envelope(
    tx: &mut Tx,
    order: &UnsignedOrder,
    envelope: &[u8],
) -> Result<bool, StoreError> {
    const SQL: &str = "UPDATE burst_orders SET envelope = $4
        WHERE organisation_id = $1 AND burst_id = $2 AND region_id = $3 AND envelope IS NULL";
    let values = params![order.organisation_id, order.burst_id, order.region_id, envelope];
    Ok(tx.execute(SQL, values).await? == 1)
}

/// Returns the outstanding confirmation requests for the given agents. Gateways poll this every
/// second for their connected agents.
pub async fn list_open_orders(
    tx: &mut Tx,
    agent_ids: Vec<String>,
    now: Timestamp,
    limit: i64,
) -> Result<Vec<OpenOrder>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT o.agent_id, o.burst_id, o.envelope
        FROM burst_orders o JOIN bursts b
            ON b.organisation_id = o.organisation_id AND b.id = o.burst_id
        WHERE o.expires_at > $2 AND o.envelope IS NOT NULL AND o.answered_at IS NULL
            AND b.settled_at IS NULL AND o.agent_id ", texts "$1",
        " ORDER BY o.agent_id, o.burst_id LIMIT $3");
    tx.fetch_as(sql, params![agent_ids, now, limit], |row| {
        Ok(from_row!(row => OpenOrder {
            get: agent_id, id = "burst_id", envelope;
            .. kind: OrderKind::Confirmation,
        }))
    })
    .await
}

/// Records that confirmation requests were sent to an agent. A request may be sent more than once,
/// but is only executed once.
pub async fn mark_sent(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    agent_id: &str,
    confirmation_ids: Vec<ConfirmationId>,
    now: Timestamp,
) -> Result<(), StoreError> {
    let update = crate::in_list_sql!(tx, "UPDATE burst_orders SET sent_at = $3
        WHERE organisation_id = $1 AND agent_id = $2 AND sent_at IS NULL AND burst_id ", uuids "$4", "");
    // Skip locked rows, because waiting for them could deadlock. The transaction that holds the
    // lock is recording a result, and will set `sent_at` itself.
    let update_skip_locked = crate::in_list_sql!(tx, "UPDATE burst_orders SET sent_at = $3
        WHERE (organisation_id, burst_id, region_id) IN (
            SELECT organisation_id, burst_id, region_id FROM burst_orders
            WHERE organisation_id = $1 AND agent_id = $2 AND sent_at IS NULL AND burst_id ",
        uuids "$4", " FOR UPDATE SKIP LOCKED)");
    let sql = tx.for_update(update, update_skip_locked);
    tx.execute(sql, params![organisation_id, agent_id, now, confirmation_ids]).await.map(drop)
}
