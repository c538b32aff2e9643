//! Storage for trials, which are test runs of unsaved monitors, and for their results.

mod orders;
pub mod previews;

pub use orders::{UnsignedTrial, list_open_orders, list_unsigned, store_envelope};

use super::{StoreError, Tx};
use crate::{from_row, params};
use hyperverge_control_base::keys::Keys;
use hyperverge_control_core::ids::{ActorId, OrganisationId, TrialId};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use orders::encrypt_order;
use std::collections::BTreeSet;

/// A test run to insert.
#[derive(Debug)]
pub struct NewTrial<'a> {
    pub organisation_id: OrganisationId,
    pub id: TrialId,
    pub requested_by: ActorId,
    pub requested_at: Timestamp,
    pub expires_at: Timestamp,
    /// The host on which the run waits for its turn.
    pub target_host: String,
    /// The number of tokens that a check takes (`pacing::check_cost`).
    pub cost: i64,
    /// When the run starts, even if its turn hasn't come.
    pub start_by: Timestamp,
    /// Replaces `expires_at` once the request to the agent is signed.
    pub response_timeout: TimeDelta,
    /// The automated test that this run belongs to, if any.
    pub test_id: Option<TrialId>,
    /// Whether agents should also send a preview of the target's response.
    pub wants_preview: bool,
    /// The monitor specification to send to the agents.
    pub spec_json: &'a str,
}

/// The result of a test run in one region.
#[derive(Debug)]
pub struct TrialRegionResult {
    pub region: String,
    pub agent_id: String,
    /// The wire-encoded `ResultRow` sent by the agent, or `None` if it has not responded.
    pub answer: Option<Vec<u8>>,
    pub expires_at: Timestamp,
}

/// Returns the number of interactive test runs that a user requested after `since`.
pub async fn count_recent_by_user(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    requested_by: ActorId,
    since: Timestamp,
) -> Result<i64, StoreError> {
    const SQL: &str = "SELECT COUNT(DISTINCT id) AS n FROM trials
        WHERE organisation_id = $1 AND asked_by = $2 AND asked_at > $3 AND test_id IS NULL";
    let row = tx.fetch_optional(SQL, params![organisation_id, requested_by, since]).await?;
    row.map_or(Ok(0), |row| row.get("n"))
}

/// Returns the number of monitors that the organisation's automated tests ran after `since`.
pub async fn count_recent_automated_runs(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    since: Timestamp,
) -> Result<i64, StoreError> {
    const SQL: &str = "SELECT COUNT(DISTINCT id) AS n FROM trials
        WHERE organisation_id = $1 AND asked_at > $2 AND test_id IS NOT NULL";
    let row = tx.fetch_optional(SQL, params![organisation_id, since]).await?;
    row.map_or(Ok(0), |row| row.get("n"))
}

/// Returns the IDs of a test's runs that are still waiting for a result.
pub async fn list_pending(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    test_id: TrialId,
    now: Timestamp,
) -> Result<BTreeSet<TrialId>, StoreError> {
    const SQL: &str = "SELECT DISTINCT id FROM trials
        WHERE organisation_id = $1 AND test_id = $2 AND answer IS NULL AND expires_at > $3";
    let rows = tx.fetch_all(SQL, params![organisation_id, test_id, now]).await?;
    rows.iter().map(|row| row.get("id")).collect()
}

/// Deletes test runs that expired in every region before `cutoff`.
pub async fn delete_expired(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    cutoff: Timestamp,
) -> Result<(), StoreError> {
    const SQL: &str = "DELETE FROM trials WHERE organisation_id = $1 AND id IN
        (SELECT id FROM trials WHERE organisation_id = $1 GROUP BY id HAVING MAX(expires_at) < $2)";
    tx.execute(SQL, params![organisation_id, cutoff]).await.map(drop)
}

/// Queues a test run for each `(region, agent ID)` in `agents`.
pub async fn enqueue(
    tx: &mut Tx,
    keys: &Keys,
    trial: &NewTrial<'_>,
    agents: &[(String, String)],
) -> Result<(), StoreError> {
    const SQL: &str =
        "INSERT INTO trials (organisation_id, id, agent_id, region, asked_by, asked_at,
            expires_at, is_signed, sealed_order, test_id, wait_ms, wants_preview, held_for_host, start_by, cost)
        VALUES ($1, $2, $3, $4, $5, $6, $7, 0, $8, $9, $10, $11, $12, $13, $14)";

    for (region, agent_id) in agents {
        let encrypted_spec = encrypt_order(
            keys,
            trial.organisation_id,
            trial.id,
            agent_id,
            trial.spec_json.as_bytes(),
        );
        let values = params![
            trial.organisation_id,
            trial.id,
            agent_id,
            region,
            trial.requested_by,
            trial.requested_at,
            trial.expires_at,
            encrypted_spec,
            trial.test_id,
            trial.response_timeout,
            i64::from(trial.wants_preview),
            &trial.target_host,
            trial.start_by,
            trial.cost
        ];
        tx.execute(SQL, values).await?;
    }
    Ok(())
}

/// Stores an agent's result. Returns `false` if it is a duplicate or was not requested.
pub async fn record_result(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    agent_id: &str,
    id: TrialId,
    row: &[u8],
) -> Result<bool, StoreError> {
    const SQL: &str = "UPDATE trials SET answer = $4
        WHERE organisation_id = $1 AND id = $2 AND agent_id = $3 AND answer IS NULL";
    Ok(tx.execute(SQL, params![organisation_id, id, agent_id, row]).await? == 1)
}

/// Returns a test run's result for each region, ordered by region name.
pub async fn list_results(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    id: TrialId,
) -> Result<Vec<TrialRegionResult>, StoreError> {
    const SQL: &str = "SELECT region, agent_id, answer, expires_at FROM trials
        WHERE organisation_id = $1 AND id = $2 ORDER BY region";
    tx.fetch_as(SQL, params![organisation_id, id], |row| {
        Ok(from_row!(row => TrialRegionResult { get: region, agent_id, answer, expires_at; }))
    })
    .await
}
