//! Loads past requests for extra checks to confirm a failure. These help explain why an incident
//! was or was not opened.

use crate::{Row, StoreError, Tx, from_row, params};
use hyperverge_control_core::ids::{ConfirmationId, MonitorId, OrganisationId};
use hyperverge_control_core::time::Timestamp;
use serde::Serialize;

/// A round of checks to confirm a failure, with the request sent to each region.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ConfirmationRound {
    pub id: ConfirmationId,
    pub revision: i64,
    /// Name of the region whose failure triggered the confirmation checks.
    pub region: String,
    /// The agent that observed the triggering failure.
    pub agent_id: String,
    pub failures: u32,
    pub asked_at: Timestamp,
    pub expires_at: Timestamp,
    pub settled_at: Option<Timestamp>,
    /// Why the confirmation finished: `answered`, `expired` or `ended`.
    pub outcome: Option<String>,
    /// The check request sent to each region, sorted by region name.
    pub orders: Vec<RegionConfirmation>,
}

/// A confirmation request to one region, and its results.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct RegionConfirmation {
    pub region: String,
    pub agent_id: String,
    pub sent_at: Option<Timestamp>,
    pub failures: u32,
    pub successes: u32,
    pub answered_at: Option<Timestamp>,
}

/// A failure for which no confirmation checks were requested.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SkippedRound {
    pub skipped_at: Timestamp,
    pub region: String,
    pub reason: String,
}

/// Past attempts to confirm a monitor's failures with extra checks, oldest first. Includes skipped
/// attempts.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ConfirmationHistory {
    pub rounds: Vec<ConfirmationRound>,
    pub skipped_rounds: Vec<SkippedRound>,
    /// Whether older entries in the time range were omitted.
    pub has_more: bool,
}

/// Returns a monitor's latest started and skipped confirmations in an inclusive time range, up to
/// `limit` of each.
pub async fn load_history(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_id: MonitorId,
    time_range: (Timestamp, Timestamp),
    limit: i64,
) -> Result<ConfirmationHistory, StoreError> {
    let (from, to) = time_range;
    let mut rounds = load_rounds(tx, organisation_id, monitor_id, from, to, limit + 1).await?;
    let mut skipped_rounds =
        load_skipped_rounds(tx, organisation_id, monitor_id, from, to, limit + 1).await?;

    let max_len = usize::try_from(limit).unwrap_or(usize::MAX);
    let has_more = rounds.len().max(skipped_rounds.len()) > max_len;
    rounds.truncate(max_len);
    skipped_rounds.truncate(max_len);
    rounds.reverse();
    skipped_rounds.reverse();
    Ok(ConfirmationHistory { rounds, skipped_rounds, has_more })
}

async fn load_skipped_rounds(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_id: MonitorId,
    from: Timestamp,
    to: Timestamp,
    limit: i64,
) -> Result<Vec<SkippedRound>, StoreError> {
    const SQL: &str = "SELECT k.kept_at, k.reason, r.name AS region FROM bursts_kept_back k
        JOIN regions r ON r.organisation_id = k.organisation_id AND r.id = k.region_id
        WHERE k.organisation_id = $1 AND k.monitor_id = $2 AND k.kept_at >= $3 AND k.kept_at <= $4
        ORDER BY k.kept_at DESC, r.name DESC LIMIT $5";
    let values = params![organisation_id, monitor_id, from, to, limit];
    tx.fetch_as(SQL, values, |row| {
        Ok(from_row!(row => SkippedRound { get: skipped_at = "kept_at", region, reason; }))
    })
    .await
}

/// Returns past attempts to confirm a monitor's failures with extra checks, most recent first.
async fn load_rounds(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_id: MonitorId,
    from: Timestamp,
    to: Timestamp,
    limit: i64,
) -> Result<Vec<ConfirmationRound>, StoreError> {
    const SELECT_ROUNDS: &str = "SELECT b.*, r.name AS region FROM bursts b
        JOIN regions r ON r.organisation_id = b.organisation_id AND r.id = b.region_id
        WHERE b.organisation_id = $1 AND b.monitor_id = $2 AND b.asked_at >= $3 AND b.asked_at <= $4
        ORDER BY b.asked_at DESC, b.id DESC LIMIT $5";

    let values = params![organisation_id, monitor_id, from, to, limit];
    let rows = tx.fetch_all(SELECT_ROUNDS, values).await?;
    let mut rounds = rows.iter().map(round_from_row).collect::<Result<Vec<_>, _>>()?;

    let ids: Vec<ConfirmationId> = rounds.iter().map(|round| round.id).collect();
    let sql = crate::in_list_sql!(tx, "SELECT o.*, r.name AS region FROM burst_orders o
        JOIN regions r ON r.organisation_id = o.organisation_id AND r.id = o.region_id
        WHERE o.organisation_id = $1 AND o.burst_id ", uuids "$2", " ORDER BY r.name");
    for row in tx.fetch_all(sql, params![organisation_id, ids]).await? {
        let id: ConfirmationId = row.get("burst_id")?;
        if let Some(round) = rounds.iter_mut().find(|round| round.id == id) {
            round.orders.push(region_confirmation_from_row(&row)?);
        }
    }
    Ok(rounds)
}

fn round_from_row(row: &Row) -> Result<ConfirmationRound, StoreError> {
    Ok(from_row!(row => ConfirmationRound {
        get: id, revision, region, agent_id, asked_at, expires_at, settled_at, outcome, failures;
        .. orders: Vec::new(),
    }))
}

fn region_confirmation_from_row(row: &Row) -> Result<RegionConfirmation, StoreError> {
    Ok(from_row!(row => RegionConfirmation {
        get: region, agent_id, sent_at, answered_at, failures, successes;
    }))
}
