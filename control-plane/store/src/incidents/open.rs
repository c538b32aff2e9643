//! Loads open incidents together with the state needed to plan changes to them.

use super::{Incident, read};
use crate::params;
use crate::{StoreError, Tx};
use hyperverge_control_core::correlation::{RegionView, Scope};
use hyperverge_control_core::ids::{IncidentId, OrganisationId};
use hyperverge_control_core::incident::{OpenIncident, OutagePhase, Track};
use hyperverge_control_core::notification::NoticeRegion;
use hyperverge_control_core::subject::SubjectKind;
use std::collections::BTreeMap;

/// Like [`lock_open_many`], but for a single subject.
pub async fn open_of(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    kind: SubjectKind,
    subject_id: &str,
) -> Result<Option<(Incident, OpenIncident)>, StoreError> {
    let ids = vec![subject_id.to_owned()];
    Ok(open_of_all(tx, organisation_id, kind, ids).await?.remove(subject_id))
}

/// Returns the open incident that tracks each subject's verdict, keyed by subject ID. The incidents
/// are locked until the transaction ends.
pub async fn open_of_all(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    kind: SubjectKind,
    subject_ids: Vec<String>,
) -> Result<BTreeMap<String, (Incident, OpenIncident)>, StoreError> {
    open_on(tx, organisation_id, kind, subject_ids, false).await
}

/// Like [`lock_open_many`], but returns certificate incidents instead if `certificates_only` is
/// set.
///
/// Certificate incidents are not locked, because the lock on their monitor is sufficient.
pub async fn open_on(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    kind: SubjectKind,
    subject_ids: Vec<String>,
    of_certificates: bool,
) -> Result<BTreeMap<String, (Incident, OpenIncident)>, StoreError> {
    let plain = crate::among!(tx, "SELECT * FROM incidents WHERE organisation_id = $1
        AND subject_kind = $2 AND resolved_at IS NULL AND subject_id ", texts "$3",
        " ORDER BY subject_id, id");
    let locking = crate::among!(tx, "SELECT * FROM incidents WHERE organisation_id = $1
        AND subject_kind = $2 AND resolved_at IS NULL AND subject_id ", texts "$3",
        " ORDER BY subject_id, id FOR UPDATE");
    let sql = if of_certificates { plain } else { tx.for_update(plain, locking) };
    let rows = tx.fetch_all(sql, params![organisation_id, kind.as_str(), subject_ids]).await?;

    let mut found: BTreeMap<IncidentId, (Incident, OpenIncident)> = BTreeMap::new();
    let all: Vec<Incident> = rows.iter().map(read).collect::<Result<_, _>>()?;
    for of_subject in all.chunk_by(|a, b| a.subject_id == b.subject_id) {
        let asked =
            of_subject.iter().filter(|one| (one.track == Track::Certificate) == of_certificates);
        let Some(incident) = asked.max_by_key(|one| one.track) else { continue };
        let mut open = begun(incident)?;
        // Don't escalate an older incident: an outage must be its monitor's most recent incident,
        // so that it is listed first.
        open.stays_warning |= of_subject.iter().any(|other| other.id > incident.id);
        found.insert(incident.id, (incident.clone(), open));
    }

    if !found.is_empty() {
        past(tx, organisation_id, &mut found).await?;
        waiting(tx, organisation_id, &mut found).await?;
    }
    Ok(found.into_values().map(|(one, open)| (one.subject_id.clone(), (one, open))).collect())
}

/// Builds the part of the open state that can be derived from the incident row alone.
fn begun(incident: &Incident) -> Result<OpenIncident, StoreError> {
    Ok(OpenIncident {
        cause: incident.cause.clone(),
        regions: incident.regions.iter().map(to_view).collect::<Result<_, _>>()?,
        phase: OutagePhase::new(incident.paged, None),
        is_flapping: incident.flaps,
        details: incident.details.clone(),
        stays_warning: incident.stays_warning || incident.acknowledged_at.is_some(),
        has_open_warning: incident.track == Track::Outage,
        ..OpenIncident::new(incident.verdict, incident.scope, incident.started_at, incident.opened_at)
    })
}

/// Fills in each incident's last change time and widest outage scope from its timeline.
async fn past(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    found: &mut BTreeMap<IncidentId, (Incident, OpenIncident)>,
) -> Result<(), StoreError> {
    let sql = crate::among!(tx, "SELECT incident_id, scope, verdict, MAX(at) AS at
        FROM incident_events WHERE organisation_id = $1 AND incident_id ", uuids "$2",
        " GROUP BY incident_id, scope, verdict");

    let ids: Vec<IncidentId> = found.keys().copied().collect();
    for row in &tx.fetch_all(sql, params![organisation_id, ids]).await? {
        let id: IncidentId = row.get("incident_id")?;
        let Some((_, open)) = found.get_mut(&id) else { continue };
        open.changed_at = open.changed_at.max(row.get("at")?);
        if row.get::<String>("verdict")? == "down" {
            open.max_down_scope = open.max_down_scope.max(Some(row.word::<Scope>("scope")?));
        }
    }
    Ok(())
}

/// Updates the phase of each outage whose notification is still pending.
async fn waiting(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    found: &mut BTreeMap<IncidentId, (Incident, OpenIncident)>,
) -> Result<(), StoreError> {
    let sql = crate::among!(tx, "SELECT incident_id, hold_reason FROM page_intents
        WHERE organisation_id = $1 AND settled_at IS NULL AND kind = 'opened' AND NOT quiet
            AND incident_id ", uuids "$2", "");
    let ids: Vec<IncidentId> =
        found.values().filter(|(it, _)| !it.paged).map(|(it, _)| it.id).collect();
    if ids.is_empty() {
        return Ok(());
    }

    for row in &tx.fetch_all(sql, params![organisation_id, ids]).await? {
        let id: IncidentId = row.get("incident_id")?;
        let Some((_, open)) = found.get_mut(&id) else { continue };
        let is_suppressed = row.get::<Option<String>>("hold_reason")?.is_some();
        open.phase = OutagePhase::new(false, Some(is_suppressed));
    }
    Ok(())
}

fn to_view(region: &NoticeRegion) -> Result<RegionView, StoreError> {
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
