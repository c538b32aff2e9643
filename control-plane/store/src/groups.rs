//! Storage for incident groups. Incidents with a common cause are grouped so that they share one
//! notification. Each incident's `group_id` identifies its group.
//!
//! A group's deliveries are stored under one of its incidents, called the primary (or lead)
//! incident. An incident can therefore be the primary of at most two groups: one for low-priority
//! failures, and one for an outage confirmed by enough regions.

use super::{Row, StoreError, Tx, encode_json_rows, encode_json_uuid};
use crate::incidents::monitor_id_from_row;
use crate::limits::TIMELINE_NOTE_BATCH_SIZE;
use crate::{from_row, params};
use hyperverge_control_core::ids::{GroupId, IncidentId, MonitorId, OrganisationId};
use hyperverge_control_core::paging::{Cause, TimelineNote};
use hyperverge_control_core::time::Timestamp;
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};

pub use hyperverge_control_core::paging::StoredGroup;

/// Returns the open groups, ordered by the start time of their latest incident, most recent first.
pub async fn list_open(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    limit: i64,
) -> Result<Vec<StoredGroup>, StoreError> {
    const SQL: &str = "SELECT * FROM incident_groups
        WHERE organisation_id = $1 AND state = 'open'
        ORDER BY newest_started_at DESC, id LIMIT $2";
    tx.fetch_as(SQL, params![organisation_id, limit], group_from_row).await
}

/// Returns the open groups whose incidents have all resolved. An incident whose notification was
/// suppressed doesn't keep its group open.
pub async fn list_ready_to_close(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    limit: i64,
) -> Result<Vec<StoredGroup>, StoreError> {
    const SQL: &str = "SELECT * FROM incident_groups g
        WHERE g.organisation_id = $1 AND g.state = 'open' AND NOT EXISTS (SELECT 1 FROM incidents i
            WHERE i.organisation_id = g.organisation_id AND i.group_id = g.id
                AND i.resolved_at IS NULL AND (i.paged OR g.quiet))
        ORDER BY g.id LIMIT $2";
    tx.fetch_as(SQL, params![organisation_id, limit], group_from_row).await
}

/// Finds the groups that the given incidents belong to, and returns the monitor ID of each group's
/// primary incident.
///
/// Callers need these monitors because notifying users about a group adds events to its primary
/// incident.
pub async fn primary_incident_monitor_ids(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    incident_ids: Vec<IncidentId>,
) -> Result<BTreeSet<MonitorId>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT DISTINCT l.subject_id FROM incidents i
        JOIN incident_groups g ON g.organisation_id = i.organisation_id AND g.id = i.group_id
        JOIN incidents l ON l.organisation_id = g.organisation_id AND l.id = g.lead_incident_id
        WHERE i.organisation_id = $1 AND g.state = 'open'
            AND l.subject_kind = 'monitor' AND i.id ", uuids "$2", "");
    let rows = tx.fetch_all(sql, params![organisation_id, incident_ids]).await?;
    Ok(rows.iter().filter_map(monitor_id_from_row).collect())
}

/// Looks up a group by ID.
pub async fn get(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    id: GroupId,
) -> Result<Option<StoredGroup>, StoreError> {
    const SQL: &str = "SELECT * FROM incident_groups WHERE organisation_id = $1 AND id = $2";
    tx.fetch_optional_as(SQL, params![organisation_id, id], group_from_row).await
}

/// Returns the group whose primary incident is `incident_id`.
pub async fn find_by_primary_incident(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    incident_id: IncidentId,
) -> Result<Option<StoredGroup>, StoreError> {
    const SQL: &str = "SELECT * FROM incident_groups
        WHERE organisation_id = $1 AND lead_incident_id = $2";
    tx.fetch_optional_as(SQL, params![organisation_id, incident_id], group_from_row).await
}

/// Returns the groups whose primary incident is in `incident_ids`.
pub async fn find_by_primary_incidents(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    incident_ids: Vec<IncidentId>,
) -> Result<Vec<StoredGroup>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT * FROM incident_groups
        WHERE organisation_id = $1 AND lead_incident_id ", uuids "$2", "");
    tx.fetch_as(sql, params![organisation_id, incident_ids], group_from_row).await
}

/// Returns the groups with the given IDs.
pub async fn get_many(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    ids: Vec<GroupId>,
) -> Result<Vec<StoredGroup>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT * FROM incident_groups WHERE organisation_id = $1
        AND id ", uuids "$2", " ORDER BY id");
    tx.fetch_as(sql, params![organisation_id, ids], group_from_row).await
}

/// Returns a page of groups with an ID lower than `before_id`, most recent first.
///
/// Set `is_open` to return only open or only resolved groups.
pub async fn list_page(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    is_open: Option<bool>,
    before_id: Option<GroupId>,
    limit: i64,
) -> Result<Vec<StoredGroup>, StoreError> {
    const SQL: &str = "SELECT * FROM incident_groups WHERE organisation_id = $1 AND id < $2
            AND ($3 = '' OR state = $3)
        ORDER BY id DESC LIMIT $4";
    let state = is_open.map_or("", |open| if open { "open" } else { "resolved" });
    let values = params![organisation_id, before_id.unwrap_or(GroupId::max()), state, limit];
    tx.fetch_as(SQL, values, group_from_row).await
}

/// Incident counts and times for a group.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct GroupSize {
    pub members: u32,
    /// Number of unresolved incidents.
    pub unresolved_count: u32,
    /// Number of unresolved incidents that have been acknowledged.
    pub acknowledged_count: u32,
    /// Number of unresolved incidents that have been reported to users as outages.
    pub outages: u32,
    /// When the first incident started.
    pub started_at: Option<Timestamp>,
    /// When the last resolved incident ended.
    pub ended_at: Option<Timestamp>,
}

/// Returns the incident counts of the given groups, keyed by group ID.
pub async fn load_sizes(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    ids: Vec<GroupId>,
) -> Result<BTreeMap<GroupId, GroupSize>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT group_id, COUNT(*) AS members,
            COUNT(CASE WHEN resolved_at IS NULL THEN 1 END) AS failing,
            COUNT(CASE WHEN state = 'acknowledged' THEN 1 END) AS acknowledged,
            COUNT(CASE WHEN resolved_at IS NULL AND paged THEN 1 END) AS outages,
            MIN(started_at) AS started_at, MAX(COALESCE(recovered_at, resolved_at)) AS ended_at
        FROM incidents WHERE organisation_id = $1 AND group_id ", uuids "$2", " GROUP BY group_id");
    let rows = tx.fetch_all(sql, params![organisation_id, ids]).await?;
    rows.iter()
        .map(|row| {
            let size = from_row!(row => GroupSize {
                get: members, unresolved_count = "failing", acknowledged_count = "acknowledged",
                    outages, started_at, ended_at;
            });
            Ok((row.get("group_id")?, size))
        })
        .collect()
}

/// Returns the size of each incident's group, keyed by incident ID.
pub async fn sizes_by_incident(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    incident_ids: Vec<IncidentId>,
) -> Result<BTreeMap<IncidentId, u32>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT id, group_id FROM incidents
        WHERE organisation_id = $1 AND id ", uuids "$2", "");
    let parse_row = |row: &Row| Ok((row.get("id")?, row.get("group_id")?));
    let memberships: Vec<(IncidentId, Option<GroupId>)> =
        tx.fetch_as(sql, params![organisation_id, incident_ids], parse_row).await?;

    let group_ids: BTreeSet<GroupId> = memberships.iter().filter_map(|(_, group)| *group).collect();
    let sizes = load_sizes(tx, organisation_id, group_ids.into_iter().collect()).await?;
    let with_group_size =
        |(id, group): (IncidentId, Option<GroupId>)| Some((id, sizes.get(&group?)?.members));
    Ok(memberships.into_iter().filter_map(with_group_size).collect())
}

/// Finds the failing monitors in silenced incident groups. A group is silenced if its primary
/// incident is silenced at `now`.
///
/// Returns when each silence ends, keyed by monitor ID.
pub async fn silenced_members(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    now: Timestamp,
) -> Result<BTreeMap<MonitorId, Timestamp>, StoreError> {
    const SQL: &str = "SELECT i.id, i.subject_id, i.details, s.id AS silence_id, s.ends_at
        FROM suppressions s
        JOIN incident_groups g
            ON g.organisation_id = s.organisation_id AND g.lead_incident_id = s.incident_id
        JOIN incidents i ON i.organisation_id = g.organisation_id AND i.group_id = g.id
        WHERE s.organisation_id = $1 AND s.starts_at <= $2 AND s.ends_at > $2
            AND i.resolved_at IS NULL AND i.subject_kind = 'monitor' AND i.track <> 'certificate'
            AND (i.paged OR g.quiet)
        ORDER BY s.ends_at";

    let mut members = BTreeMap::new();
    for row in &tx.fetch_all(SQL, params![organisation_id, now]).await? {
        if let Some(id) = monitor_id_from_row(row)
            && !super::incidents::is_exempt_from_silence(row)?
        {
            members.insert(id, row.get::<Timestamp>("ends_at")?);
        }
    }
    Ok(members)
}

/// Opens a group and returns its ID.
///
/// There can be only one group per primary incident and priority, so if one already exists it is
/// reopened instead.
pub async fn insert(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    group: &StoredGroup,
) -> Result<GroupId, StoreError> {
    const SQL: &str = "INSERT INTO incident_groups (organisation_id, id, cause_kind, cause_value,
            summary, lead_incident_id, state, opened_at, paged, quiet, told_global,
            newest_started_at, interval_ms, started_at)
        VALUES ($1, $2, $3, $4, $5, $6, 'open', $7, $8, $9, FALSE, $10, $11, $12)
        ON CONFLICT (organisation_id, lead_incident_id, quiet) DO UPDATE SET
            cause_kind = excluded.cause_kind, cause_value = excluded.cause_value,
            summary = excluded.summary, state = excluded.state, opened_at = excluded.opened_at,
            resolved_at = NULL, paged = excluded.paged, started_at = excluded.started_at,
            newest_started_at = excluded.newest_started_at, interval_ms = excluded.interval_ms
        RETURNING id";

    let values = params![
        organisation_id,
        group.id,
        group.cause.kind.as_str(),
        &group.cause.value,
        &group.summary,
        group.lead_incident_id,
        group.opened_at,
        group.paged,
        group.quiet,
        group.newest_started_at,
        group.interval_ms,
        group.started_at
    ];
    let row = tx.fetch_optional(SQL, values).await?;
    row.map_or(Ok(group.id), |row| row.get("id"))
}

/// Updates the mutable fields of groups. The summary is overwritten, while the other fields only
/// ever increase.
pub async fn update(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    groups: Vec<&StoredGroup>,
) -> Result<(), StoreError> {
    if groups.is_empty() {
        return Ok(());
    }

    let sql = crate::with_rows_sql!(tx, "$2", [group_id uuid, words text, is_paged boolean, newest bigint, longest bigint],
        "UPDATE incident_groups SET summary = l.words, paged = paged OR l.is_paged,
            newest_started_at = CASE WHEN newest_started_at > l.newest THEN newest_started_at ELSE l.newest END,
            interval_ms = CASE WHEN interval_ms > l.longest THEN interval_ms ELSE l.longest END
        FROM listed l WHERE organisation_id = $1 AND id = l.group_id",
        hint "id IN (SELECT group_id FROM listed)");
    let rows = groups.into_iter().map(|group| {
        json!({
            "group_id": encode_json_uuid(group.id), "words": group.summary, "is_paged": group.paged,
            "newest": group.newest_started_at, "longest": group.interval_ms,
        })
    });
    tx.execute(sql, params![organisation_id, encode_json_rows(rows)]).await.map(drop)
}

/// Closes the given groups. Empty groups that never sent a notification are deleted instead.
pub async fn close(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    ids: Vec<GroupId>,
    now: Timestamp,
) -> Result<(), StoreError> {
    let delete_empty = crate::in_list_sql!(tx, "DELETE FROM incident_groups
        WHERE organisation_id = $1 AND state = 'open' AND NOT paged
            AND NOT EXISTS (SELECT 1 FROM incidents i
                WHERE i.organisation_id = incident_groups.organisation_id
                    AND i.group_id = incident_groups.id)
            AND id ", uuids "$2", "");
    let mark_resolved = crate::in_list_sql!(tx, "UPDATE incident_groups SET state = 'resolved', resolved_at = $2
        WHERE organisation_id = $1 AND state = 'open' AND id ", uuids "$3", "");

    tx.execute(delete_empty, params![organisation_id, ids.clone()]).await?;
    tx.execute(mark_resolved, params![organisation_id, now, ids]).await.map(drop)
}

/// Appends notes to incident timelines in order, assigning each note its incident's next event
/// number.
pub async fn add_timeline_notes(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    notes: &[TimelineNote],
    now: Timestamp,
) -> Result<(), StoreError> {
    let increment_event_number = crate::in_list_sql!(tx, "UPDATE incidents SET last_event = last_event + 1
        WHERE organisation_id = $1 AND id ", uuids "$2", "");
    let insert_events = crate::with_rows_sql!(tx, "$2",
        [incident_id uuid, kind text, summary text, evidence text],
        "INSERT INTO incident_events
            (organisation_id, incident_id, number, at, kind, verdict, scope, summary, evidence)
        SELECT i.organisation_id, i.id, i.last_event, $3, l.kind, i.verdict, i.scope, l.summary, l.evidence
        FROM listed l CROSS JOIN incidents i WHERE i.organisation_id = $1 AND i.id = l.incident_id");

    let passes = split_into_passes(notes);
    let batches: Vec<_> =
        passes.iter().flat_map(|pass| pass.chunks(TIMELINE_NOTE_BATCH_SIZE)).collect();
    for batch in batches {
        let ids: Vec<IncidentId> = batch.iter().map(|note| note.incident_id).collect();
        tx.execute(increment_event_number, params![organisation_id, ids]).await?;
        let rows = encode_json_rows(batch.iter().map(|note| note_to_json(note)));
        tx.execute(insert_events, params![organisation_id, rows, now]).await?;
    }
    Ok(())
}

/// Sets the group of each incident in the map. A value of `None` removes the incident from its
/// group.
pub async fn set_members(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    group_by_incident: BTreeMap<IncidentId, Option<GroupId>>,
) -> Result<(), StoreError> {
    if group_by_incident.is_empty() {
        return Ok(());
    }
    let sql = crate::with_rows_sql!(tx, "$2", [member uuid, target uuid],
        "UPDATE incidents SET group_id = l.target FROM listed l WHERE organisation_id = $1 AND id = l.member",
        hint "id IN (SELECT member FROM listed)");
    let rows = group_by_incident
        .into_iter()
        .map(|(id, group)| json!({ "member": encode_json_uuid(id), "target": group.map(encode_json_uuid) }));
    tx.execute(sql, params![organisation_id, encode_json_rows(rows)]).await.map(drop)
}

/// Splits notes into passes so that no statement updates the same incident twice.
fn split_into_passes(notes: &[TimelineNote]) -> Vec<Vec<&TimelineNote>> {
    let mut passes: Vec<Vec<&TimelineNote>> = Vec::new();
    let mut note_counts: BTreeMap<IncidentId, usize> = BTreeMap::new();
    for note in notes {
        let pass_index = note_counts.entry(note.incident_id).or_default();
        if passes.len() == *pass_index {
            passes.push(Vec::new());
        }
        passes[*pass_index].push(note);
        *pass_index += 1;
    }
    passes
}

fn note_to_json(note: &TimelineNote) -> serde_json::Value {
    json!({
        "incident_id": encode_json_uuid(note.incident_id),
        "kind": note.kind,
        "summary": note.summary,
        "evidence": note.evidence,
    })
}

fn group_from_row(row: &Row) -> Result<StoredGroup, StoreError> {
    Ok(from_row!(row => StoredGroup {
        get: id, summary, lead_incident_id, opened_at, resolved_at, paged, quiet, newest_started_at,
            interval_ms, started_at;
        .. cause: Cause::new(row.parse("cause_kind")?, row.get::<String>("cause_value")?),
    }))
}
