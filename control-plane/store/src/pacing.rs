//! Storage for pacers, and for the rounds and test runs that are waiting for their turn.

use crate::limits::MAX_PACED_TEST_RUNS;
use crate::states::failure;
use crate::{Row, StoreError, Tx, from_row, params, to_json_column};
use hyperverge_control_core::correlation::confirmation::HOST_LOAD_WINDOW;
use hyperverge_control_core::ids::{ConfirmationId, OrganisationId, TrialId};
use hyperverge_control_core::pacing::{EndpointResult, HeldOrder, HeldRound, Priority, Release};
use hyperverge_control_core::time::Timestamp;
use hyperverge_protocol::pacing::Pacer;
use std::collections::{BTreeMap, BTreeSet};
use uuid::Uuid;

/// A source of unscheduled checks that has its own pacer.
#[derive(Debug, Clone, Copy)]
pub enum Queue {
    FirstChecks,
    Orders,
}

impl Queue {
    fn as_str(self) -> &'static str {
        match self {
            Self::FirstChecks => "first_checks",
            Self::Orders => "orders",
        }
    }
}

/// Loads a pacer and locks it until the transaction ends, so that all replicas share its turns.
pub async fn lock_pacer(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    queue: Queue,
) -> Result<Pacer, StoreError> {
    const SQL: &str = "INSERT INTO pacers (organisation_id, queue, buckets) VALUES ($1, $2, $3)
        ON CONFLICT (organisation_id, queue) DO UPDATE SET buckets = pacers.buckets RETURNING buckets";
    let idle_pacer = to_json_column("buckets", &Pacer::default())?;
    let row = tx.fetch_optional(SQL, params![organisation_id, queue.as_str(), idle_pacer]).await?;
    row.map_or(Ok(Pacer::default()), |row| row.json_or_report("buckets"))
}

/// Loads a pacer without locking it.
pub async fn load_pacer(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    queue: Queue,
) -> Result<Pacer, StoreError> {
    const SQL: &str = "SELECT buckets FROM pacers WHERE organisation_id = $1 AND queue = $2";
    let row = tx.fetch_optional(SQL, params![organisation_id, queue.as_str()]).await?;
    row.map_or(Ok(Pacer::default()), |row| row.json_or_report("buckets"))
}

/// Stores a pacer that was loaded with [`lock_pacer`].
pub async fn save_pacer(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    queue: Queue,
    pacer: &Pacer,
) -> Result<(), StoreError> {
    const SQL: &str = "UPDATE pacers SET buckets = $3 WHERE organisation_id = $1 AND queue = $2";
    let buckets = to_json_column("buckets", pacer)?;
    tx.execute(SQL, params![organisation_id, queue.as_str(), buckets]).await.map(drop)
}

/// Returns the organisations that have held orders.
pub async fn list_organisations(
    tx: &mut Tx,
    now: Timestamp,
) -> Result<Vec<OrganisationId>, StoreError> {
    const SQL: &str = "SELECT organisation_id FROM bursts
            WHERE settled_at IS NULL AND expires_at > $1 AND held_for_host IS NOT NULL
        UNION SELECT organisation_id FROM trials
            WHERE is_signed = 0 AND expires_at > $1 AND held_for_host IS NOT NULL";
    tx.fetch_as(SQL, params![now], |row| row.get("organisation_id")).await
}

/// Loads an organisation's held orders.
pub async fn lock_held_orders(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    now: Timestamp,
) -> Result<Vec<HeldOrder>, StoreError> {
    const SELECT_TEST_RUNS: &str = "SELECT id, held_for_host, start_by, test_id, cost, COUNT(*) AS region_count
        FROM trials WHERE organisation_id = $1 AND is_signed = 0 AND expires_at > $2 AND held_for_host IS NOT NULL
        GROUP BY id, held_for_host, start_by, test_id, cost ORDER BY start_by LIMIT $3";

    let mut orders = lock_held_rounds(tx, organisation_id, now).await?;
    for row in
        tx.fetch_all(SELECT_TEST_RUNS, params![organisation_id, now, MAX_PACED_TEST_RUNS]).await?
    {
        let is_gate = row.get::<Option<TrialId>>("test_id")?.is_some();
        orders.push(from_row!(row => HeldOrder {
            get: id, start_by, cost;
            .. host: row.get("held_for_host")?,
            priority: if is_gate { Priority::Gate } else { Priority::TestRun },
            region_count: row.get("region_count")?,
            round: None,
        }));
    }
    Ok(orders)
}

/// Rounds that another transaction has locked are skipped, because waiting could deadlock. So are
/// rounds that a replica of an older release has signed without waiting.
async fn lock_held_rounds(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    now: Timestamp,
) -> Result<Vec<HeldOrder>, StoreError> {
    macro_rules! select {
        ($locking:literal) => {
            concat!(
                "SELECT b.id, b.agent_id, b.held_for_host, b.endpoint, b.start_by, b.cost,
                    b.asked_at, b.expires_at, o.region_id
                FROM bursts b CROSS JOIN burst_orders o
                WHERE b.organisation_id = $1 AND b.settled_at IS NULL AND b.expires_at > $2
                    AND b.held_for_host IS NOT NULL
                    AND o.organisation_id = $1 AND o.burst_id = b.id AND o.envelope IS NULL",
                $locking
            )
        };
    }

    let sql = tx.for_update(select!(""), select!(" FOR UPDATE OF b SKIP LOCKED"));
    let mut rows_by_round: BTreeMap<Uuid, Vec<Row>> = BTreeMap::new();
    for row in tx.fetch_all(sql, params![organisation_id, now]).await? {
        rows_by_round.entry(row.get("id")?).or_default().push(row);
    }

    let mut orders = Vec::new();
    for (id, rows) in rows_by_round {
        let row = &rows[0];
        let start_by: Option<Timestamp> = row.get("start_by")?;
        orders.push(HeldOrder {
            id,
            priority: Priority::from_origin(&row.get::<String>("agent_id")?, start_by.is_some()),
            host: row.get("held_for_host")?,
            region_count: rows.len(),
            cost: row.get("cost")?,
            start_by,
            round: Some(from_row!(row => HeldRound {
                get: endpoint, requested_at = "asked_at", expires_at;
                .. regions: rows.iter().map(|row| row.get("region_id")).collect::<Result<_, _>>()?,
            })),
        });
    }
    Ok(orders)
}

/// Returns the successes of recent rounds, and the latest failures of their monitors.
pub async fn load_endpoint_results(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    now: Timestamp,
) -> Result<Vec<EndpointResult>, StoreError> {
    const SQL: &str = "SELECT b.endpoint, r.region_id, r.reason, r.message, r.failure,
            r.streak_began AS since, r.observed_at AS at
        FROM (SELECT DISTINCT monitor_id, revision, endpoint FROM bursts
            WHERE organisation_id = $1 AND asked_at > $2 AND endpoint IS NOT NULL) b CROSS JOIN region_states r
        WHERE r.organisation_id = $1 AND r.monitor_id = b.monitor_id AND r.revision = b.revision
            AND r.failures > 0 AND r.streak_began IS NOT NULL AND r.observed_at IS NOT NULL
        UNION ALL SELECT b.endpoint, o.region_id, NULL, NULL, NULL, o.answered_at, o.answered_at
        FROM bursts b CROSS JOIN burst_orders o
        WHERE b.organisation_id = $1 AND b.asked_at > $2 AND b.endpoint IS NOT NULL
            AND o.organisation_id = $1 AND o.burst_id = b.id AND o.successes > 0";
    let parse_row = |row: &Row| {
        let message: Option<String> = row.get("message")?;
        Ok(from_row!(row => EndpointResult {
            get: endpoint, region_id, reason, since, at;
            .. failure: failure::decode(row.get("failure")?, message.as_deref()),
        }))
    };
    tx.fetch_as(SQL, params![organisation_id, now - HOST_LOAD_WINDOW], parse_row).await
}

/// Postpones and releases orders that were loaded with [`lock_held_orders`].
pub async fn apply(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    release: &Release,
    now: Timestamp,
) -> Result<(), StoreError> {
    let postpone_rounds = crate::in_list_sql!(tx, "UPDATE bursts SET asked_at = $3, expires_at = $3 + expires_at - asked_at
        WHERE organisation_id = $1 AND id ", uuids "$2", "");
    let copy_expiry = crate::in_list_sql!(tx, "UPDATE burst_orders SET expires_at = (SELECT b.expires_at
            FROM bursts b WHERE b.organisation_id = $1 AND b.id = burst_orders.burst_id)
        WHERE organisation_id = $1 AND burst_id ", uuids "$2", "");
    let start_rounds = crate::in_list_sql!(tx, "UPDATE bursts SET held_for_host = NULL
        WHERE organisation_id = $1 AND id ", uuids "$2", "");
    let start_test_runs = crate::in_list_sql!(tx, "UPDATE trials SET held_for_host = NULL
        WHERE organisation_id = $1 AND id ", uuids "$2", "");
    let to_list =
        |ids: &BTreeSet<Uuid>| Vec::from_iter(ids.iter().copied().map(ConfirmationId::from_uuid));

    if !release.postponed.is_empty() {
        tx.execute(postpone_rounds, params![organisation_id, to_list(&release.postponed), now])
            .await?;
        tx.execute(copy_expiry, params![organisation_id, to_list(&release.postponed)]).await?;
    }
    for sql in [start_rounds, start_test_runs] {
        tx.execute(sql, params![organisation_id, to_list(&release.started)]).await?;
    }
    Ok(())
}
