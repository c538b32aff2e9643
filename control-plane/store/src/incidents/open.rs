//! Loads open incidents together with the state needed to plan changes to them.

use super::{Incident, incident_from_row};
use crate::params;
use crate::{StoreError, Tx};
use hyperverge_control_core::correlation::{RegionView, Scope};
use hyperverge_control_core::ids::{IncidentId, OrganisationId};
use hyperverge_control_core::incident::{OpenIncident, OutagePhase, Track};
use hyperverge_control_core::notification::NoticeRegion;
use hyperverge_control_core::subject::SubjectKind;
use std::collections::BTreeMap;

/// Like [`lock_open_many`], but for a single subject.
pub async fn lock_open(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    kind: SubjectKind,
    subject_id: &str,
) -> Result<Option<(Incident, OpenIncident)>, StoreError> {
    let ids = vec![subject_id.to_owned()];
    Ok(lock_open_many(tx, organisation_id, kind, ids).await?.remove(subject_id))
}

/// Returns the open incident about each given resource's health, keyed by resource ID. The
/// incidents are locked until the transaction ends.
pub async fn lock_open_many(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    kind: SubjectKind,
    subject_ids: Vec<String>,
) -> Result<BTreeMap<String, (Incident, OpenIncident)>, StoreError> {
    load_open_by_category(tx, organisation_id, kind, subject_ids, false).await
}

/// Like [`lock_open_many`], but returns certificate incidents instead if `certificates_only` is
/// set.
///
/// Certificate incidents are not locked, because the lock on their monitor is sufficient.
pub async fn load_open_by_category(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    kind: SubjectKind,
    subject_ids: Vec<String>,
    certificates_only: bool,
) -> Result<BTreeMap<String, (Incident, OpenIncident)>, StoreError> {
    let select = crate::in_list_sql!(tx, "SELECT * FROM incidents WHERE organisation_id = $1
        AND subject_kind = $2 AND resolved_at IS NULL AND subject_id ", texts "$3",
        " ORDER BY subject_id, id");
    let select_for_update = crate::in_list_sql!(tx, "SELECT * FROM incidents WHERE organisation_id = $1
        AND subject_kind = $2 AND resolved_at IS NULL AND subject_id ", texts "$3",
        " ORDER BY subject_id, id FOR UPDATE");
    let sql = if certificates_only { select } else { tx.for_update(select, select_for_update) };
    let rows = tx.fetch_all(sql, params![organisation_id, kind.as_str(), subject_ids]).await?;

    let mut incidents_by_id: BTreeMap<IncidentId, (Incident, OpenIncident)> = BTreeMap::new();
    let incidents: Vec<Incident> = rows.iter().map(incident_from_row).collect::<Result<_, _>>()?;
    for subject_incidents in incidents.chunk_by(|a, b| a.subject_id == b.subject_id) {
        let candidates = subject_incidents
            .iter()
            .filter(|incident| (incident.track == Track::Certificate) == certificates_only);
        let Some(incident) = candidates.max_by_key(|incident| incident.track) else { continue };
        let mut open_incident = initial_open_state(incident)?;
        // If the monitor has a newer incident, don't let this one escalate from a warning to an
        // outage. An outage must be the monitor's newest incident so that it is listed first.
        open_incident.stays_warning |= subject_incidents.iter().any(|other| other.id > incident.id);
        incidents_by_id.insert(incident.id, (incident.clone(), open_incident));
    }

    if !incidents_by_id.is_empty() {
        add_timeline_state(tx, organisation_id, &mut incidents_by_id).await?;
        add_pending_announcements(tx, organisation_id, &mut incidents_by_id).await?;
    }
    Ok(incidents_by_id
        .into_values()
        .map(|(incident, open_incident)| (incident.subject_id.clone(), (incident, open_incident)))
        .collect())
}

/// Builds an `OpenIncident` with only the fields that can be derived from the incident's row.
fn initial_open_state(incident: &Incident) -> Result<OpenIncident, StoreError> {
    Ok(OpenIncident {
        cause: incident.cause.clone(),
        regions: incident.regions.iter().map(to_region_view).collect::<Result<_, _>>()?,
        phase: OutagePhase::new(incident.paged, None),
        is_flapping: incident.flaps,
        acknowledged_at: incident.acknowledged_at,
        details: incident.details.clone(),
        stays_warning: incident.stays_warning || incident.acknowledged_at.is_some(),
        has_open_warning: incident.track == Track::Outage,
        ..OpenIncident::new(
            incident.verdict,
            incident.scope,
            incident.started_at,
            incident.opened_at,
        )
    })
}

/// Reads each incident's timeline to fill in when it last changed and how widely the outage spread.
async fn add_timeline_state(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    incidents: &mut BTreeMap<IncidentId, (Incident, OpenIncident)>,
) -> Result<(), StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT incident_id, scope, verdict, MAX(at) AS at
        FROM incident_events WHERE organisation_id = $1 AND incident_id ", uuids "$2",
        " GROUP BY incident_id, scope, verdict");

    let ids: Vec<IncidentId> = incidents.keys().copied().collect();
    for row in &tx.fetch_all(sql, params![organisation_id, ids]).await? {
        let id: IncidentId = row.get("incident_id")?;
        let Some((_, open_incident)) = incidents.get_mut(&id) else { continue };
        open_incident.changed_at = open_incident.changed_at.max(row.get("at")?);
        if row.get::<String>("verdict")? == "down" {
            open_incident.max_down_scope =
                open_incident.max_down_scope.max(Some(row.parse::<Scope>("scope")?));
        }
    }
    Ok(())
}

/// Updates the phase of each outage whose notification is still pending.
async fn add_pending_announcements(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    incidents: &mut BTreeMap<IncidentId, (Incident, OpenIncident)>,
) -> Result<(), StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT incident_id, hold_reason FROM page_intents
        WHERE organisation_id = $1 AND settled_at IS NULL AND kind = 'opened' AND NOT quiet
            AND incident_id ", uuids "$2", "");
    let ids: Vec<IncidentId> = incidents
        .values()
        .filter(|(incident, _)| !incident.paged)
        .map(|(incident, _)| incident.id)
        .collect();
    if ids.is_empty() {
        return Ok(());
    }

    for row in &tx.fetch_all(sql, params![organisation_id, ids]).await? {
        let id: IncidentId = row.get("incident_id")?;
        let Some((_, open_incident)) = incidents.get_mut(&id) else { continue };
        let is_suppressed = row.get::<Option<String>>("hold_reason")?.is_some();
        open_incident.phase = OutagePhase::new(false, Some(is_suppressed));
    }
    Ok(())
}

fn to_region_view(region: &NoticeRegion) -> Result<RegionView, StoreError> {
    let state = region.state.parse().map_err(
        |error: <hyperverge_control_core::correlation::RegionState as std::str::FromStr>::Err| {
            StoreError::Column { column: "regions", source: Box::new(error) }
        },
    )?;
    Ok(RegionView {
        region: region.region.clone(),
        region_id: None,
        state,
        since: region.since,
        reason: region.reason.clone(),
        message: region.message.clone(),
        failure: region.failure.clone(),
    })
}
