//! Trial checks of monitors that are not saved: the orders for agents, and their answers.
//!
//! An order may contain secrets, so it is stored encrypted: first the specification, then the
//! signed envelope.

use super::confirmations::{OpenOrder, OrderKind};
use super::{StoreError, Tx};
use crate::keys::Keys;
use crate::limits::{AGENT_TEST_TRIALS, AGENT_TRIALS};
use crate::{from_row, params};
use std::collections::BTreeSet;
use uuid::Uuid;

/// A trial to store.
#[derive(Debug)]
pub struct NewTrial<'a> {
    pub organisation_id: Uuid,
    pub id: Uuid,
    pub asked_by: Uuid,
    pub asked_at: i64,
    pub expires_at: i64,
    /// The test that it belongs to, and the ms that an agent has from the signature on.
    pub test: Option<(Uuid, i64)>,
    /// The specification as the order contains it.
    pub spec_json: &'a str,
}

/// An order that waits for its signature.
#[derive(Debug)]
pub struct UnsignedTrial {
    pub organisation_id: Uuid,
    pub id: Uuid,
    pub agent_id: String,
    pub region: String,
    pub expires_at: i64,
    pub spec_json: Vec<u8>,
}

/// The order for one region, and its answer.
#[derive(Debug)]
pub struct TrialAnswer {
    pub region: String,
    pub agent_id: String,
    /// Wire `ResultRow`, as the agent sent it.
    pub answer: Option<Vec<u8>>,
}

/// How many trials a person has asked for after `since`.
pub async fn recent(
    tx: &mut Tx,
    organisation_id: Uuid,
    asked_by: Uuid,
    since: i64,
) -> Result<i64, StoreError> {
    const SQL: &str = "SELECT COUNT(DISTINCT id) AS n FROM trials
        WHERE organisation_id = $1 AND asked_by = $2 AND asked_at > $3 AND test_id IS NULL";
    let row = tx.fetch_optional(SQL, params![organisation_id, asked_by, since]).await?;
    row.map_or(Ok(0), |row| row.get("n"))
}

/// How many monitors the tests of an organisation have checked after `since`.
pub async fn recently_tested(
    tx: &mut Tx,
    organisation_id: Uuid,
    since: i64,
) -> Result<i64, StoreError> {
    const SQL: &str = "SELECT COUNT(DISTINCT id) AS n FROM trials
        WHERE organisation_id = $1 AND asked_at > $2 AND test_id IS NOT NULL";
    let row = tx.fetch_optional(SQL, params![organisation_id, since]).await?;
    row.map_or(Ok(0), |row| row.get("n"))
}

/// The trials of a test that may still get an answer.
pub async fn unanswered(
    tx: &mut Tx,
    organisation_id: Uuid,
    test_id: Uuid,
    now: i64,
) -> Result<BTreeSet<Uuid>, StoreError> {
    const SQL: &str = "SELECT DISTINCT id FROM trials
        WHERE organisation_id = $1 AND test_id = $2 AND answer IS NULL AND expires_at > $3";
    let rows = tx.fetch_all(SQL, params![organisation_id, test_id, now]).await?;
    rows.iter().map(|row| row.get("id")).collect()
}

/// Deletes trials whose orders have all expired before `old`.
pub async fn forget(tx: &mut Tx, organisation_id: Uuid, old: i64) -> Result<(), StoreError> {
    const SQL: &str = "DELETE FROM trials WHERE organisation_id = $1 AND id IN
        (SELECT id FROM trials WHERE organisation_id = $1 GROUP BY id HAVING MAX(expires_at) < $2)";
    tx.execute(SQL, params![organisation_id, old]).await.map(drop)
}

/// Stores an order for each of `agents` (region and agent).
pub async fn ask(
    tx: &mut Tx,
    keys: &Keys,
    new: &NewTrial<'_>,
    agents: &[(String, String)],
) -> Result<(), StoreError> {
    const SQL: &str =
        "INSERT INTO trials (organisation_id, id, agent_id, region, asked_by, asked_at,
            expires_at, is_signed, sealed_order, test_id, wait_ms)
        VALUES ($1, $2, $3, $4, $5, $6, $7, 0, $8, $9, $10)";
    let (test_id, wait_ms) = new.test.unzip();
    for (region, agent_id) in agents {
        let sealed = seal(keys, new.organisation_id, new.id, agent_id, new.spec_json.as_bytes());
        let values = params![
            new.organisation_id,
            new.id,
            agent_id,
            region,
            new.asked_by,
            new.asked_at,
            new.expires_at,
            sealed,
            test_id,
            wait_ms
        ];
        tx.execute(SQL, values).await?;
    }
    Ok(())
}

/// Valid orders of every organisation that wait for a signature, as far as their agents have room.
/// Those of people come before those of tests.
pub async fn unsigned(
    tx: &mut Tx,
    keys: &Keys,
    now: i64,
    limit: i64,
) -> Result<Vec<UnsignedTrial>, StoreError> {
    const SQL: &str = "SELECT t.* FROM (
            SELECT organisation_id, id, agent_id, ROW_NUMBER() OVER (PARTITION BY agent_id
                ORDER BY is_signed DESC, test_id IS NOT NULL, asked_at, id) AS place
            FROM trials WHERE answer IS NULL AND expires_at > $1) q
        JOIN trials t ON t.organisation_id = q.organisation_id AND t.id = q.id
            AND t.agent_id = q.agent_id
        WHERE t.is_signed = 0 AND (q.place <= $3 OR t.test_id IS NULL AND q.place <= $4)
        ORDER BY q.place LIMIT $2";
    let rows = tx.fetch_all(SQL, params![now, limit, AGENT_TEST_TRIALS, AGENT_TRIALS]).await?;
    rows.iter()
        .map(|row| {
            let (organisation_id, id, agent_id): (Uuid, Uuid, String) =
                (row.get("organisation_id")?, row.get("id")?, row.get("agent_id")?);
            let sealed: Vec<u8> = row.get("sealed_order")?;
            let spec_json = open(keys, organisation_id, id, &agent_id, &sealed)?;
            let (region, wait_ms) = (row.get("region")?, row.get::<Option<i64>>("wait_ms")?);
            let expires_at = wait_ms.map_or(row.get("expires_at")?, |wait_ms| now + wait_ms);
            Ok(UnsignedTrial { organisation_id, id, agent_id, region, expires_at, spec_json })
        })
        .collect()
}

/// Stores the envelope of a signed order, unless another scheduler was first.
pub async fn put_envelope(
    tx: &mut Tx,
    keys: &Keys,
    trial: &UnsignedTrial,
    envelope: &[u8],
) -> Result<bool, StoreError> {
    const SQL: &str = "UPDATE trials SET is_signed = 1, sealed_order = $4, expires_at = $5
        WHERE organisation_id = $1 AND id = $2 AND agent_id = $3 AND is_signed = 0";
    let UnsignedTrial { organisation_id, id, agent_id, expires_at, .. } = trial;
    let sealed = seal(keys, *organisation_id, *id, agent_id, envelope);
    Ok(tx.execute(SQL, params![*organisation_id, *id, agent_id, sealed, *expires_at]).await? == 1)
}

/// Signed orders that these agents have not answered.
pub async fn open_orders(
    tx: &mut Tx,
    keys: &Keys,
    agent_ids: Vec<String>,
    now: i64,
) -> Result<Vec<OpenOrder>, StoreError> {
    let sql = crate::among!(tx, "SELECT organisation_id, id, agent_id, sealed_order FROM trials
        WHERE is_signed = 1 AND answer IS NULL AND expires_at > $2 AND agent_id ", texts "$1", "");
    let rows = tx.fetch_all(sql, params![agent_ids, now]).await?;
    rows.iter()
        .map(|row| {
            let (id, agent_id): (Uuid, String) = (row.get("id")?, row.get("agent_id")?);
            let sealed: Vec<u8> = row.get("sealed_order")?;
            let envelope = open(keys, row.get("organisation_id")?, id, &agent_id, &sealed)?;
            Ok(OpenOrder { kind: OrderKind::Trial, agent_id, id, envelope })
        })
        .collect()
}

/// Stores an agent's first answer, if it was asked.
pub async fn answer(
    tx: &mut Tx,
    organisation_id: Uuid,
    agent_id: &str,
    id: Uuid,
    row: &[u8],
) -> Result<bool, StoreError> {
    const SQL: &str = "UPDATE trials SET answer = $4
        WHERE organisation_id = $1 AND id = $2 AND agent_id = $3 AND answer IS NULL";
    Ok(tx.execute(SQL, params![organisation_id, id, agent_id, row]).await? == 1)
}

/// The orders of a trial and their answers, by the regions' names.
pub async fn answers(
    tx: &mut Tx,
    organisation_id: Uuid,
    id: Uuid,
) -> Result<Vec<TrialAnswer>, StoreError> {
    const SQL: &str = "SELECT region, agent_id, answer FROM trials
        WHERE organisation_id = $1 AND id = $2 ORDER BY region";
    let rows = tx.fetch_all(SQL, params![organisation_id, id]).await?;
    rows.iter()
        .map(|row| Ok(from_row!(row => TrialAnswer { get: region, agent_id, answer; })))
        .collect()
}

fn seal(keys: &Keys, organisation: Uuid, id: Uuid, agent: &str, plain: &[u8]) -> Vec<u8> {
    keys.seal(format!("trial/{organisation}/{id}/{agent}").as_bytes(), plain)
}

fn open(
    keys: &Keys,
    organisation: Uuid,
    id: Uuid,
    agent: &str,
    sealed: &[u8],
) -> Result<Vec<u8>, StoreError> {
    let place = format!("trial/{organisation}/{id}/{agent}");
    keys.open_sealed(place.as_bytes(), sealed)
        .map_err(|error| StoreError::Column { column: "sealed_order", source: Box::new(error) })
}
