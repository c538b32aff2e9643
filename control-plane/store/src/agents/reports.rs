//! Stores agent heartbeats and accepted assignment set versions.
//!
//! Updates from many sessions are batched, because each write blocks result ingest.

use crate::params;
use crate::{Dialect, StoreError, Tx, encode_json_rows, encode_json_uuid};
use hyperverge_control_core::ids::AgentSessionId;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use serde_json::json;
use std::collections::BTreeSet;

/// Updates received from a session since the last write.
#[derive(Debug, Clone, Copy)]
pub struct SessionReport<'a> {
    pub agent_id: &'a str,
    pub session_id: AgentSessionId,
    /// The agent's clock skew, or `None` if no heartbeat was received.
    pub wall_skew: Option<TimeDelta>,
    pub accepted_version: Option<i64>,
}

/// Stores the agents' reports and returns the IDs of the sessions that may continue.
///
/// A session may not continue in two cases:
///
/// - Another session has replaced it.
/// - It sent a heartbeat, but its agent is no longer enrolled.
pub async fn store_reports(
    tx: &mut Tx,
    reports: &[SessionReport<'_>],
    now: Timestamp,
) -> Result<BTreeSet<AgentSessionId>, StoreError> {
    // Lock agents in ID order, as ingest does, to avoid deadlocks.
    const LOCK: &str = "SELECT 1 FROM agents WHERE id = ANY($1) ORDER BY id FOR NO KEY UPDATE";

    if reports.is_empty() {
        return Ok(BTreeSet::new());
    }

    if tx.dialect() == Dialect::Postgres {
        let ids: Vec<String> = reports.iter().map(|report| report.agent_id.to_owned()).collect();
        tx.execute(LOCK, params![ids]).await?;
    }

    let sql = crate::with_rows_sql!(tx, "$1", [agent text, sender uuid, skew bigint, accepted bigint],
        "UPDATE agents SET wall_skew_ms = COALESCE(l.skew, wall_skew_ms),
            last_heartbeat_at = CASE WHEN l.skew IS NULL THEN last_heartbeat_at ELSE $2 END,
            accepted_version = COALESCE(l.accepted, accepted_version)
        FROM listed l WHERE id = l.agent AND session_id = l.sender
            AND (state = 'enrolled' OR l.skew IS NULL)
        RETURNING session_id");
    let rows = reports.iter().map(|report| {
        json!({
            "agent": report.agent_id,
            "sender": encode_json_uuid(report.session_id),
            "skew": report.wall_skew,
            "accepted": report.accepted_version,
        })
    });

    let updated_rows = tx.fetch_all(sql, params![encode_json_rows(rows), now]).await?;
    updated_rows.iter().map(|row| row.get("session_id")).collect()
}
