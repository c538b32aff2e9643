//! Samples an organisation's monitors when reading all of them would be too slow.

use super::{StoreError, Tx, bulk_select_sql, fetch_bulk, monitors};
use crate::limits::{
    RECENT_FAILURE_SAMPLES, SAMPLES_PER_AGENT, SAMPLING_THRESHOLD, TARGET_SAMPLE_SIZE,
};
use crate::params;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::{TimeDelta, Timestamp};

/// How far back to look for recent confirmation checks.
const CONFIRMATION_LOOKBACK: TimeDelta = TimeDelta::from_mins(1);

/// An evenly distributed sample of an organisation's monitors.
#[derive(Debug, Clone)]
pub struct Sample {
    pub ids: Vec<MonitorId>,
    /// Number of monitors that each sampled monitor represents. A weight of 1 means that all
    /// monitors are included.
    pub weight: u32,
}

/// Draws a sample of monitors that changes every second. For a small organisation, returns all
/// monitors.
pub async fn draw(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    now: Timestamp,
) -> Result<Sample, StoreError> {
    let count = monitors::count(tx, organisation_id).await?;
    let weight = if count > SAMPLING_THRESHOLD { count / TARGET_SAMPLE_SIZE } else { 1 };
    let ids = sample_ids(tx, organisation_id, weight, now.as_secs() % (count + 1)).await?;
    Ok(Sample { ids, weight: u32::try_from(weight).unwrap_or(u32::MAX) })
}

/// Returns the IDs of all of the organisation's monitors.
pub async fn all_monitor_ids(
    tx: &mut Tx,
    organisation_id: OrganisationId,
) -> Result<Vec<MonitorId>, StoreError> {
    sample_ids(tx, organisation_id, 1, 0).await
}

async fn sample_ids(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    weight: i64,
    offset: i64,
) -> Result<Vec<MonitorId>, StoreError> {
    // Use Fibonacci hashing rather than a fixed stride, which could coincide with a pattern in
    // generated monitors.
    let sql = bulk_select_sql!(tx, "place", bytes [], uuids ["id"],
        "FROM (SELECT id, ROW_NUMBER() OVER (ORDER BY id) AS place
            FROM monitors WHERE organisation_id = $1) AS numbered
        WHERE (place + $3) * 2654435761 % 4294967296 < 4294967296 / $2");
    let mut rows: Vec<(i64, MonitorId)> =
        fetch_bulk(tx, sql, params![organisation_id, weight, offset]).await?;
    rows.sort_unstable();
    Ok(rows.into_iter().map(|(_, id)| id).collect())
}

/// Selects monitors to examine when looking for faulty agents: a few from each agent, plus those
/// that failed most recently. This reveals a faulty agent sooner than a uniform sample would.
pub async fn draw_targeted_sample(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    now: Timestamp,
) -> Result<Vec<MonitorId>, StoreError> {
    const SELECT_PER_AGENT: &str = "WITH RECURSIVE firsts (agent_id, monitor_id, place) AS (
            SELECT id, $2, 0 FROM agents WHERE organisation_id = $1 AND state = 'enrolled'
            UNION ALL SELECT f.agent_id, (SELECT a.monitor_id FROM assignments a
                    WHERE a.organisation_id = $1 AND a.agent_id = f.agent_id
                        AND a.ended_at IS NULL AND a.monitor_id > f.monitor_id
                    ORDER BY a.monitor_id LIMIT 1), f.place + 1
                FROM firsts f WHERE f.monitor_id IS NOT NULL AND f.place < $3)
        SELECT DISTINCT monitor_id FROM firsts WHERE monitor_id > $2";
    const SELECT_RECENTLY_CONFIRMED: &str = "SELECT monitor_id FROM bursts
        WHERE organisation_id = $1 AND asked_at >= $2 ORDER BY asked_at DESC LIMIT $3";
    const SELECT_OPEN_INCIDENTS: &str = "SELECT subject_id FROM incidents
        WHERE organisation_id = $1 AND subject_kind || '' = 'monitor' AND resolved_at IS NULL
        ORDER BY id DESC LIMIT $2";

    let values = params![organisation_id, RECENT_FAILURE_SAMPLES];
    let mut ids: Vec<MonitorId> =
        tx.fetch_as(SELECT_OPEN_INCIDENTS, values, |row| row.parse("subject_id")).await?;
    for (sql, values) in [
        (SELECT_PER_AGENT, params![organisation_id, MonitorId::nil(), SAMPLES_PER_AGENT]),
        (
            SELECT_RECENTLY_CONFIRMED,
            params![organisation_id, now - CONFIRMATION_LOOKBACK, RECENT_FAILURE_SAMPLES],
        ),
    ] {
        ids.extend(tx.fetch_as(sql, values, |row| row.get::<MonitorId>("monitor_id")).await?);
    }
    Ok(ids)
}
