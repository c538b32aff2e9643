//! Stores result batches from many agents at once, locking and advancing each agent's batch
//! counters.

use super::{AgentState, Batch};
use crate::{Row, StoreError, Tx, encode_json_bytes, encode_json_rows, encode_json_uuid};
use crate::{from_row, params};
use hyperverge_control_core::ids::{AgentSessionId, OrganisationId};
use hyperverge_control_core::time::Timestamp;
use serde_json::json;
use std::collections::BTreeMap;

/// The state of one of an agent's upload queues (live or backlog), locked until the transaction
/// commits.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LockedLane {
    pub organisation_id: OrganisationId,
    pub next_number: i64,
    /// The state of the agent that owns the upload queue.
    pub state: AgentState,
    /// The version in which the agent's assignments last changed, ignoring renewals.
    pub content_version: Option<i64>,
    /// ID of the agent's latest session.
    pub session_id: Option<AgentSessionId>,
}

macro_rules! lanes_sql {
    ($id_filter:literal, $lock:literal) => {
        concat!(
            "SELECT a.organisation_id, a.id, a.state, a.session_id, l.lane, l.next_number,
                (SELECT content_version FROM assignment_sets s
                    WHERE s.organisation_id = a.organisation_id AND s.agent_id = a.id) AS content_version
            FROM agents a CROSS JOIN agent_lanes l
            WHERE l.organisation_id = a.organisation_id AND l.agent_id = a.id AND a.id ",
            $id_filter, " ORDER BY a.id, l.lane", $lock
        )
    };
}

/// Locks the given agents and their batch counters. Every replica locks in the same order, to avoid
/// deadlocks.
pub async fn lock_lanes(
    tx: &mut Tx,
    agent_ids: Vec<String>,
) -> Result<BTreeMap<(String, i64), LockedLane>, StoreError> {
    let sql = tx.for_update(
        lanes_sql!("IN (SELECT value FROM json_each($1))", ""),
        lanes_sql!("= ANY($1)", " FOR NO KEY UPDATE OF l, a"),
    );
    let parse_row = |row: &Row| {
        let lane = from_row!(row => LockedLane {
            get: organisation_id, next_number, content_version, session_id;
            parse: state;
        });
        Ok(((row.get("id")?, row.get("lane")?), lane))
    };
    tx.fetch_all(sql, params![agent_ids]).await?.iter().map(parse_row).collect()
}

/// Stores one result batch per agent and increments the expected batch numbers. Each entry is an
/// organisation ID, an agent ID and a batch.
///
/// Fails with a conflict if a batch doesn't have the expected number.
pub async fn insert_batches(
    tx: &mut Tx,
    batches: &[(OrganisationId, &str, Batch)],
    now: Timestamp,
) -> Result<(), StoreError> {
    let advance_sql = crate::with_rows_sql!(tx, "$1", [organisation_id uuid, agent_id text, lane bigint, number bigint],
        "UPDATE agent_lanes SET next_number = next_number + 1
        WHERE (organisation_id, agent_id, lane, next_number)
            IN (SELECT organisation_id, agent_id, lane, number FROM listed)");
    let insert_sql = crate::with_rows_sql!(tx, "$1", [organisation_id uuid, agent_id text, lane bigint,
            number bigint, payload_hash bytea, stored bigint, duplicates bigint, refused bigint,
            complete_through bigint],
        "INSERT INTO agent_batches (organisation_id, agent_id, lane, number, payload_hash, stored,
            duplicates, refused, complete_through, received_at) SELECT l.*, $2 FROM listed l");

    let rows = encode_json_rows(batches.iter().map(|(organisation_id, agent_id, batch)| {
        json!({
            "organisation_id": encode_json_uuid(*organisation_id), "agent_id": agent_id,
            "lane": batch.lane, "number": batch.number,
            "payload_hash": encode_json_bytes(batch.payload_hash.clone()),
            "stored": batch.stored, "duplicates": batch.duplicates, "refused": batch.refused,
            "complete_through": batch.complete_through,
        })
    }));

    if tx.execute(advance_sql, params![&rows]).await? != batches.len() as u64 {
        return Err(StoreError::Conflict);
    }
    tx.execute(insert_sql, params![rows, now]).await.map(drop)
}

/// Records the time up to which each agent has reported all results. Returns the number of agents
/// updated.
///
/// The stored time normally only moves forwards. The exception is a stored time after
/// `max_valid_time`, which is replaced because the clock must have been set back.
pub async fn advance_watermarks(
    tx: &mut Tx,
    watermarks: &[(&str, Timestamp)],
    max_valid_time: Timestamp,
) -> Result<u64, StoreError> {
    if watermarks.is_empty() {
        return Ok(0);
    }

    let sql = crate::with_rows_sql!(tx, "$1", [id text, through bigint],
        "UPDATE agents SET complete_through = l.through FROM listed l WHERE agents.id = l.id
            AND (complete_through IS NULL OR complete_through < l.through OR complete_through > $2)");
    let rows = watermarks.iter().map(|(id, watermark)| json!({ "id": id, "through": watermark }));
    tx.execute(sql, params![encode_json_rows(rows), max_valid_time]).await
}
