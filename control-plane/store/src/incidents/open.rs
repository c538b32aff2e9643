//! Reads the open incidents of subjects, with what a change of each depends on.

use super::{Incident, read};
use crate::params;
use crate::{StoreError, Tx};
use hyperverge_control_core::correlation::{RegionView, Scope, Verdict};
use hyperverge_control_core::incident::{Open, Track};
use hyperverge_control_core::notification::{NoticeKind, NoticeRegion};
use hyperverge_control_core::subject::SubjectKind;
use std::collections::BTreeMap;
use uuid::Uuid;

/// Like [`open_of_all`], for one subject.
pub async fn open_of(
    tx: &mut Tx,
    organisation_id: Uuid,
    kind: SubjectKind,
    subject_id: &str,
) -> Result<Option<(Incident, Open)>, StoreError> {
    let ids = vec![subject_id.to_owned()];
    Ok(open_of_all(tx, organisation_id, kind, ids).await?.remove(subject_id))
}

/// The open incident that follows the verdict of each of these subjects, by subject. Locks it until
/// the commit.
pub async fn open_of_all(
    tx: &mut Tx,
    organisation_id: Uuid,
    kind: SubjectKind,
    subject_ids: Vec<String>,
) -> Result<BTreeMap<String, (Incident, Open)>, StoreError> {
    open_on(tx, organisation_id, kind, subject_ids, false).await
}

/// Like [`open_of_all`], or the incidents about certificates instead. Those are not locked, because
/// the lock of their monitor is enough.
pub async fn open_on(
    tx: &mut Tx,
    organisation_id: Uuid,
    kind: SubjectKind,
    subject_ids: Vec<String>,
    of_certificates: bool,
) -> Result<BTreeMap<String, (Incident, Open)>, StoreError> {
    let plain = crate::among!(tx, "SELECT * FROM incidents WHERE organisation_id = $1
        AND subject_kind = $2 AND resolved_at IS NULL AND subject_id ", texts "$3",
        " ORDER BY subject_id, id");
    let locking = crate::among!(tx, "SELECT * FROM incidents WHERE organisation_id = $1
        AND subject_kind = $2 AND resolved_at IS NULL AND subject_id ", texts "$3",
        " ORDER BY subject_id, id FOR UPDATE");
    let sql = if of_certificates { plain } else { tx.for_update(plain, locking) };
    let rows = tx.fetch_all(sql, params![organisation_id, kind.as_str(), subject_ids]).await?;
    let mut found: BTreeMap<Uuid, (Incident, Open)> = BTreeMap::new();
    let all: Vec<Incident> = rows.iter().map(read).collect::<Result<_, _>>()?;
    for of_subject in all.chunk_by(|a, b| a.subject_id == b.subject_id) {
        let asked =
            of_subject.iter().filter(|one| (one.track == Track::Certificate) == of_certificates);
        let Some(incident) = asked.max_by_key(|one| one.track) else { continue };
        let mut open = begun(incident)?;
        // An outage must be the newest incident of its monitor, so that it comes first in lists.
        open.is_noticed |= of_subject.iter().any(|other| other.id > incident.id);
        found.insert(incident.id, (incident.clone(), open));
    }
    if !found.is_empty() {
        past(tx, organisation_id, &mut found).await?;
        waiting(tx, organisation_id, &mut found).await?;
        add_notified_scopes(tx, organisation_id, &mut found).await?;
    }
    Ok(found.into_values().map(|(one, open)| (one.subject_id.clone(), (one, open))).collect())
}

/// What the row alone says.
fn begun(incident: &Incident) -> Result<Open, StoreError> {
    Ok(Open {
        cause: incident.cause.clone(),
        regions: incident.regions.iter().map(to_view).collect::<Result<_, _>>()?,
        paged: incident.paged,
        flaps: incident.flaps,
        notified_quietly: incident.notified_quietly,
        details: incident.details.clone(),
        is_noticed: incident.notified_quietly || incident.acknowledged_at.is_some(),
        is_above_warning: incident.track == Track::Outage,
        ..Open::new(incident.verdict, incident.scope, incident.started_at, incident.opened_at)
    })
}

/// Adds what their timelines say.
async fn past(
    tx: &mut Tx,
    organisation_id: Uuid,
    found: &mut BTreeMap<Uuid, (Incident, Open)>,
) -> Result<(), StoreError> {
    let sql = crate::among!(tx, "SELECT incident_id, scope, verdict, MAX(at) AS at
        FROM incident_events WHERE organisation_id = $1 AND incident_id ", uuids "$2",
        " GROUP BY incident_id, scope, verdict");
    let ids: Vec<Uuid> = found.keys().copied().collect();
    for row in &tx.fetch_all(sql, params![organisation_id, ids]).await? {
        let id: Uuid = row.get("incident_id")?;
        let Some((_, open)) = found.get_mut(&id) else { continue };
        open.changed_at = open.changed_at.max(row.get("at")?);
        if row.get::<String>("verdict")? == "down" {
            open.widest_down = open.widest_down.max(Some(row.word::<Scope>("scope")?));
        }
    }
    Ok(())
}

/// Adds their pending notifications.
async fn waiting(
    tx: &mut Tx,
    organisation_id: Uuid,
    found: &mut BTreeMap<Uuid, (Incident, Open)>,
) -> Result<(), StoreError> {
    let sql = crate::among!(tx, "SELECT incident_id, kind, quiet, hold_reason FROM page_intents
        WHERE organisation_id = $1 AND settled_at IS NULL AND kind IN ('opened', 'widened')
            AND incident_id ", uuids "$2", "");
    let ids: Vec<Uuid> = found.keys().copied().collect();
    for row in &tx.fetch_all(sql, params![organisation_id, ids]).await? {
        let id: Uuid = row.get("incident_id")?;
        let Some((_, open)) = found.get_mut(&id) else { continue };
        match (row.word("kind")?, row.get("quiet")?) {
            (NoticeKind::Opened, true) => open.notified_quietly = true,
            (NoticeKind::Opened, false) => {
                open.opening_waits = true;
                open.opening_suppressed |= row.get::<Option<String>>("hold_reason")?.is_some();
            }
            (NoticeKind::Widened, false) => open.widening_waits = true,
            _ => {}
        }
    }
    Ok(())
}

/// Adds the widest scope that people were notified of since the incident was last below the quorum.
/// If it had no notification of its own, that is the scope with which it joined a group.
async fn add_notified_scopes(
    tx: &mut Tx,
    organisation_id: Uuid,
    found: &mut BTreeMap<Uuid, (Incident, Open)>,
) -> Result<(), StoreError> {
    let sql = crate::among!(tx, "SELECT DISTINCT e.incident_id, e.kind, e.scope
        FROM incident_events e
        WHERE e.organisation_id = $1 AND e.kind IN ('paged', 'grouped')
            AND e.number > (SELECT COALESCE(MAX(b.number), 0) FROM incident_events b
                WHERE b.organisation_id = $1 AND b.incident_id = e.incident_id
                    AND b.verdict <> 'down')
            AND e.incident_id ", uuids "$2", "");
    let asked = found.values().filter(|(one, _)| one.paged && one.verdict == Verdict::Down);
    let ids: Vec<Uuid> = asked.map(|(one, _)| one.id).collect();
    if ids.is_empty() {
        return Ok(());
    }
    let mut widest: BTreeMap<Uuid, (Option<Scope>, Option<Scope>)> = BTreeMap::new();
    for row in &tx.fetch_all(sql, params![organisation_id, ids]).await? {
        let (paged, grouped) = widest.entry(row.get("incident_id")?).or_default();
        let own = row.get::<String>("kind")? == "paged";
        let widest = if own { paged } else { grouped };
        *widest = (*widest).max(Some(row.word("scope")?));
    }
    for (id, (paged, grouped)) in widest {
        if let Some((_, open)) = found.get_mut(&id) {
            open.notified = paged.or(grouped);
        }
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
        since: region.since_ms,
        reason: region.reason.clone(),
        message: region.message.clone(),
    })
}
