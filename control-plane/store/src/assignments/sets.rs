//! The newest signed set of each agent, and its parts. They hold secrets of monitors, so they are
//! stored encrypted.

use crate::{StoreError, Tx};
use crate::{from_row, params};
use hyperverge_control_base::keys::Keys;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::Timestamp;
use std::collections::BTreeMap;
use uuid::Uuid;

/// A signed set.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredSet {
    pub version: i64,
    /// The hash of all parts. If it is unchanged, the set has only been renewed.
    pub content_hash: Vec<u8>,
    /// Encoded wire `Envelope` with the `AssignmentSet`.
    pub envelope: Vec<u8>,
    /// Encoded wire `AssignmentPart`s.
    pub parts: Vec<Vec<u8>>,
    pub issued_at: Timestamp,
}

/// A signed set without its parts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SetHead {
    pub version: i64,
    /// See [`StoredSet::content_hash`].
    pub content_hash: Vec<u8>,
    /// Encoded wire `Envelope` with the `AssignmentSet`.
    pub envelope: Vec<u8>,
    pub issued_at: Timestamp,
    /// The lowest monitor id of each part; `None` if the parts are not ranges of ids.
    pub first_monitors: Option<Vec<MonitorId>>,
}

/// The agent's newest set, if it is newer than `held`. 0 means that the agent has none.
pub async fn newest_set(
    tx: &mut Tx,
    keys: &Keys,
    organisation_id: OrganisationId,
    agent_id: &str,
    held: i64,
) -> Result<Option<StoredSet>, StoreError> {
    const SET: &str = "SELECT * FROM assignment_sets
        WHERE organisation_id = $1 AND agent_id = $2 AND version > $3";
    const PARTS: &str = "SELECT sealed_payload FROM assignment_set_parts
        WHERE organisation_id = $1 AND agent_id = $2 ORDER BY part";
    let Some(row) = tx.fetch_optional(SET, params![organisation_id, agent_id, held]).await? else {
        return Ok(None);
    };
    let mut parts = Vec::new();
    let rows = tx.fetch_all(PARTS, params![organisation_id, agent_id]).await?;
    for (index, row) in (0i64..).zip(&rows) {
        let sealed: Vec<u8> = row.get("sealed_payload")?;
        let place = sealed_part_place(organisation_id, agent_id, index);
        let part = keys.open_sealed(place.as_bytes(), &sealed).map_err(|error| {
            StoreError::Column { column: "sealed_payload", source: Box::new(error) }
        })?;
        parts.push(part);
    }
    Ok(Some(StoredSet {
        version: row.get("version")?,
        content_hash: row.get("content_hash")?,
        envelope: row.get("envelope")?,
        parts,
        issued_at: row.get("issued_at")?,
    }))
}

/// The newest set version of each of these agents. A gateway asks this every second for its
/// sessions.
pub async fn set_versions(
    tx: &mut Tx,
    agent_ids: Vec<String>,
) -> Result<Vec<(String, i64)>, StoreError> {
    let sql = crate::among!(tx, "SELECT s.agent_id, s.version FROM agents a JOIN assignment_sets s
            ON s.organisation_id = a.organisation_id AND s.agent_id = a.id
        WHERE a.id ", texts "$1", " ORDER BY s.agent_id");
    let rows = tx.fetch_all(sql, params![agent_ids]).await?;
    rows.iter().map(|row| Ok((row.get("agent_id")?, row.get("version")?))).collect()
}

/// Replaces the agent's set. Returns false and changes nothing if a newer one is stored.
pub async fn put_set(
    tx: &mut Tx,
    keys: &Keys,
    organisation_id: OrganisationId,
    agent_id: &str,
    set: &StoredSet,
) -> Result<bool, StoreError> {
    let head = SetHead {
        version: set.version,
        content_hash: set.content_hash.clone(),
        envelope: set.envelope.clone(),
        issued_at: set.issued_at,
        first_monitors: None,
    };
    let parts: BTreeMap<usize, Vec<u8>> = set.parts.iter().cloned().enumerate().collect();
    put(tx, keys, organisation_id, agent_id, &head, set.parts.len(), &parts).await
}

/// Replaces `head` and the `changed` parts of the agent's set, and keeps the other parts. Returns
/// false if a newer set is stored, like [`put_set`].
pub async fn change_set(
    tx: &mut Tx,
    keys: &Keys,
    organisation_id: OrganisationId,
    agent_id: &str,
    head: &SetHead,
    changed: &BTreeMap<usize, Vec<u8>>,
) -> Result<bool, StoreError> {
    let parts = head.first_monitors.as_ref().map_or(0, Vec::len);
    put(tx, keys, organisation_id, agent_id, head, parts, changed).await
}

async fn put(
    tx: &mut Tx,
    keys: &Keys,
    organisation_id: OrganisationId,
    agent_id: &str,
    head: &SetHead,
    parts: usize,
    changed: &BTreeMap<usize, Vec<u8>>,
) -> Result<bool, StoreError> {
    const SET: &str = "INSERT INTO assignment_sets (organisation_id, agent_id, version,
            content_hash, content_version, envelope, issued_at, first_monitors)
        VALUES ($1, $2, $3, $4, $3, $5, $6, $7)
        ON CONFLICT (organisation_id, agent_id) DO UPDATE SET version = excluded.version,
            content_version = CASE WHEN assignment_sets.content_hash = excluded.content_hash
                THEN assignment_sets.content_version ELSE excluded.version END,
            content_hash = excluded.content_hash, envelope = excluded.envelope,
            issued_at = excluded.issued_at, first_monitors = excluded.first_monitors
        WHERE assignment_sets.version < excluded.version";
    const GONE: &str = "DELETE FROM assignment_set_parts
        WHERE organisation_id = $1 AND agent_id = $2 AND part >= $3";
    const PART: &str = "INSERT INTO assignment_set_parts
            (organisation_id, agent_id, part, sealed_payload)
        VALUES ($1, $2, $3, $4)
        ON CONFLICT (organisation_id, agent_id, part)
        DO UPDATE SET sealed_payload = excluded.sealed_payload";
    let values = params![
        organisation_id,
        agent_id,
        head.version,
        head.content_hash.clone(),
        head.envelope.clone(),
        head.issued_at,
        head.first_monitors.as_deref().map(ids_bytes)
    ];
    if tx.execute(SET, values).await? == 0 {
        return Ok(false);
    }
    tx.execute(GONE, params![organisation_id, agent_id, number(parts)]).await?;
    for (part, payload) in changed {
        let part = number(*part);
        let place = sealed_part_place(organisation_id, agent_id, part);
        let sealed = keys.seal(place.as_bytes(), payload);
        tx.execute(PART, params![organisation_id, agent_id, part, sealed]).await?;
    }
    Ok(true)
}

fn number(part: usize) -> i64 {
    i64::try_from(part).unwrap_or(i64::MAX)
}

fn ids_bytes(ids: &[MonitorId]) -> Vec<u8> {
    ids.iter().flat_map(|id| *id.as_bytes()).collect()
}

/// The encryption binds a part to its agent and number.
pub fn sealed_part_place(organisation_id: OrganisationId, agent_id: &str, part: i64) -> String {
    format!("set/{organisation_id}/{agent_id}/{part}")
}

/// The agent's newest set without its parts.
pub async fn set_head(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    agent_id: &str,
) -> Result<Option<SetHead>, StoreError> {
    const SQL: &str = "SELECT version, content_hash, envelope, issued_at, first_monitors
        FROM assignment_sets WHERE organisation_id = $1 AND agent_id = $2";
    let row = tx.fetch_optional(SQL, params![organisation_id, agent_id]).await?;
    row.map(|row| {
        let firsts: Option<Vec<u8>> = row.get("first_monitors")?;
        let ids = |bytes: Vec<u8>| {
            bytes
                .as_chunks()
                .0
                .iter()
                .copied()
                .map(Uuid::from_bytes)
                .map(MonitorId::from_uuid)
                .collect()
        };
        Ok(from_row!(row => SetHead {
            get: version, content_hash, envelope, issued_at;
            .. first_monitors: firsts.map(ids),
        }))
    })
    .transpose()
}

/// Handles an agent that holds a newer set (`held`) than any stored one, so its assignments are
/// unknown. It gets a new set at once, and reports made with the held one do not count as complete.
/// Returns whether that was new.
pub async fn doubt_set(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    agent_id: &str,
    held: i64,
) -> Result<bool, StoreError> {
    const SQL: &str = "UPDATE assignment_sets
        SET issued_at = 0, content_hash = $4, content_version = $5
        WHERE organisation_id = $1 AND agent_id = $2 AND version < $3 AND content_version < $5";
    let unknown: &[u8] = &[];
    let values = params![organisation_id, agent_id, held, unknown, held.saturating_add(1)];
    Ok(tx.execute(SQL, values).await? == 1)
}

/// Agents that need a new set: theirs was issued at or before `issued_before`, or after `now`
/// because the clock was set back, or they have none.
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
    let rows = tx.fetch_all(SQL, params![organisation_id, issued_before, now]).await?;
    rows.iter().map(|row| row.get("id")).collect()
}
