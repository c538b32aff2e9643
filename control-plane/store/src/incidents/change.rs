//! Stores the changes produced by the incident planner.
//!
//! Writes are batched, because a shared dependency failing can change thousands of incidents in a
//! single ingest transaction.

use super::{Incident, open_of};
use crate::intents::{self, Intent};
use crate::params;
use crate::{StoreError, Tx, json_text, listed_id, rows_text};
use hyperverge_control_base::clock;
use hyperverge_control_core::correlation::RegionView;
use hyperverge_control_core::ids::{IncidentId, OrganisationId};
use hyperverge_control_core::incident::{self, Change, Condition, EventKind, OpenIncident, Track};
use hyperverge_control_core::notification::NoticeRegion;
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time::Timestamp;
use serde_json::{Value, json};

/// Maximum number of changes written per statement.
const CHANGES: usize = 500;

/// The monitor, agent or other resource that an incident concerns.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Subject {
    pub kind: SubjectKind,
    pub id: String,
    pub name: String,
}

/// A change to a subject's incident. If `incident` is set, it must have been locked by
/// [`lock_open`].
#[derive(Debug)]
pub struct NewChange {
    pub subject: Subject,
    /// The track to use if the change opens a new incident.
    pub track: Track,
    pub incident: Option<Incident>,
    pub change: Change,
    pub evidence: Value,
    /// When the subject recovered. If this is set for a new incident, the incident is stored as
    /// already resolved.
    pub recovered_at: Option<Timestamp>,
}

/// Identifies an event in an incident's timeline.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct EventKey {
    pub incident_id: IncidentId,
    pub number: i64,
}

/// Opens, updates or resolves a subject's incident to match its current condition.
///
/// Returns the change, if any, and the ID of the incident that remains open. Updated numbers in the
/// summary don't count as a change, but are stored for the next notification.
pub async fn follow(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    subject: &Subject,
    condition: impl FnOnce(Option<&OpenIncident>) -> Condition,
    evidence: Value,
    now: Timestamp,
) -> Result<(Option<Change>, Option<IncidentId>), StoreError> {
    let (incident, open) = open_of(tx, organisation_id, subject.kind, &subject.id).await?.unzip();
    let condition = condition(open.as_ref());
    let summary = condition.failure_summary().map(str::to_owned);

    let Some(change) = incident::reconcile(open.as_ref(), condition, now) else {
        if let Some((it, summary)) =
            incident.as_ref().zip(summary).filter(|(it, new)| it.summary != *new)
        {
            const SQL: &str =
                "UPDATE incidents SET summary = $3 WHERE organisation_id = $1 AND id = $2";
            tx.execute(SQL, params![organisation_id, it.id, summary]).await?;
        }
        return Ok((None, incident.map(|it| it.id)));
    };

    let (subject, track) = (subject.clone(), Track::Verdict);
    let new = NewChange { subject, track, incident, change, evidence, recovered_at: None };
    let id = record_one(tx, organisation_id, &new, now).await?;
    let open = (new.change.kind() != EventKind::Resolved).then_some(id);
    Ok((Some(new.change), open))
}

/// Like [`record_all`], but for a single change. Returns the incident ID.
pub async fn record_one(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    change: &NewChange,
    now: Timestamp,
) -> Result<IncidentId, StoreError> {
    let numbered = Numbered::new(change);
    write(tx, organisation_id, std::slice::from_ref(&numbered), now).await?;
    Ok(numbered.id)
}

/// Stores changes to the incidents of distinct subjects, each with its timeline event, evidence and
/// pending notification.
///
/// Returns [`StoreError::Conflict`] if another transaction opened one of the incidents first, in
/// which case retry the whole transaction.
pub async fn record_all(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    changes: &[NewChange],
    now: Timestamp,
) -> Result<Vec<EventKey>, StoreError> {
    let numbered: Vec<Numbered<'_>> = changes.iter().map(Numbered::new).collect();
    for some in numbered.chunks(CHANGES) {
        write(tx, organisation_id, some, now).await?;
    }
    Ok(numbered.iter().map(|one| EventKey { incident_id: one.id, number: one.number }).collect())
}

async fn write(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    changes: &[Numbered<'_>],
    now: Timestamp,
) -> Result<(), StoreError> {
    insert(tx, organisation_id, changes, now).await?;
    update(tx, organisation_id, changes, now).await?;
    insert_events(tx, organisation_id, changes, now).await?;
    let intents: Vec<Intent> =
        changes.iter().filter_map(|one| one.intent(organisation_id, now)).collect();
    intents::insert_all(tx, organisation_id, &intents).await.map(drop)
}

/// A change with its assigned incident ID and event number.
struct Numbered<'a> {
    id: IncidentId,
    number: i64,
    of: &'a NewChange,
}

impl<'a> Numbered<'a> {
    fn new(of: &'a NewChange) -> Self {
        match &of.incident {
            Some(known) => Self { id: known.id, number: known.last_event + 1, of },
            None => Self { id: clock::new_id(), number: 1, of },
        }
    }

    fn intent(&self, organisation_id: OrganisationId, now: Timestamp) -> Option<Intent> {
        self.of.change.intent.map(|asked| Intent {
            organisation_id,
            incident_id: self.id,
            event_number: self.number,
            kind: asked.kind,
            quiet: asked.is_low_priority,
            due_at: asked.due_at,
            created_at: now,
        })
    }

    /// Returns the incident columns that this change sets, as a JSON object.
    fn columns(&self) -> Result<Value, StoreError> {
        let change = &self.of.change;
        Ok(json!({
            "id": listed_id(self.id),
            "verdict": change.verdict.as_str(),
            "scope": change.scope.as_str(),
            "severity": change.severity.as_str(),
            "cause": &change.cause,
            "summary": &change.summary,
            "regions": regions_text(&change.regions)?,
            "details": json_text("details", change.details())?,
            "recovered_at": self.of.recovered_at,
        }))
    }
}

async fn insert(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    changes: &[Numbered<'_>],
    now: Timestamp,
) -> Result<(), StoreError> {
    let sql = crate::listed!(tx, "$3",
        [id uuid, subject_kind text, subject_id text, subject_name text, verdict text, scope text,
         severity text, cause text, summary text, regions text, started_at bigint,
            recovered_at bigint, track text, details text],
        "INSERT INTO incidents (organisation_id, id, subject_kind, subject_id, subject_name, state,
            verdict, scope, severity, cause, summary, regions, started_at, opened_at, last_event,
            paged, track, details, recovered_at, resolved_at)
        SELECT $1, l.id, l.subject_kind, l.subject_id, l.subject_name,
            CASE WHEN l.recovered_at IS NULL THEN 'open' ELSE 'resolved' END, l.verdict, l.scope,
            l.severity, l.cause, l.summary, l.regions, l.started_at, $2, 1, FALSE, l.track,
            l.details, l.recovered_at, CASE WHEN l.recovered_at IS NOT NULL THEN $2 END
        FROM listed l");

    let mut rows = Vec::new();
    for one in changes.iter().filter(|one| one.of.incident.is_none()) {
        let mut row = one.columns()?;
        let subject = &one.of.subject;
        row["subject_kind"] = subject.kind.as_str().into();
        row["track"] = one.of.track.as_str().into();
        row["subject_id"] = subject.id.as_str().into();
        row["subject_name"] = subject.name.as_str().into();
        row["started_at"] = one.of.change.started_at.as_millis().into();
        rows.push(row);
    }
    if rows.is_empty() {
        return Ok(());
    }

    let values = params![organisation_id, now, rows_text(rows.into_iter())];
    tx.execute(sql, values).await.map(drop)
}

async fn update(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    changes: &[Numbered<'_>],
    now: Timestamp,
) -> Result<(), StoreError> {
    let sql = crate::listed!(tx, "$2",
        [id uuid, verdict text, scope text, severity text, cause text, summary text, regions text,
         resolved_at bigint, started_at bigint, flaps boolean, recovered_at bigint, details text],
        "UPDATE incidents SET verdict = l.verdict, scope = l.scope, severity = l.severity,
            cause = l.cause, summary = l.summary, regions = l.regions, details = l.details,
            resolved_at = l.resolved_at, last_event = last_event + 1,
            state = CASE WHEN l.resolved_at IS NULL THEN state ELSE 'resolved' END,
            started_at = l.started_at, flaps = l.flaps, recovered_at = l.recovered_at
        FROM listed l WHERE incidents.organisation_id = $1 AND incidents.id = l.id",
        hint "incidents.id IN (SELECT id FROM listed)");

    let mut rows = Vec::new();
    for one in changes.iter().filter(|one| one.of.incident.is_some()) {
        let mut row = one.columns()?;
        let over = one.of.change.kind() == EventKind::Resolved;
        row["resolved_at"] = over.then_some(now.as_millis()).into();
        row["started_at"] = one.of.change.started_at.as_millis().into();
        let flaps = one.of.incident.as_ref().is_some_and(|known| known.flaps);
        row["flaps"] = one.of.change.is_flapping_after(flaps).into();
        rows.push(row);
    }
    if rows.is_empty() {
        return Ok(());
    }

    tx.execute(sql, params![organisation_id, rows_text(rows.into_iter())]).await.map(drop)
}

async fn insert_events(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    changes: &[Numbered<'_>],
    now: Timestamp,
) -> Result<(), StoreError> {
    let sql = crate::listed!(tx, "$3",
        [incident_id uuid, number bigint, kind text, verdict text, scope text, summary text,
         evidence text],
        "INSERT INTO incident_events (organisation_id, incident_id, number, at, kind, verdict,
            scope, summary, evidence)
        SELECT $1, l.incident_id, l.number, $2, l.kind, l.verdict, l.scope, l.summary, l.evidence
        FROM listed l");

    let rows = changes.iter().map(|one| {
        let change = &one.of.change;
        let evidence = json!({ "input": one.of.evidence, "reasons": change.reasons });
        json!({
            "incident_id": listed_id(one.id),
            "number": one.number,
            "kind": change.kind().as_str(),
            "verdict": change.verdict.as_str(),
            "scope": change.scope.as_str(),
            "summary": &change.summary,
            "evidence": evidence.to_string(),
        })
    });
    tx.execute(sql, params![organisation_id, now, rows_text(rows)]).await.map(drop)
}

fn regions_text(regions: &[RegionView]) -> Result<String, StoreError> {
    let regions: Vec<NoticeRegion> = regions.iter().map(NoticeRegion::from).collect();
    json_text("regions", &regions)
}
