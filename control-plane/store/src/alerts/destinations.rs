//! Tracks which recipients have an alert at their channel's current destination, so that the others
//! can be sent it again.

use crate::channel_secrets::decrypt_resolved_config;
use crate::channels::{self, Channel};
use crate::params;
use crate::{StoreError, Tx};
use hyperverge_control_base::keys::Keys;
use hyperverge_control_core::ids::{IncidentId, OrganisationId};
use hyperverge_control_core::paging::AlertKey;
use std::collections::{BTreeMap, BTreeSet};

/// Marks the deliveries of a channel's open alerts as outdated if the edit from `old` to `new`
/// changed its destination. Call this whenever a channel's configuration is replaced.
///
/// Deliveries that are waiting for an attempt stay valid, because they go to the new destination.
pub async fn record_channel_edit(
    tx: &mut Tx,
    keys: &Keys,
    old: &Channel,
    new: &Channel,
) -> Result<(), StoreError> {
    const SQL: &str = "UPDATE deliveries SET is_outdated = TRUE,
            reference = CASE WHEN $3 THEN reference END
        WHERE organisation_id = $1 AND channel_id = $2
            AND (state <> 'pending' OR lease_until IS NOT NULL)
            AND incident_id IN (SELECT lead_id FROM alert_members
                WHERE organisation_id = $1 AND channel_id = $2 AND NOT is_ended)";

    let old_config = decrypt_resolved_config(keys, old).ok();
    let new_config = decrypt_resolved_config(keys, new).ok();
    if old_config != new_config {
        channels::require_new_test(tx, new).await?;
    }

    let is_unchanged = match old_config.zip(new_config) {
        Some((old_config, new_config)) => old_config.has_same_destination(&new_config),
        None => old.sealed_config == new.sealed_config,
    };
    if is_unchanged {
        return Ok(());
    }

    // A reference usually identifies a message at the old destination, such as a Slack thread. For
    // receivers whose alerts expire, it is the alert itself, which must still be refreshed.
    let keep_references = new.kind().info().alerts_expire;
    tx.execute(SQL, params![new.organisation_id, new.id, keep_references]).await.map(drop)
}

/// Returns the recipients of each alert that have a delivery that isn't outdated. Alerts are
/// selected by the ID of their primary incident, and omitted if they have no deliveries at all.
pub async fn load_reached_recipients(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    primary_incident_ids: Vec<IncidentId>,
) -> Result<BTreeMap<AlertKey, BTreeSet<String>>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT DISTINCT incident_id, channel_id, recipient, is_outdated
        FROM deliveries WHERE organisation_id = $1 AND incident_id ", uuids "$2", "");

    let mut recipients_by_alert: BTreeMap<AlertKey, BTreeSet<String>> = BTreeMap::new();
    if primary_incident_ids.is_empty() {
        return Ok(recipients_by_alert);
    }

    for row in &tx.fetch_all(sql, params![organisation_id, primary_incident_ids]).await? {
        let key = AlertKey { lead: row.get("incident_id")?, channel_id: row.get("channel_id")? };
        let recipients = recipients_by_alert.entry(key).or_default();
        if !row.get::<bool>("is_outdated")? {
            recipients.insert(row.get("recipient")?);
        }
    }
    Ok(recipients_by_alert)
}
