//! On-demand checks requested by users.
//!
//! Agents run these like confirmation checks, so they are stored as such, with no failing region or
//! agent. They never delay the confirmation of a real failure.

use super::{NewConfirmation, RoundOutcome, confirmation_targets, start_rounds};
use crate::params;
use crate::{StoreError, Tx};
use hyperverge_control_core::ids::{ConfirmationId, OrganisationId, RegionId};
use hyperverge_control_core::time::Timestamp;
use std::collections::BTreeMap;

/// Returns the number of checks that the organisation's users requested after `since`.
pub async fn count_manual_checks(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    since: Timestamp,
) -> Result<i64, StoreError> {
    const SQL: &str = "SELECT COUNT(*) AS n FROM bursts
        WHERE organisation_id = $1 AND asked_at > $2 AND agent_id = ''";
    let row = tx.fetch_optional(SQL, params![organisation_id, since]).await?;
    row.map_or(Ok(0), |row| row.get("n"))
}

/// Requests a check from all of a monitor's regions that starts by `start_by`, and returns the
/// request's ID. If a confirmation is already in progress, its ID is returned instead.
///
/// The caller must have locked the monitor.
pub async fn request_manual_check(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    round: &NewConfirmation,
    start_by: Timestamp,
) -> Result<ConfirmationId, StoreError> {
    const SET_DEADLINE: &str = "UPDATE bursts SET start_by = $3
        WHERE organisation_id = $1 AND id = $2 AND (start_by IS NULL OR start_by > $3)";
    let id = find_or_start_round(tx, organisation_id, round).await?;
    tx.execute(SET_DEADLINE, params![organisation_id, id, start_by]).await?;
    Ok(id)
}

async fn find_or_start_round(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    round: &NewConfirmation,
) -> Result<ConfirmationId, StoreError> {
    const SELECT_ACTIVE: &str =
        "SELECT id FROM bursts WHERE organisation_id = $1 AND monitor_id = $2
            AND revision = $3 AND settled_at IS NULL AND expires_at > $4";
    let values = params![organisation_id, round.monitor_id, round.revision, round.requested_at];
    if let Some(row) = tx.fetch_optional(SELECT_ACTIVE, values).await? {
        return row.get("id");
    }

    let targets = confirmation_targets(tx, organisation_id, Vec::from([round.monitor_id])).await?;
    let regions: Vec<(RegionId, String)> = targets
        .into_iter()
        .filter(|target| target.revision == round.revision)
        .map(|target| (target.region_id, target.agent_id))
        .collect();
    if !regions.is_empty() {
        start_rounds(tx, organisation_id, &[(round.clone(), regions)]).await?;
    }
    Ok(round.id)
}

/// How far a round of checks has got.
#[derive(Debug, Default)]
pub struct RoundProgress {
    /// Whether each region has responded, keyed by region name.
    pub responses: BTreeMap<String, bool>,
    /// Whether any region can still respond.
    pub is_pending: bool,
    /// Whether the round has yet to get its turn.
    pub is_held: bool,
    is_cancelled: bool,
}

impl RoundProgress {
    /// Returns `true` if the round was cancelled before its turn, and so will have no results.
    pub fn is_replaced(&self) -> bool {
        self.is_held && self.is_cancelled
    }
}

/// Returns the progress of a round, which is empty if no agent could run it.
pub async fn load_round_progress(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    round_id: ConfirmationId,
) -> Result<RoundProgress, StoreError> {
    const SQL: &str = "SELECT r.name, o.failures + o.successes AS checks, b.expires_at, b.outcome, b.held_for_host
        FROM burst_orders o JOIN regions r ON r.organisation_id = o.organisation_id AND r.id = o.region_id
        JOIN bursts b ON b.organisation_id = o.organisation_id AND b.id = o.burst_id
        WHERE o.organisation_id = $1 AND o.burst_id = $2";

    let now = tx.now().await?;
    let mut progress = RoundProgress::default();
    for row in tx.fetch_all(SQL, params![organisation_id, round_id]).await? {
        let has_responded = row.get::<i64>("checks")? > 0;
        let outcome: Option<String> = row.get("outcome")?;
        progress.responses.insert(row.get("name")?, has_responded);
        progress.is_pending |= !has_responded && row.get::<Timestamp>("expires_at")? > now;
        progress.is_held = row.get::<Option<String>>("held_for_host")?.is_some();
        progress.is_cancelled = outcome.as_deref() == Some(RoundOutcome::Cancelled.as_str());
    }
    Ok(progress)
}
