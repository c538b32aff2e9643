//! Groups: incidents with one cause, which share one notification.
//!
//! The deliveries of a group are those of its lead incident. So an incident leads at most two
//! groups: one of low priority and one with a quorum. Members are the incidents that name the
//! group.

use super::{Row, StoreError, Tx, listed_id, rows_text};
use crate::limits::NOTES_AT_ONCE;
use crate::{from_row, params};
use hyperverge_control_core::incident::old_rows;
use hyperverge_control_core::notification::seen_by;
use hyperverge_control_core::paging::{Cause, GroupMember, GroupMembers, TimelineNote};
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};
use uuid::Uuid;

pub use hyperverge_control_core::paging::StoredGroup;

/// The open groups, those with the newest members first.
pub async fn open(
    tx: &mut Tx,
    organisation_id: Uuid,
    limit: i64,
) -> Result<Vec<StoredGroup>, StoreError> {
    const SQL: &str = "SELECT * FROM incident_groups
        WHERE organisation_id = $1 AND state = 'open'
        ORDER BY newest_started_at DESC, id LIMIT $2";
    tx.fetch_all(SQL, params![organisation_id, limit]).await?.iter().map(read).collect()
}

/// The open groups whose members are all resolved. If people were notified of the group, only the
/// members that they were notified of count.
pub async fn over(
    tx: &mut Tx,
    organisation_id: Uuid,
    limit: i64,
) -> Result<Vec<StoredGroup>, StoreError> {
    const SQL: &str = "SELECT * FROM incident_groups g
        WHERE g.organisation_id = $1 AND g.state = 'open' AND NOT EXISTS (SELECT 1 FROM incidents i
            WHERE i.organisation_id = g.organisation_id AND i.group_id = g.id
                AND i.resolved_at IS NULL AND (i.paged OR i.told_quietly OR NOT g.paged))
        ORDER BY g.id LIMIT $2";
    tx.fetch_all(SQL, params![organisation_id, limit]).await?.iter().map(read).collect()
}

/// The monitors whose incidents lead the low-priority groups of these incidents. The end of a
/// member depends on what its lead must still notify.
pub async fn quiet_leads(
    tx: &mut Tx,
    organisation_id: Uuid,
    incidents: Vec<Uuid>,
) -> Result<BTreeSet<Uuid>, StoreError> {
    let sql = crate::among!(tx, "SELECT DISTINCT l.subject_id FROM incidents i
        JOIN incident_groups g ON g.organisation_id = i.organisation_id AND g.id = i.group_id
        JOIN incidents l ON l.organisation_id = g.organisation_id AND l.id = g.lead_incident_id
        WHERE i.organisation_id = $1 AND g.state = 'open' AND g.quiet
            AND l.subject_kind = 'monitor' AND i.id ", uuids "$2", "");
    let rows = tx.fetch_all(sql, params![organisation_id, incidents]).await?;
    let parse = |row: &Row| Ok(row.get::<String>("subject_id")?.parse().ok());
    let ids: Vec<Option<Uuid>> = rows.iter().map(parse).collect::<Result<_, StoreError>>()?;
    Ok(ids.into_iter().flatten().collect())
}

/// The group with this id.
pub async fn get(
    tx: &mut Tx,
    organisation_id: Uuid,
    id: Uuid,
) -> Result<Option<StoredGroup>, StoreError> {
    const SQL: &str = "SELECT * FROM incident_groups WHERE organisation_id = $1 AND id = $2";
    tx.fetch_optional(SQL, params![organisation_id, id]).await?.as_ref().map(read).transpose()
}

/// The group that the incident leads.
pub async fn led_by(
    tx: &mut Tx,
    organisation_id: Uuid,
    lead: Uuid,
) -> Result<Option<StoredGroup>, StoreError> {
    const SQL: &str = "SELECT * FROM incident_groups
        WHERE organisation_id = $1 AND lead_incident_id = $2";
    tx.fetch_optional(SQL, params![organisation_id, lead]).await?.as_ref().map(read).transpose()
}

/// The groups with these ids.
pub async fn some(
    tx: &mut Tx,
    organisation_id: Uuid,
    ids: Vec<Uuid>,
) -> Result<Vec<StoredGroup>, StoreError> {
    let sql = crate::among!(tx, "SELECT * FROM incident_groups WHERE organisation_id = $1
        AND id ", uuids "$2", " ORDER BY id");
    tx.fetch_all(sql, params![organisation_id, ids]).await?.iter().map(read).collect()
}

/// A page of groups, the newest first, before the id `before`. `open` selects open or resolved
/// ones.
pub async fn page(
    tx: &mut Tx,
    organisation_id: Uuid,
    open: Option<bool>,
    before: Option<Uuid>,
    limit: i64,
) -> Result<Vec<StoredGroup>, StoreError> {
    const SQL: &str = "SELECT * FROM incident_groups WHERE organisation_id = $1 AND id < $2
            AND ($3 = '' OR state = $3)
        ORDER BY id DESC LIMIT $4";
    let state = open.map_or("", |open| if open { "open" } else { "resolved" });
    let values = params![organisation_id, before.unwrap_or(Uuid::max()), state, limit];
    tx.fetch_all(SQL, values).await?.iter().map(read).collect()
}

/// How many members a group has.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Size {
    pub members: u32,
    /// Members that its notification names. The others are only listed, and suppressed.
    pub notified: u32,
    /// Members of `notified` that are not resolved.
    pub unresolved: u32,
    /// All members that are not resolved.
    pub failing: u32,
    /// When the first of `notified` began to fail, and when the last resolved one of them was
    /// resolved.
    pub started_at: Option<i64>,
    pub resolved_at: Option<i64>,
}

/// The sizes of these groups.
pub async fn sizes(
    tx: &mut Tx,
    organisation_id: Uuid,
    ids: Vec<Uuid>,
) -> Result<BTreeMap<Uuid, Size>, StoreError> {
    let sql = crate::among!(tx, "SELECT group_id, COUNT(*) AS members,
            COUNT(CASE WHEN paged OR told_quietly THEN 1 END) AS told,
            COUNT(CASE WHEN resolved_at IS NULL AND (paged OR told_quietly) THEN 1 END)
                AS unresolved,
            COUNT(CASE WHEN resolved_at IS NULL THEN 1 END) AS hurting,
            MIN(CASE WHEN paged OR told_quietly THEN started_at END) AS started_at,
            MAX(CASE WHEN paged OR told_quietly THEN COALESCE(recovered_at, resolved_at) END)
                AS resolved_at
        FROM incidents WHERE organisation_id = $1 AND group_id ", uuids "$2", " GROUP BY group_id");
    let count = |row: &Row, column| -> Result<u32, StoreError> {
        Ok(u32::try_from(row.get::<i64>(column)?).unwrap_or(u32::MAX))
    };
    let rows = tx.fetch_all(sql, params![organisation_id, ids]).await?;
    rows.iter()
        .map(|row| {
            let size = Size {
                members: count(row, "members")?,
                notified: count(row, "told")?,
                unresolved: count(row, "unresolved")?,
                failing: count(row, "hurting")?,
                started_at: row.get("started_at")?,
                resolved_at: row.get("resolved_at")?,
            };
            Ok((row.get("group_id")?, size))
        })
        .collect()
}

/// The members of these groups.
pub async fn members(
    tx: &mut Tx,
    organisation_id: Uuid,
    ids: Vec<Uuid>,
) -> Result<GroupMembers, StoreError> {
    let sql = crate::among!(tx, "SELECT group_id, id, subject_name, started_at,
            COALESCE(recovered_at, resolved_at) AS resolved_at, paged, told_quietly, cause, regions,
            verdict, summary, details
        FROM incidents WHERE organisation_id = $1 AND group_id ", uuids "$2", "");
    let mut members = GroupMembers::default();
    for row in &tx.fetch_all(sql, params![organisation_id, ids]).await? {
        let (resolved_at, summary) =
            (row.get::<Option<i64>>("resolved_at")?, row.get::<String>("summary")?);
        let end = crate::incidents::details(row)?.end;
        let member = GroupMember {
            name: row.get("subject_name")?,
            started_at: row.get("started_at")?,
            resolved_at,
            notified: row.get("paged")? || row.get("told_quietly")?,
            is_degraded: row.get::<String>("verdict")? == "degraded",
            end: end.or_else(|| resolved_at.map(|_| old_rows::end(&summary))),
            seen: seen_by(
                row.get::<Option<String>>("cause")?.as_deref(),
                &row.json::<Vec<_>>("regions")?,
            ),
        };
        members.add(row.get("group_id")?, row.get("id")?, member);
    }
    Ok(members)
}

/// The groups that these incidents led before, by the lead and whether the group is of low
/// priority.
pub async fn former(
    tx: &mut Tx,
    organisation_id: Uuid,
    leads: Vec<Uuid>,
) -> Result<BTreeMap<(Uuid, bool), Uuid>, StoreError> {
    let sql = crate::among!(tx, "SELECT lead_incident_id, quiet, id FROM incident_groups
        WHERE organisation_id = $1 AND lead_incident_id ", uuids "$2", "");
    let rows = tx.fetch_all(sql, params![organisation_id, leads]).await?;
    let read = |row: &Row| Ok(((row.get("lead_incident_id")?, row.get("quiet")?), row.get("id")?));
    rows.iter().map(read).collect()
}

/// Opens a group and returns its id. If the lead had a group of this kind before, that one opens
/// again, because a lead has only one of each kind.
pub async fn insert(
    tx: &mut Tx,
    organisation_id: Uuid,
    new: &StoredGroup,
) -> Result<Uuid, StoreError> {
    const SQL: &str = "INSERT INTO incident_groups (organisation_id, id, cause_kind, cause_value,
            summary, lead_incident_id, state, opened_at, paged, quiet, told_global,
            newest_started_at, interval_ms)
        VALUES ($1, $2, $3, $4, $5, $6, 'open', $7, $8, $9, $10, $11, $12)
        ON CONFLICT (organisation_id, lead_incident_id, quiet) DO UPDATE SET
            cause_kind = excluded.cause_kind, cause_value = excluded.cause_value,
            summary = excluded.summary, state = excluded.state, opened_at = excluded.opened_at,
            resolved_at = NULL, paged = excluded.paged, told_global = excluded.told_global,
            newest_started_at = excluded.newest_started_at, interval_ms = excluded.interval_ms
        RETURNING id";
    let values = params![
        organisation_id,
        new.id,
        new.cause.kind.as_str(),
        &new.cause.value,
        &new.summary,
        new.lead_incident_id,
        new.opened_at,
        new.paged,
        new.quiet,
        new.notified_global,
        new.newest_started_at,
        new.interval_ms
    ];
    let row = tx.fetch_optional(SQL, values).await?;
    row.map_or(Ok(new.id), |row| row.get("id"))
}

/// Writes what changes in an open group.
pub async fn update(
    tx: &mut Tx,
    organisation_id: Uuid,
    group: &StoredGroup,
) -> Result<(), StoreError> {
    const SQL: &str = "UPDATE incident_groups SET summary = $3, paged = $4, told_global = $5,
            newest_started_at = $6, interval_ms = $7
        WHERE organisation_id = $1 AND id = $2";
    let values = params![
        organisation_id,
        group.id,
        &group.summary,
        group.paged,
        group.notified_global,
        group.newest_started_at,
        group.interval_ms
    ];
    tx.execute(SQL, values).await.map(drop)
}

/// Closes groups. Deletes those without members that nobody was notified of.
pub async fn close(
    tx: &mut Tx,
    organisation_id: Uuid,
    ids: Vec<Uuid>,
    now: i64,
) -> Result<(), StoreError> {
    let none = crate::among!(tx, "DELETE FROM incident_groups
        WHERE organisation_id = $1 AND state = 'open' AND NOT paged
            AND NOT EXISTS (SELECT 1 FROM incidents i
                WHERE i.organisation_id = incident_groups.organisation_id
                    AND i.group_id = incident_groups.id)
            AND id ", uuids "$2", "");
    let sql = crate::among!(tx, "UPDATE incident_groups SET state = 'resolved', resolved_at = $2
        WHERE organisation_id = $1 AND state = 'open' AND id ", uuids "$3", "");
    tx.execute(none, params![organisation_id, ids.clone()]).await?;
    tx.execute(sql, params![organisation_id, now, ids]).await.map(drop)
}

/// Writes timeline notes in their order, each with the next number of its incident.
pub async fn note(
    tx: &mut Tx,
    organisation_id: Uuid,
    notes: &[TimelineNote],
    now: i64,
) -> Result<(), StoreError> {
    let number = crate::listed!(tx, "$2",
        [incident_id uuid, paged boolean, told_quietly boolean],
        "UPDATE incidents SET last_event = incidents.last_event + 1, paged = incidents.paged OR l.paged,
            told_quietly = incidents.told_quietly OR l.told_quietly
        FROM listed l WHERE incidents.organisation_id = $1 AND incidents.id = l.incident_id",
        hint "incidents.id IN (SELECT incident_id FROM listed)");
    let event = crate::listed!(tx, "$2",
        [incident_id uuid, kind text, summary text, evidence text],
        "INSERT INTO incident_events
            (organisation_id, incident_id, number, at, kind, verdict, scope, summary, evidence)
        SELECT i.organisation_id, i.id, i.last_event, $3, l.kind, i.verdict, i.scope, l.summary, l.evidence
        FROM listed l CROSS JOIN incidents i WHERE i.organisation_id = $1 AND i.id = l.incident_id");
    let turns = turns(notes);
    let batches: Vec<_> = turns.iter().flat_map(|turn| turn.chunks(NOTES_AT_ONCE)).collect();
    for batch in batches {
        let rows = rows_text(batch.iter().map(|note| row(note)));
        tx.execute(number, params![organisation_id, &rows]).await?;
        tx.execute(event, params![organisation_id, rows, now]).await?;
    }
    Ok(())
}

/// Adds incidents to a group whose notification names them. `quiet`: the group is of low priority.
pub async fn tell(
    tx: &mut Tx,
    organisation_id: Uuid,
    group: Uuid,
    quiet: bool,
    incidents: Vec<Uuid>,
) -> Result<(), StoreError> {
    let sql = crate::among!(tx, "UPDATE incidents SET group_id = $2, paged = paged OR $3,
            told_quietly = told_quietly OR $4
        WHERE organisation_id = $1 AND id ", uuids "$5", "");
    tx.execute(sql, params![organisation_id, group, !quiet, quiet, incidents]).await.map(drop)
}

/// Lists incidents in a group, or removes them from theirs.
pub async fn list(
    tx: &mut Tx,
    organisation_id: Uuid,
    group: Option<Uuid>,
    incidents: Vec<Uuid>,
) -> Result<(), StoreError> {
    let sql = crate::among!(tx, "UPDATE incidents SET group_id = $2
        WHERE organisation_id = $1 AND id ", uuids "$3", "");
    tx.execute(sql, params![organisation_id, group, incidents]).await.map(drop)
}

/// Splits the notes into statements, so that each has an incident only once.
fn turns(notes: &[TimelineNote]) -> Vec<Vec<&TimelineNote>> {
    let mut turns: Vec<Vec<&TimelineNote>> = Vec::new();
    let mut written: BTreeMap<Uuid, usize> = BTreeMap::new();
    for note in notes {
        let turn = written.entry(note.incident_id).or_default();
        if turns.len() == *turn {
            turns.push(Vec::new());
        }
        turns[*turn].push(note);
        *turn += 1;
    }
    turns
}

fn row(note: &TimelineNote) -> serde_json::Value {
    json!({
        "incident_id": listed_id(note.incident_id),
        "kind": note.kind,
        "summary": note.summary,
        "evidence": note.evidence,
        "paged": note.paged,
        "told_quietly": note.notified_quietly,
    })
}

fn read(row: &Row) -> Result<StoredGroup, StoreError> {
    Ok(from_row!(row => StoredGroup {
        get: id, summary, lead_incident_id, opened_at, resolved_at, paged, quiet, newest_started_at,
            interval_ms;
        .. cause: Cause { kind: row.word("cause_kind")?, value: row.get("cause_value")? },
        notified_global: row.get("told_global")?,
    }))
}
