//! Makes a restored database safe to use, given that it is missing everything that happened after
//! the backup.
//!
//! See `backup/post_restore.rs` for the rationale.

use super::monitors::Monitor;
use super::{StoreError, Tx, leases};
use crate::{from_row, params};
use hyperverge_control_core::hosting;
use hyperverge_control_core::ids::{IncidentId, OrganisationId};
use hyperverge_control_core::liveness::GATEWAY_TIMEOUT;
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time::{TimeDelta, Timestamp};

const RESTORED: &str = "backup_restored";

/// An open incident for which no notification has been delivered.
#[derive(Debug, Clone)]
pub struct UnnotifiedIncident {
    pub organisation_id: OrganisationId,
    pub id: IncidentId,
    pub subject_kind: SubjectKind,
    pub subject_id: String,
    pub subject_name: String,
}

/// Returns the open incidents whose first notification is still pending, and has not been delivered
/// directly or through a group.
pub async fn list_unnotified(tx: &mut Tx) -> Result<Vec<UnnotifiedIncident>, StoreError> {
    const SQL: &str = "WITH alone AS (SELECT * FROM incidents i WHERE i.resolved_at IS NULL
            AND ((NOT i.paged AND EXISTS (SELECT 1 FROM page_intents p
                    WHERE p.organisation_id = i.organisation_id AND p.incident_id = i.id
                        AND p.kind = 'opened' AND p.settled_at IS NULL))
                OR (EXISTS (SELECT 1 FROM deliveries d
                        WHERE d.organisation_id = i.organisation_id AND d.incident_id = i.id
                            AND d.kind = 'opened' AND d.state = 'pending')
                    AND NOT EXISTS (SELECT 1 FROM deliveries d
                        WHERE d.organisation_id = i.organisation_id AND d.incident_id = i.id
                            AND (d.state = 'delivered' OR d.outcome_unknown)))))
        SELECT organisation_id, id, subject_kind, subject_id, subject_name FROM alone
        UNION
        SELECT i.organisation_id, i.id, i.subject_kind, i.subject_id, i.subject_name
        FROM incidents i
        JOIN incident_groups g ON g.organisation_id = i.organisation_id AND g.id = i.group_id
        JOIN alone a ON a.organisation_id = g.organisation_id AND a.id = g.lead_incident_id
        WHERE i.resolved_at IS NULL AND g.state = 'open' AND NOT EXISTS (SELECT 1 FROM deliveries d
            WHERE d.organisation_id = i.organisation_id AND d.incident_id = i.id
                AND (d.state = 'delivered' OR d.outcome_unknown))";
    tx.fetch_as(SQL, params![], |row| {
        Ok(from_row!(row => UnnotifiedIncident {
            get: organisation_id, id, subject_id, subject_name;
            parse: subject_kind;
        }))
    })
    .await
}

/// Resets an incident to the unnotified state, and closes any group in which it is the primary
/// incident.
pub async fn reset_notification_state(
    tx: &mut Tx,
    incident: &UnnotifiedIncident,
    now: Timestamp,
) -> Result<(), StoreError> {
    const RESET_INCIDENT: &str =
        "UPDATE incidents SET paged = FALSE, told_quietly = FALSE, announced_at = NULL
        WHERE organisation_id = $1 AND id = $2";
    const CLOSE_GROUP: &str = "UPDATE incident_groups SET state = 'resolved', resolved_at = $3
        WHERE organisation_id = $1 AND lead_incident_id = $2 AND state = 'open'";
    const DELETE_ALERT_MEMBERS: &str =
        "DELETE FROM alert_members WHERE organisation_id = $1 AND incident_id = $2";

    let organisation_id = incident.organisation_id;
    let id = incident.id;
    tx.execute(RESET_INCIDENT, params![organisation_id, id]).await?;
    tx.execute(DELETE_ALERT_MEMBERS, params![organisation_id, id]).await?;
    tx.execute(CLOSE_GROUP, params![organisation_id, id, now]).await.map(drop)
}

/// Invalidates sessions, links and tokens that may have been used or revoked since the backup.
///
/// Also forces new assignment sets to be issued, and expires the leases and gateway presence of
/// processes that were running at backup time.
pub async fn invalidate_stale_state(tx: &mut Tx, now: Timestamp) -> Result<(), StoreError> {
    const EXPIRE_STATEMENTS: [&str; 2] = [
        "UPDATE sessions SET revoked_at = $1 WHERE revoked_at IS NULL",
        "UPDATE enrollment_tokens SET expires_at = $1 WHERE used < uses AND expires_at > $1",
    ];
    const RESET_STATEMENTS: [&str; 5] = [
        "UPDATE users SET generation = generation + 1",
        "DELETE FROM links",
        "UPDATE assignment_sets SET issued_at = 0",
        "UPDATE leases SET held_until = 0",
        "DROP TABLE IF EXISTS hyperverge_backup",
    ];

    for sql in EXPIRE_STATEMENTS {
        tx.execute(sql, params![now]).await?;
    }

    const MARK_GATEWAYS_OFFLINE: &str =
        "UPDATE presence SET heard_at = $1 WHERE role = 'gateway' AND heard_at > $1";
    tx.execute(MARK_GATEWAYS_OFFLINE, params![now - GATEWAY_TIMEOUT - TimeDelta::MILLISECOND])
        .await?;

    // The SSO provider may reject refresh tokens from the backup, so give users a day to sign in
    // again before revalidating.
    const POSTPONE_REVALIDATION: &str =
        "UPDATE identities SET check_at = $1 WHERE check_at IS NOT NULL";
    tx.execute(POSTPONE_REVALIDATION, params![now + crate::limits::SSO_REVALIDATION_INTERVAL])
        .await?;

    for sql in RESET_STATEMENTS {
        tx.execute(sql, params![]).await?;
    }
    leases::write_timestamp(tx, RESTORED).await
}

/// Returns the revision for a monitor's next edit, skipping any that a restore may have lost.
pub async fn next_revision(tx: &mut Tx, monitor: &Monitor) -> Result<i64, StoreError> {
    Ok(hosting::next_revision(monitor.revision, monitor.updated_at, last_restored_at(tx).await?))
}

/// Returns when the database was last restored from a backup.
pub(crate) async fn last_restored_at(tx: &mut Tx) -> Result<Option<Timestamp>, StoreError> {
    leases::read_timestamp(tx, RESTORED).await
}
