//! Stores the data that determines whether a region helps decide a monitor's status: whether the
//! region has been able to check the target, and whether its agents are revoked.

use super::{Row, StoreError, Tx, encode_json_rows, encode_json_uuid};
use crate::{from_row, params};
use hyperverge_control_core::correlation::VoteEligibility;
use hyperverge_control_core::history::{RegionAbility, Revocation};
use hyperverge_control_core::ids::{MonitorId, OrganisationId, RegionId};
use hyperverge_control_core::time::Timestamp;
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};

/// Maximum number of historical rows to load. The most recent are kept.
const MAX_HISTORY_ROWS: i64 = 10_000;

/// Records whether an agent was able to check each `(monitor ID, revision)`.
///
/// Each value is the start time of the first check that succeeded or failed, or `None` if the agent
/// rejected the check.
pub async fn record_eligibility(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    region_id: RegionId,
    agent_id: &str,
    first_checks: &BTreeMap<(MonitorId, i64), Option<Timestamp>>,
) -> Result<(), StoreError> {
    if first_checks.is_empty() {
        return Ok(());
    }

    let sql = crate::with_rows_sql!(tx, "$4", [monitor_id uuid, revision bigint, able_at bigint],
        "UPDATE assignments SET able_at = COALESCE(l.able_at, assignments.able_at),
            has_refused = (assignments.has_refused OR l.able_at IS NULL)
        FROM listed l WHERE assignments.organisation_id = $1
            AND assignments.monitor_id = l.monitor_id AND assignments.region_id = $2
            AND assignments.revision = l.revision AND assignments.agent_id = $3",
        hint "assignments.monitor_id IN (SELECT monitor_id FROM listed)");
    let rows = first_checks.iter().map(|((monitor_id, revision), first_check_at)| {
        json!({ "monitor_id": encode_json_uuid(*monitor_id), "revision": revision, "able_at": first_check_at })
    });
    tx.execute(sql, params![organisation_id, region_id, agent_id, encode_json_rows(rows)])
        .await
        .map(drop)
}

/// Returns whether each region counts when deciding if a monitor's current target is down. The map
/// is keyed by `(monitor ID, region ID)`.
pub async fn load_eligibility(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: Vec<MonitorId>,
) -> Result<BTreeMap<(MonitorId, RegionId), VoteEligibility>, StoreError> {
    if monitor_ids.is_empty() {
        return Ok(BTreeMap::new());
    }

    let sql = crate::in_list_sql!(tx, "SELECT a.monitor_id, a.region_id, MIN(a.able_at) AS able_at,
            COUNT(CASE WHEN a.has_refused THEN 1 END) AS refusals,
            MAX(CASE WHEN a.ended_at IS NULL THEN a.assigned_at END) AS assigned_at
        FROM monitors m JOIN assignments a ON a.organisation_id = m.organisation_id
            AND a.monitor_id = m.id AND a.revision >= m.target_revision
        WHERE m.organisation_id = $1 AND m.id ", uuids "$2", " GROUP BY a.monitor_id, a.region_id");
    let parse_row = |row: &Row| {
        let eligibility = from_row!(row => VoteEligibility {
            get: able_at, assigned_at;
            .. has_refused: row.get::<i64>("refusals")? > 0, is_revoked: false,
        });
        Ok(((row.get("monitor_id")?, row.get("region_id")?), eligibility))
    };

    tx.fetch_all(sql, params![organisation_id, monitor_ids]).await?.iter().map(parse_row).collect()
}

/// Returns which regions were able to check each revision of the given monitors.
pub async fn load_eligibility_history(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: Vec<MonitorId>,
) -> Result<BTreeMap<MonitorId, Vec<RegionAbility>>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT * FROM (SELECT monitor_id, region_id, revision, able_at, has_refused,
            ROW_NUMBER() OVER (PARTITION BY monitor_id ORDER BY revision DESC) AS place
        FROM assignments WHERE organisation_id = $1 AND (able_at IS NOT NULL OR has_refused)
            AND monitor_id ", uuids "$2", ") a WHERE place <= $3 ORDER BY place");
    let rows = tx.fetch_all(sql, params![organisation_id, monitor_ids, MAX_HISTORY_ROWS]).await?;
    super::history::group_by_monitor(&rows, |row| {
        Ok(from_row!(row => RegionAbility { get: region_id, revision, able_at, has_refused; }))
    })
}

/// Updates a region's revocation state after one of its agents is revoked or enrolled.
pub async fn sync_region_revocation(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    region_id: RegionId,
    now: Timestamp,
) -> Result<(), StoreError> {
    // Lock the region so that concurrent revocations see each other's changes.
    const LOCK: &str = "UPDATE regions SET id = id WHERE organisation_id = $1 AND id = $2";
    const END_REVOCATION: &str = "UPDATE revocations SET until_at = $3
        WHERE organisation_id = $1 AND region_id = $2 AND until_at IS NULL AND EXISTS (SELECT 1
            FROM agents WHERE organisation_id = $1 AND region_id = $2 AND state <> 'revoked')";
    const START_REVOCATION: &str = "INSERT INTO revocations (organisation_id, region_id, from_at)
        SELECT $1, $2, $3 WHERE NOT EXISTS (SELECT 1
            FROM agents WHERE organisation_id = $1 AND region_id = $2 AND state <> 'revoked')
        AND NOT EXISTS (SELECT 1
            FROM revocations WHERE organisation_id = $1 AND region_id = $2 AND until_at IS NULL)
        ON CONFLICT (organisation_id, region_id, from_at) DO UPDATE SET until_at = NULL";

    tx.execute(LOCK, params![organisation_id, region_id]).await?;
    tx.execute(END_REVOCATION, params![organisation_id, region_id, now]).await?;
    tx.execute(START_REVOCATION, params![organisation_id, region_id, now]).await.map(drop)
}

/// Returns the region revocations that are ongoing or ended at or after `since`.
pub async fn list_revocations(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    since: Timestamp,
) -> Result<Vec<Revocation>, StoreError> {
    const SQL: &str = "SELECT region_id, from_at, until_at FROM revocations
        WHERE organisation_id = $1 AND (until_at IS NULL OR until_at >= $2)
        ORDER BY from_at DESC LIMIT $3";
    let parse_row = |row: &Row| {
        let from = row.get("from_at")?;
        let until = row.get("until_at")?;
        Ok(Revocation { region_id: row.get("region_id")?, from, until })
    };
    tx.fetch_as(SQL, params![organisation_id, since, MAX_HISTORY_ROWS], parse_row).await
}

/// Returns the regions whose agents are all revoked.
pub async fn revoked_regions(
    tx: &mut Tx,
    organisation_id: OrganisationId,
) -> Result<BTreeSet<RegionId>, StoreError> {
    let active_revocations = list_revocations(tx, organisation_id, Timestamp::MAX).await?;
    Ok(active_revocations.into_iter().map(|revocation| revocation.region_id).collect())
}
