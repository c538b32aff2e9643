//! The evidence behind the production readiness checklist.

use super::{StoreError, Tx, leases};
use crate::{from_row, params};
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::readiness::ChannelState;
use hyperverge_control_core::time::Timestamp;

const WATCHDOG_PING: &str = "watchdog_ping";

pub async fn list_enabled_channels(
    tx: &mut Tx,
    organisation: OrganisationId,
) -> Result<Vec<ChannelState>, StoreError> {
    const SQL: &str = "SELECT name, is_default, is_verified FROM channels
        WHERE organisation_id = $1 AND state = 'active' ORDER BY name";
    tx.fetch_as(SQL, params![organisation], |row| {
        Ok(from_row!(row => ChannelState { get: name, is_default, is_verified; }))
    })
    .await
}

/// Returns the number of regions that have an agent online.
pub async fn count_online_regions(
    tx: &mut Tx,
    organisation: OrganisationId,
) -> Result<i64, StoreError> {
    const SQL: &str = "SELECT COUNT(DISTINCT region_id) AS regions FROM agents
        WHERE organisation_id = $1 AND state = 'enrolled' AND last_heartbeat_at IS NOT NULL
            AND lost_at IS NULL AND NOT has_left";
    tx.fetch_optional(SQL, params![organisation]).await?.map_or(Ok(0), |row| row.get("regions"))
}

/// Records that the watchdog has just accepted a ping.
pub async fn record_watchdog_ping(tx: &mut Tx) -> Result<(), StoreError> {
    leases::write_timestamp(tx, WATCHDOG_PING).await
}

pub async fn last_watchdog_ping(tx: &mut Tx) -> Result<Option<Timestamp>, StoreError> {
    leases::read_timestamp(tx, WATCHDOG_PING).await
}
