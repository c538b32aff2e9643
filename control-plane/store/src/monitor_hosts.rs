//! Finds monitors by the host that they connect to.
//!
//! The `host` column is only an index into the specifications. It is null for monitors that an
//! older release created, until [`index_missing`] fills it in.

use super::{StoreError, Tx, confirmations, specs};
use crate::{from_row, params};
use hyperverge_control_core::evaluation::{HOST_OUTAGE_WINDOW, HostMonitor, MAX_HOST_MONITORS};
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::Timestamp;
use hyperverge_protocol::monitor::{Kind, MonitorSpec};

/// Returns the value of the `host` column, which is empty for a monitor that connects to nothing.
pub(crate) fn column_value(redacted_spec: &MonitorSpec) -> String {
    match redacted_spec.kind {
        Kind::Heartbeat => String::new(),
        _ => redacted_spec.connection_host(),
    }
}

/// Returns `true` if any monitor lacks its host.
pub async fn any_missing(tx: &mut Tx) -> Result<bool, StoreError> {
    const SQL: &str = "SELECT 1 AS n FROM monitors WHERE host IS NULL LIMIT 1";
    Ok(tx.fetch_optional(SQL, params![]).await?.is_some())
}

/// Stores the host of up to `limit` monitors that lack one.
pub async fn index_missing(tx: &mut Tx, limit: i64) -> Result<(), StoreError> {
    const SELECT: &str =
        "SELECT organisation_id, id, open_spec FROM monitors WHERE host IS NULL LIMIT $1";
    const SELECT_FOR_UPDATE: &str = "SELECT organisation_id, id, open_spec FROM monitors
        WHERE host IS NULL LIMIT $1 FOR UPDATE SKIP LOCKED";
    const UPDATE: &str = "UPDATE monitors SET host = $3 WHERE organisation_id = $1 AND id = $2";

    for row in tx.fetch_all(tx.for_update(SELECT, SELECT_FOR_UPDATE), params![limit]).await? {
        let organisation_id: OrganisationId = row.get("organisation_id")?;
        let id: MonitorId = row.get("id")?;
        // A specification that only a newer release can parse gets an empty host.
        let spec = row.read_or_report(specs::redacted_from_row);
        let host = spec.map(|spec| column_value(&spec)).unwrap_or_default();
        tx.execute(UPDATE, params![organisation_id, id, host]).await?;
    }
    Ok(())
}

/// Counts a host's enabled monitors.
pub async fn count_enabled(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    host: &str,
) -> Result<i64, StoreError> {
    const SQL: &str =
        "SELECT COUNT(*) AS n FROM monitors WHERE host = $2 AND organisation_id = $1 AND enabled";
    let row = tx.fetch_optional(SQL, params![organisation_id, host]).await?;
    row.map_or(Ok(0), |row| row.get("n"))
}

/// Returns how many scheduled checks a host receives per minute, from all regions together.
///
/// Only [`MAX_HOST_MONITORS`] monitors are counted, so this is a lower bound for larger hosts.
pub async fn checks_per_minute(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    host: &str,
) -> Result<u32, StoreError> {
    const MILLISECONDS_PER_MINUTE: i64 = 60_000;
    // Each term is scaled by another factor of 60,000, so that integer division loses nothing.
    const SQL: &str = "SELECT CAST(COALESCE(SUM((SELECT SUM(3600000000 / a.interval_ms)
                FROM assignments a WHERE a.organisation_id = $1 AND a.monitor_id = m.id
                    AND a.ended_at IS NULL)), 0) AS BIGINT) AS scaled_rate
        FROM (SELECT id FROM monitors
            WHERE host = $2 AND organisation_id = $1 AND enabled LIMIT $3) AS m";

    let row = tx.fetch_optional(SQL, params![organisation_id, host, MAX_HOST_MONITORS]).await?;
    let scaled_rate: i64 = row.map_or(Ok(0), |row| row.get("scaled_rate"))?;
    Ok(u32::try_from(scaled_rate / MILLISECONDS_PER_MINUTE).unwrap_or(u32::MAX))
}

/// Returns a host's enabled monitors, except those that were down before the current outage.
pub async fn load_states(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    host: &str,
    now: Timestamp,
) -> Result<Vec<HostMonitor>, StoreError> {
    // `CROSS JOIN` makes SQLite start with the host's monitors.
    const SQL: &str = "SELECT m.id, s.verdict, s.since, (SELECT MAX(r.streak_began)
                FROM region_states r WHERE r.organisation_id = $1 AND r.monitor_id = m.id
                    AND r.revision = m.revision AND r.failures > 0) AS failing_since
        FROM monitors m CROSS JOIN monitor_states s
        WHERE m.host = $2 AND m.organisation_id = $1 AND m.enabled
            AND s.organisation_id = $1 AND s.monitor_id = m.id
            AND (s.verdict <> 'down' OR s.since > $3)
        LIMIT $4";

    let values = params![organisation_id, host, now - HOST_OUTAGE_WINDOW, MAX_HOST_MONITORS];
    let rows = tx.fetch_all(SQL, values).await?;
    let ids = rows.iter().map(|row| row.get("id")).collect::<Result<_, _>>()?;
    let rounds = confirmations::load_latest(tx, organisation_id, ids, now).await?;
    rows.iter()
        .map(|row| {
            let monitor_id = row.get("id")?;
            Ok(from_row!(row => HostMonitor {
                parse: verdict;
                get: since, failing_since;
                .. monitor_id,
                last_round: rounds.get(&monitor_id).map(|(_, round)| *round),
            }))
        })
        .collect()
}
