//! Loads past confirmation rounds, which help explain why an incident was or was not opened.

use crate::{Row, StoreError, Tx};
use crate::{from_row, params};
use hyperverge_control_core::ids::{ConfirmationId, MonitorId, OrganisationId};
use hyperverge_control_core::time::Timestamp;
use serde::Serialize;

/// A round of confirmation checks, with the orders for each region.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ConfirmationRound {
    pub id: ConfirmationId,
    pub revision: i64,
    /// Name of the region whose failure triggered the round.
    pub region: String,
    /// The agent that observed the triggering failure.
    pub agent_id: String,
    pub failures: u32,
    pub asked_at: Timestamp,
    pub expires_at: Timestamp,
    pub settled_at: Option<Timestamp>,
    /// Why the round was closed: `answered`, `expired` or `ended`.
    pub outcome: Option<String>,
    /// The order sent to each region, sorted by region name.
    pub orders: Vec<Order>,
}

/// A confirmation request to one region, and its results.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Order {
    pub region: String,
    pub agent_id: String,
    pub sent_at: Option<Timestamp>,
    pub failures: u32,
    pub successes: u32,
    pub answered_at: Option<Timestamp>,
}

/// A failure for which no confirmation round was started.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KeptBack {
    pub at: Timestamp,
    pub region: String,
    pub reason: String,
}

/// A monitor's started and skipped confirmation rounds, oldest first.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Confirmation {
    pub rounds: Vec<ConfirmationRound>,
    pub kept: Vec<KeptBack>,
    /// Whether older entries in the time range were omitted.
    pub more: bool,
}

/// Returns a monitor's latest started and skipped rounds in an inclusive time range, up to `limit`
/// of each.
pub async fn confirmation(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_id: MonitorId,
    span: (Timestamp, Timestamp),
    limit: i64,
) -> Result<Confirmation, StoreError> {
    let mut rounds = of_monitor(tx, organisation_id, monitor_id, span, limit + 1).await?;
    let mut kept = kept_back(tx, organisation_id, monitor_id, span, limit + 1).await?;

    let most = usize::try_from(limit).unwrap_or(usize::MAX);
    let more = rounds.len().max(kept.len()) > most;
    rounds.truncate(most);
    kept.truncate(most);
    rounds.reverse();
    kept.reverse();
    Ok(Confirmation { rounds, kept, more })
}

async fn kept_back(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_id: MonitorId,
    (from, to): (Timestamp, Timestamp),
    limit: i64,
) -> Result<Vec<KeptBack>, StoreError> {
    const SQL: &str = "SELECT k.kept_at, k.reason, r.name AS region FROM bursts_kept_back k
        JOIN regions r ON r.organisation_id = k.organisation_id AND r.id = k.region_id
        WHERE k.organisation_id = $1 AND k.monitor_id = $2 AND k.kept_at >= $3 AND k.kept_at <= $4
        ORDER BY k.kept_at DESC, r.name DESC LIMIT $5";
    let values = params![organisation_id, monitor_id, from, to, limit];
    let rows = tx.fetch_all(SQL, values).await?;
    rows.iter()
        .map(|row| {
            Ok(KeptBack {
                at: row.get("kept_at")?,
                region: row.get("region")?,
                reason: row.get("reason")?,
            })
        })
        .collect()
}

/// Returns a monitor's confirmation rounds, most recent first.
async fn of_monitor(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_id: MonitorId,
    (from, to): (Timestamp, Timestamp),
    limit: i64,
) -> Result<Vec<ConfirmationRound>, StoreError> {
    const ROUNDS: &str = "SELECT b.*, r.name AS region FROM bursts b
        JOIN regions r ON r.organisation_id = b.organisation_id AND r.id = b.region_id
        WHERE b.organisation_id = $1 AND b.monitor_id = $2 AND b.asked_at >= $3 AND b.asked_at <= $4
        ORDER BY b.asked_at DESC, b.id DESC LIMIT $5";

    let values = params![organisation_id, monitor_id, from, to, limit];
    let rows = tx.fetch_all(ROUNDS, values).await?;
    let mut rounds = rows.iter().map(read).collect::<Result<Vec<_>, _>>()?;

    let ids: Vec<ConfirmationId> = rounds.iter().map(|round| round.id).collect();
    let sql = crate::among!(tx, "SELECT o.*, r.name AS region FROM burst_orders o
        JOIN regions r ON r.organisation_id = o.organisation_id AND r.id = o.region_id
        WHERE o.organisation_id = $1 AND o.burst_id ", uuids "$2", " ORDER BY r.name");
    for row in tx.fetch_all(sql, params![organisation_id, ids]).await? {
        let id: ConfirmationId = row.get("burst_id")?;
        if let Some(round) = rounds.iter_mut().find(|round| round.id == id) {
            round.orders.push(read_order(&row)?);
        }
    }
    Ok(rounds)
}

fn count(row: &Row, column: &'static str) -> Result<u32, StoreError> {
    Ok(u32::try_from(row.get::<i64>(column)?).unwrap_or(u32::MAX))
}

fn read(row: &Row) -> Result<ConfirmationRound, StoreError> {
    Ok(from_row!(row => ConfirmationRound {
        get: id, revision, region, agent_id, asked_at, expires_at, settled_at, outcome;
        .. failures: count(row, "failures")?,
        orders: Vec::new(),
    }))
}

fn read_order(row: &Row) -> Result<Order, StoreError> {
    Ok(from_row!(row => Order {
        get: region, agent_id, sent_at, answered_at;
        .. failures: count(row, "failures")?,
        successes: count(row, "successes")?,
    }))
}
