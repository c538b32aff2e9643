//! Loads the control plane health indicators used by the watchdog.

use super::{StoreError, Tx};
use crate::params;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_core::watchdog::{PipelineHealth, STALL_THRESHOLD};

/// Loads the health indicators at `now`. The outbox age is left at zero, because each process
/// measures that itself.
pub async fn load(tx: &mut Tx, now: Timestamp) -> Result<PipelineHealth, StoreError> {
    const SQL: &str = "SELECT
            (SELECT MAX(held_until) FROM leases
                WHERE organisation_id = $1 AND name = 'liveness') AS scheduled_until,
            (SELECT COUNT(*) FROM page_intents
                WHERE settled_at IS NULL AND due_at BETWEEN $2 - 86400000 AND $2 - $3) AS overdue,
            (SELECT MAX(COALESCE(complete_through, enrolled_at)) FROM agents a
                WHERE state = 'enrolled' AND EXISTS (SELECT 1 FROM assignments
                    WHERE organisation_id = a.organisation_id AND agent_id = a.id
                        AND ended_at IS NULL)) AS reported_through";

    let values = params![OrganisationId::nil(), now, STALL_THRESHOLD];
    let Some(row) = tx.fetch_optional(SQL, values).await? else {
        return Ok(PipelineHealth::default());
    };
    let scheduled_until: Option<Timestamp> = row.get("scheduled_until")?;
    let reported_through: Option<Timestamp> = row.get("reported_through")?;
    Ok(PipelineHealth {
        has_scheduler: scheduled_until.is_some_and(|until| until > now),
        overdue_notifications: row.get("overdue")?,
        results_age: reported_through.map(|watermark| now - watermark),
        outbox_age: TimeDelta::ZERO,
        all_deliveries_failing: are_all_deliveries_failing(tx, now).await?,
    })
}

/// Returns `true` if all notifications appear to be failing: one delivery is stuck, and no channel
/// has accepted anything since that delivery was created.
///
/// A dead letter counts as stuck in two cases:
///
/// - Its channel is failing.
/// - Its channel is disabled and its incident is still open.
async fn are_all_deliveries_failing(tx: &mut Tx, now: Timestamp) -> Result<bool, StoreError> {
    const SELECT_LAST_ACCEPTED: &str = "SELECT settled_at FROM deliveries
        WHERE settled_at IS NOT NULL AND state = 'delivered' ORDER BY settled_at DESC LIMIT 1";
    const SELECT_FAILING: &str = "SELECT 1 AS found FROM channels c CROSS JOIN deliveries d
        WHERE (c.failing_since IS NOT NULL OR c.state <> 'active')
            AND d.organisation_id = c.organisation_id AND d.channel_id = c.id
            AND d.created_at > $1 AND d.created_at < $2 AND d.state IN ('pending', 'dead')
            AND (c.state = 'active' OR EXISTS (SELECT 1 FROM incidents i
                WHERE i.organisation_id = d.organisation_id AND i.id = d.incident_id AND i.resolved_at IS NULL))
        LIMIT 1";

    let last_accepted_row = tx.fetch_optional(SELECT_LAST_ACCEPTED, params![]).await?;
    let accepted_at: Timestamp =
        last_accepted_row.map_or(Ok(Timestamp::UNIX_EPOCH), |row| row.get("settled_at"))?;
    Ok(tx
        .fetch_optional(SELECT_FAILING, params![accepted_at, now - STALL_THRESHOLD])
        .await?
        .is_some())
}
