//! Storage for each agent's latest assignment set, the signed list of monitors that it must check.
//!
//! The list is split into chunks (parts), which are encrypted at rest because they contain monitor
//! secrets.

use crate::{StoreError, Tx, from_row, params};
use hyperverge_control_base::keys::Keys;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::Timestamp;
use std::collections::BTreeMap;
use uuid::Uuid;

/// An agent's signed list of assignments, including the chunks that contain the monitors.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredAssignmentSet {
    pub version: i64,
    /// Hash of all the assignments. A new version with the same hash is only a renewal.
    pub content_hash: Vec<u8>,
    /// The wire-encoded `Envelope` containing the `AssignmentSet`.
    pub envelope: Vec<u8>,
    /// The wire-encoded `AssignmentPart` messages.
    pub parts: Vec<Vec<u8>>,
    pub issued_at: Timestamp,
}

/// The signed header of an agent's list of assignments, without the monitors themselves.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AssignmentSetHeader {
    pub version: i64,
    /// See [`StoredAssignmentSet::content_hash`].
    pub content_hash: Vec<u8>,
    /// The wire-encoded `Envelope` containing the `AssignmentSet`.
    pub envelope: Vec<u8>,
    pub issued_at: Timestamp,
    /// The lowest monitor ID in each chunk of assignments, or `None` if the assignments are not
    /// partitioned by ID range.
    pub first_monitor_ids: Option<Vec<MonitorId>>,
}

/// Returns the agent's latest assignment set if it is newer than `agent_version`.
///
/// Pass 0 if the agent has no set yet.
pub async fn load_set_if_newer(
    tx: &mut Tx,
    keys: &Keys,
    organisation_id: OrganisationId,
    agent_id: &str,
    agent_version: i64,
) -> Result<Option<StoredAssignmentSet>, StoreError> {
    const SELECT_SET: &str = "SELECT * FROM assignment_sets
        WHERE organisation_id = $1 AND agent_id = $2 AND version > $3";
    const SELECT_PARTS: &str = "SELECT sealed_payload FROM assignment_set_parts
        WHERE organisation_id = $1 AND agent_id = $2 ORDER BY part";

    let Some(row) =
        tx.fetch_optional(SELECT_SET, params![organisation_id, agent_id, agent_version]).await?
    else {
        return Ok(None);
    };

    let mut parts = Vec::new();
    let rows = tx.fetch_all(SELECT_PARTS, params![organisation_id, agent_id]).await?;
    for (index, row) in (0i64..).zip(&rows) {
        let ciphertext: Vec<u8> = row.get("sealed_payload")?;
        let context = part_encryption_context(organisation_id, agent_id, index);
        let part = keys.decrypt(context.as_bytes(), &ciphertext).map_err(|error| {
            StoreError::Column { column: "sealed_payload", source: Box::new(error) }
        })?;
        parts.push(part);
    }

    Ok(Some(from_row!(row => StoredAssignmentSet {
        get: version, content_hash, envelope, issued_at;
        .. parts,
    })))
}

/// Returns the latest assignment set version for each of the given agents.
///
/// Gateways poll this every second for their connected agents.
pub async fn latest_assignment_versions(
    tx: &mut Tx,
    agent_ids: Vec<String>,
) -> Result<Vec<(String, i64)>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT s.agent_id, s.version FROM agents a JOIN assignment_sets s
            ON s.organisation_id = a.organisation_id AND s.agent_id = a.id
        WHERE a.id ", texts "$1", " ORDER BY s.agent_id");
    tx.fetch_as(sql, params![agent_ids], |row| Ok((row.get("agent_id")?, row.get("version")?)))
        .await
}

/// Replaces the agent's assignment set. Returns `false`, without writing, if a newer set is already
/// stored.
pub async fn replace_set(
    tx: &mut Tx,
    keys: &Keys,
    organisation_id: OrganisationId,
    agent_id: &str,
    set: &StoredAssignmentSet,
) -> Result<bool, StoreError> {
    let header = AssignmentSetHeader {
        version: set.version,
        content_hash: set.content_hash.clone(),
        envelope: set.envelope.clone(),
        issued_at: set.issued_at,
        first_monitor_ids: None,
    };
    let parts: BTreeMap<usize, Vec<u8>> = set.parts.iter().cloned().enumerate().collect();
    write_set(tx, keys, organisation_id, agent_id, &header, set.parts.len(), &parts).await
}

/// Replaces the header and the changed chunks of the agent's assignments, keeping the other chunks.
///
/// Returns `false` if a newer version is already stored.
pub async fn update_set(
    tx: &mut Tx,
    keys: &Keys,
    organisation_id: OrganisationId,
    agent_id: &str,
    header: &AssignmentSetHeader,
    changed_parts: &BTreeMap<usize, Vec<u8>>,
) -> Result<bool, StoreError> {
    let part_count = header.first_monitor_ids.as_ref().map_or(0, Vec::len);
    write_set(tx, keys, organisation_id, agent_id, header, part_count, changed_parts).await
}

async fn write_set(
    tx: &mut Tx,
    keys: &Keys,
    organisation_id: OrganisationId,
    agent_id: &str,
    header: &AssignmentSetHeader,
    part_count: usize,
    changed_parts: &BTreeMap<usize, Vec<u8>>,
) -> Result<bool, StoreError> {
    const UPSERT_SET: &str = "INSERT INTO assignment_sets (organisation_id, agent_id, version,
            content_hash, content_version, envelope, issued_at, first_monitors)
        VALUES ($1, $2, $3, $4, $3, $5, $6, $7)
        ON CONFLICT (organisation_id, agent_id) DO UPDATE SET version = excluded.version,
            content_version = CASE WHEN assignment_sets.content_hash = excluded.content_hash
                THEN assignment_sets.content_version ELSE excluded.version END,
            content_hash = excluded.content_hash, envelope = excluded.envelope,
            issued_at = excluded.issued_at, first_monitors = excluded.first_monitors
        WHERE assignment_sets.version < excluded.version";
    const DELETE_EXTRA_PARTS: &str = "DELETE FROM assignment_set_parts
        WHERE organisation_id = $1 AND agent_id = $2 AND part >= $3";
    const UPSERT_PART: &str = "INSERT INTO assignment_set_parts
            (organisation_id, agent_id, part, sealed_payload)
        VALUES ($1, $2, $3, $4)
        ON CONFLICT (organisation_id, agent_id, part)
        DO UPDATE SET sealed_payload = excluded.sealed_payload";

    let values = params![
        organisation_id,
        agent_id,
        header.version,
        header.content_hash.clone(),
        header.envelope.clone(),
        header.issued_at,
        header.first_monitor_ids.as_deref().map(encode_ids)
    ];
    if tx.execute(UPSERT_SET, values).await? == 0 {
        return Ok(false);
    }

    tx.execute(DELETE_EXTRA_PARTS, params![organisation_id, agent_id, saturating_i64(part_count)])
        .await?;
    for (part, payload) in changed_parts {
        let part = saturating_i64(*part);
        let context = part_encryption_context(organisation_id, agent_id, part);
        let ciphertext = keys.encrypt(context.as_bytes(), payload);
        tx.execute(UPSERT_PART, params![organisation_id, agent_id, part, ciphertext]).await?;
    }
    Ok(true)
}

fn saturating_i64(value: usize) -> i64 {
    i64::try_from(value).unwrap_or(i64::MAX)
}

fn encode_ids(ids: &[MonitorId]) -> Vec<u8> {
    ids.iter().flat_map(|id| *id.as_bytes()).collect()
}

/// Returns the encryption context that binds a chunk of assignments to its agent and index.
pub fn part_encryption_context(
    organisation_id: OrganisationId,
    agent_id: &str,
    part: i64,
) -> String {
    format!("set/{organisation_id}/{agent_id}/{part}")
}

/// Returns the header of the agent's latest assignment set.
pub async fn load_assignment_header(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    agent_id: &str,
) -> Result<Option<AssignmentSetHeader>, StoreError> {
    const SQL: &str = "SELECT version, content_hash, envelope, issued_at, first_monitors
        FROM assignment_sets WHERE organisation_id = $1 AND agent_id = $2";
    tx.fetch_optional_as(SQL, params![organisation_id, agent_id], |row| {
        let encoded_ids: Option<Vec<u8>> = row.get("first_monitors")?;
        let decode_ids = |bytes: Vec<u8>| {
            bytes
                .as_chunks()
                .0
                .iter()
                .copied()
                .map(Uuid::from_bytes)
                .map(MonitorId::from_uuid)
                .collect()
        };
        Ok(from_row!(row => AssignmentSetHeader {
            get: version, content_hash, envelope, issued_at;
            .. first_monitor_ids: encoded_ids.map(decode_ids),
        }))
    })
    .await
}

/// Invalidates an agent's stored assignments if the agent reports a newer version than the database
/// has. Returns `true` if this call invalidated them.
///
/// In that case, the control plane doesn't know which monitors the agent is checking. It issues new
/// assignments immediately, and doesn't assume that results reported under `agent_version` are
/// complete.
pub async fn invalidate_set(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    agent_id: &str,
    agent_version: i64,
) -> Result<bool, StoreError> {
    const SQL: &str = "UPDATE assignment_sets
        SET issued_at = 0, content_hash = $4, content_version = $5
        WHERE organisation_id = $1 AND agent_id = $2 AND version < $3 AND content_version < $5";
    let empty_hash: &[u8] = &[];
    let values = params![
        organisation_id,
        agent_id,
        agent_version,
        empty_hash,
        agent_version.saturating_add(1)
    ];
    Ok(tx.execute(SQL, values).await? == 1)
}

/// Returns the agents that need a new assignment set.
///
/// A new set is needed if the agent has none, if its set was issued at or before `issued_before`,
/// or if the issue time is in the future because the clock went backwards.
pub async fn due_for_renewal(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    issued_before: Timestamp,
    now: Timestamp,
) -> Result<Vec<String>, StoreError> {
    const SQL: &str = "SELECT a.id FROM agents a LEFT JOIN assignment_sets s
            ON s.organisation_id = a.organisation_id AND s.agent_id = a.id
        WHERE a.organisation_id = $1 AND a.state = 'enrolled'
            AND (s.issued_at IS NULL OR s.issued_at <= $2 OR s.issued_at > $3)
        ORDER BY a.id";
    tx.fetch_as(SQL, params![organisation_id, issued_before, now], |row| row.get("id")).await
}
