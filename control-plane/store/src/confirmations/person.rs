//! Checks that a person asks for. They are stored as rounds without a failing region or agent, so
//! that older agents understand them. They delay no confirmation checks.

use super::{ConfirmationTarget, NewConfirmation, ask, confirmation_targets};
use crate::params;
use crate::{StoreError, Tx};
use hyperverge_control_core::ids::{ConfirmationId, OrganisationId, RegionId};
use hyperverge_control_core::time::Timestamp;
use std::collections::BTreeMap;

/// How many checks people of the organisation asked for after `since`.
pub async fn asked_by_people(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    since: Timestamp,
) -> Result<i64, StoreError> {
    const SQL: &str = "SELECT COUNT(*) AS n FROM bursts
        WHERE organisation_id = $1 AND asked_at > $2 AND agent_id = ''";
    let row = tx.fetch_optional(SQL, params![organisation_id, since]).await?;
    row.map_or(Ok(0), |row| row.get("n"))
}

/// Asks every region of a monitor, or joins its open round. The caller has locked the monitor.
pub async fn ask_for_person(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    new: &NewConfirmation,
    capability: &str,
) -> Result<ConfirmationId, StoreError> {
    const ACTIVE: &str = "SELECT id FROM bursts WHERE organisation_id = $1 AND monitor_id = $2
            AND revision = $3 AND settled_at IS NULL AND expires_at > $4";
    let values = params![organisation_id, new.monitor_id, new.revision, new.asked_at];
    if let Some(row) = tx.fetch_optional(ACTIVE, values).await? {
        return row.get("id");
    }
    let able = |to: &ConfirmationTarget| {
        to.revision == new.revision && to.capabilities.iter().any(|word| word == capability)
    };
    let targets = confirmation_targets(tx, organisation_id, Vec::from([new.monitor_id])).await?;
    let regions: Vec<(RegionId, String)> =
        targets.into_iter().filter(able).map(|to| (to.region_id, to.agent_id)).collect();
    if !regions.is_empty() {
        ask(tx, organisation_id, new, &regions).await?;
    }
    Ok(new.id)
}

/// The regions that a round asks, by name, and whether each has answered.
pub async fn answered(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    burst_id: ConfirmationId,
) -> Result<BTreeMap<String, bool>, StoreError> {
    const SQL: &str = "SELECT r.name, o.failures + o.successes AS checks FROM burst_orders o
        JOIN regions r ON r.organisation_id = o.organisation_id AND r.id = o.region_id
        WHERE o.organisation_id = $1 AND o.burst_id = $2";
    let rows = tx.fetch_all(SQL, params![organisation_id, burst_id]).await?;
    rows.iter().map(|row| Ok((row.get("name")?, row.get::<i64>("checks")? > 0))).collect()
}
