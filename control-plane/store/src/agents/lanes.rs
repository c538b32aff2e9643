//! The next batch number of each agent and lane, and the batches that were stored.

use crate::{StoreError, Tx};
use crate::{from_row, params};
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::time::Timestamp;

/// The number of the next batch that a lane expects.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LaneMark {
    /// Wire `Lane`: 1 live, 2 backlog.
    pub lane: i64,
    /// Starts at 1.
    pub next_number: i64,
}

/// A stored batch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Batch {
    pub lane: i64,
    pub number: i64,
    /// SHA-256 of the envelope's payload.
    pub payload_hash: Vec<u8>,
    pub stored: i64,
    pub duplicates: i64,
    pub refused: i64,
    /// The agent has reported everything up to this time. `None` if the batch does not say.
    pub complete_through: Option<Timestamp>,
}

/// The next number of each of the agent's lanes.
pub async fn lanes(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    agent_id: &str,
) -> Result<Vec<LaneMark>, StoreError> {
    const SQL: &str = "SELECT lane, next_number FROM agent_lanes
        WHERE organisation_id = $1 AND agent_id = $2 ORDER BY lane";
    let rows = tx.fetch_all(SQL, params![organisation_id, agent_id]).await?;
    rows.iter()
        .map(|row| Ok(LaneMark { lane: row.get("lane")?, next_number: row.get("next_number")? }))
        .collect()
}

/// Raises the next number of a lane to `number`. Never lowers it.
pub async fn raise_lane(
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

/// The batch stored under this number; `None` also if retention has deleted it.
pub async fn find_batch(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    agent_id: &str,
    lane: i64,
    number: i64,
) -> Result<Option<Batch>, StoreError> {
    const SQL: &str = "SELECT * FROM agent_batches
        WHERE organisation_id = $1 AND agent_id = $2 AND lane = $3 AND number = $4";
    let row = tx.fetch_optional(SQL, params![organisation_id, agent_id, lane, number]).await?;
    row.map(|row| {
        Ok(from_row!(row => Batch {
            get: lane, number, payload_hash, stored, duplicates, refused, complete_through;
        }))
    })
    .transpose()
}
