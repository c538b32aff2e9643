//! Storage for calculated SLO states. The SLO definitions are stored by `definitions`.

use super::definitions::{self, Definition};
use super::incidents::Incident;
use super::{StoreError, Tx, to_json_column};
use crate::limits::MAX_OBJECTIVE_STATE_AGE;
use crate::{Row, params};
use hyperverge_api_types::ObjectiveState;
use hyperverge_control_core::ids::{IncidentId, ObjectiveId, OrganisationId};
use hyperverge_control_core::objective::ObjectiveSpec;
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time::Timestamp;
use std::collections::BTreeMap;

pub type StoredObjective = Definition<ObjectiveSpec>;

/// Returns the organisations that have an SLO, or an open incident for a deleted SLO.
pub async fn organisations_to_evaluate(tx: &mut Tx) -> Result<Vec<OrganisationId>, StoreError> {
    const SQL: &str = "SELECT organisation_id FROM objectives
        UNION SELECT organisation_id FROM incidents
            WHERE resolved_at IS NULL AND subject_kind <> 'monitor' AND subject_kind = 'objective'";
    tx.fetch_as(SQL, params![], |row| row.get("organisation_id")).await
}

/// Returns the calculated states of the given SLOs, omitting any that are stale or belong to an
/// older revision.
pub async fn load_states(
    tx: &mut Tx,
    organisation: OrganisationId,
    objectives: &[StoredObjective],
    now: Timestamp,
) -> Result<BTreeMap<ObjectiveId, ObjectiveState>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT o.id, s.state FROM objectives o JOIN objective_states s
            ON s.organisation_id = o.organisation_id AND s.objective_id = o.id AND s.revision = o.revision
        WHERE o.organisation_id = $1 AND s.calculated_at > $2 AND o.id ", uuids "$3", "");
    let ids = Vec::from_iter(objectives.iter().map(|objective| objective.id));
    let rows = tx.fetch_all(sql, params![organisation, now - MAX_OBJECTIVE_STATE_AGE, ids]).await?;
    let parse_row = |row: &Row| Ok((row.get("id")?, row.json("state")?));
    Ok(rows.iter().filter_map(|row| row.read_or_report(parse_row)).collect())
}

pub async fn save_state(
    tx: &mut Tx,
    organisation: OrganisationId,
    objective: &StoredObjective,
    state: &ObjectiveState,
) -> Result<(), StoreError> {
    const SQL: &str = "INSERT INTO objective_states
            (organisation_id, objective_id, revision, calculated_at, state) VALUES ($1, $2, $3, $4, $5)
        ON CONFLICT (organisation_id, objective_id) DO UPDATE SET revision = excluded.revision,
            calculated_at = excluded.calculated_at, state = excluded.state";
    let calculated_at = state.at.0;
    let state = to_json_column("state", state)?;
    tx.execute(SQL, params![organisation, objective.id, objective.revision, calculated_at, state])
        .await
        .map(drop)
}

/// Returns the specifications of the SLOs that the given incidents are about, keyed by each
/// incident's `subject_id`.
pub async fn specs_for_incidents(
    tx: &mut Tx,
    organisation: OrganisationId,
    incidents: &BTreeMap<IncidentId, Incident>,
) -> Result<BTreeMap<String, ObjectiveSpec>, StoreError> {
    let slo_incidents =
        incidents.values().filter(|incident| incident.subject_kind == SubjectKind::Objective);
    let ids: Vec<ObjectiveId> =
        slo_incidents.filter_map(|incident| incident.subject_id.parse().ok()).collect();
    if ids.is_empty() {
        return Ok(BTreeMap::new());
    }

    let sql = crate::in_list_sql!(tx, "SELECT * FROM objectives WHERE organisation_id = $1 AND id ", uuids "$2", "");
    let rows = tx.fetch_all(sql, params![organisation, ids]).await?;
    rows.iter()
        .map(|row| {
            definitions::read::<ObjectiveSpec>(row)
                .map(|objective| (objective.id.to_string(), objective.spec))
        })
        .collect()
}

/// Returns the ID and name of each SLO that notifies `channel`.
pub async fn referencing_channel(
    tx: &mut Tx,
    organisation: OrganisationId,
    channel: &str,
) -> Result<Vec<(ObjectiveId, String)>, StoreError> {
    let candidates: Vec<StoredObjective> =
        definitions::find(tx, organisation, Some(channel)).await?;
    let matching_objectives = candidates
        .into_iter()
        .filter(|objective| objective.spec.notify.iter().any(|name| name == channel));
    Ok(matching_objectives.map(|objective| (objective.id, objective.spec.name)).collect())
}
