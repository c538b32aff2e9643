//! Tracks which result batches are stored and which batch number is expected next. Each agent has
//! two upload queues, live and backlog, which are numbered separately.

use crate::{StoreError, Tx, from_row, params};
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::time::Timestamp;

/// The number of the next batch expected from one of an agent's upload queues.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LaneCursor {
    /// The agent's upload queue, as a value of the protobuf `Lane` enum: 1 for live and 2 for
    /// backlog.
    pub lane: i64,
    /// The next expected batch number, starting at 1.
    pub next_number: i64,
}

/// The metadata of a stored result batch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Batch {
    pub lane: i64,
    pub number: i64,
    /// SHA-256 of the envelope's payload.
    pub payload_hash: Vec<u8>,
    pub stored: i64,
    pub duplicates: i64,
    pub refused: i64,
    /// The time up to which the agent has reported all results, if the batch specifies it.
    pub complete_through: Option<Timestamp>,
}

/// Returns the next expected batch number for each of the agent's upload queues.
pub async fn lane_cursors(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    agent_id: &str,
) -> Result<Vec<LaneCursor>, StoreError> {
    const SQL: &str = "SELECT lane, next_number FROM agent_lanes
        WHERE organisation_id = $1 AND agent_id = $2 ORDER BY lane";
    tx.fetch_as(SQL, params![organisation_id, agent_id], |row| {
        Ok(LaneCursor { lane: row.get("lane")?, next_number: row.get("next_number")? })
    })
    .await
}

/// Advances the next expected batch number of an agent's upload queue to `number`. The number never
/// decreases.
pub async fn advance_lane(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    agent_id: &str,
    lane: i64,
    number: i64,
) -> Result<bool, StoreError> {
    const SQL: &str = "UPDATE agent_lanes SET next_number = $4
        WHERE organisation_id = $1 AND agent_id = $2 AND lane = $3 AND next_number < $4";
    Ok(tx.execute(SQL, params![organisation_id, agent_id, lane, number]).await? == 1)
}

/// Returns the batch with this number, or `None` if it was never stored or retention has deleted
/// it.
pub async fn find_batch(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    agent_id: &str,
    lane: i64,
    number: i64,
) -> Result<Option<Batch>, StoreError> {
    const SQL: &str = "SELECT * FROM agent_batches
        WHERE organisation_id = $1 AND agent_id = $2 AND lane = $3 AND number = $4";
    tx.fetch_optional_as(SQL, params![organisation_id, agent_id, lane, number], |row| {
        Ok(from_row!(row => Batch {
            get: lane, number, payload_hash, stored, duplicates, refused, complete_through;
        }))
    })
    .await
}
