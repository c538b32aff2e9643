//! Storage for verdict changes, from which uptime is calculated.

use super::history::{MonitorSpan, spans_to_json};
use super::{
    Dialect, StoreError, Tx, bulk_select_sql, encode_json_rows, encode_json_uuid, fetch_bulk,
};
use crate::params;
use hyperverge_control_core::correlation::Verdict;
use hyperverge_control_core::ids::{IncidentId, MonitorId, OrganisationId};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_core::uptime::{LegacyIncident, VerdictChange};
use serde_json::json;
use std::collections::BTreeMap;
use std::ops::Range;

/// The verdict stored for periods in which no agent checked the monitor.
const UNMONITORED: &str = "unwatched";

/// Returns the verdict changes that affect `range`, oldest first. This also works for deleted
/// monitors.
///
/// If the verdict is unknown at the start of the range, the last known verdict is included too.
pub async fn load_changes(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    mut monitor_ids: Vec<MonitorId>,
    range: &Range<Timestamp>,
) -> Result<BTreeMap<MonitorId, Vec<VerdictChange>>, StoreError> {
    monitor_ids.sort_unstable();
    monitor_ids.dedup();

    macro_rules! select {
        ($monitors_query:literal) => {
            bulk_select_sql!(
                tx,
                "v.since, v.verdict",
                bytes [],
                uuids ["v.monitor_id"],
                concat!(
                    "FROM (SELECT v.* FROM (", $monitors_query, ") m CROSS JOIN verdicts v
                        WHERE v.organisation_id = $1 AND v.monitor_id = m.monitor_id
                            AND v.since < $3 AND v.since >= COALESCE((SELECT MAX(b.since) FROM verdicts b
                                WHERE b.organisation_id = $1
                                    AND b.monitor_id = m.monitor_id AND b.since <= $2
                                    AND b.verdict <> 'unknown'), 0)
                    ORDER BY v.monitor_id, v.since) v"
                )
            )
        };
    }

    let sql = match tx.dialect() {
        Dialect::Sqlite => select!("SELECT unhex(value) AS monitor_id FROM json_each($4)"),
        Dialect::Postgres => select!("SELECT unnest($4::uuid[]) AS monitor_id"),
    };
    let values = params![organisation_id, range.start, range.end, monitor_ids];
    let rows: Vec<(Timestamp, String, MonitorId)> = fetch_bulk(tx, sql, values).await?;

    let mut changes_by_monitor: BTreeMap<MonitorId, Vec<VerdictChange>> = BTreeMap::new();
    for (since, stored_verdict, monitor_id) in rows {
        changes_by_monitor
            .entry(monitor_id)
            .or_default()
            .push((since, parse_verdict(&stored_verdict)?));
    }
    changes_by_monitor
        .values_mut()
        .for_each(|changes| changes.sort_unstable_by_key(|(since, _)| *since));
    Ok(changes_by_monitor)
}

/// Returns when each of the given monitors was first checked.
pub async fn monitored_since(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: Vec<MonitorId>,
) -> Result<BTreeMap<MonitorId, Timestamp>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT m.monitor_id, (SELECT MIN(v.since) FROM verdicts v
            WHERE v.organisation_id = m.organisation_id AND v.monitor_id = m.monitor_id
                AND v.verdict <> 'unwatched') AS since
        FROM monitor_states m WHERE m.organisation_id = $1 AND m.monitor_id ", uuids "$2", "");
    let mut start_times = BTreeMap::new();
    for row in &tx.fetch_all(sql, params![organisation_id, monitor_ids]).await? {
        if let Some(since) = row.get::<Option<Timestamp>>("since")? {
            start_times.insert(row.get("monitor_id")?, since);
        }
    }
    Ok(start_times)
}

/// Inserts verdict changes that predate the monitor's stored history.
pub async fn backfill(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_id: MonitorId,
    changes: &[VerdictChange],
) -> Result<(), StoreError> {
    let sql = crate::with_rows_sql!(tx, "$3", [since bigint, verdict text],
        "INSERT INTO verdicts (organisation_id, monitor_id, since, verdict)
        SELECT $1, $2, l.since, l.verdict FROM listed l
        WHERE l.since < COALESCE((SELECT MIN(v.since) FROM verdicts v
            WHERE v.organisation_id = $1 AND v.monitor_id = $2), 9223372036854775807)
        ON CONFLICT (organisation_id, monitor_id, since) DO NOTHING");
    let rows = encode_json_rows(changes_to_json(monitor_id, changes));
    tx.execute(sql, params![organisation_id, monitor_id, rows]).await?;
    Ok(())
}

/// Replaces the verdict changes within each span, inclusive of both bounds.
pub async fn replace(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    replacements: &[(MonitorSpan, &[VerdictChange])],
) -> Result<(), StoreError> {
    let delete_sql = crate::with_rows_sql!(tx, "$2", [monitor_id uuid, from_at bigint, until_at bigint],
        "DELETE FROM verdicts WHERE (organisation_id, monitor_id, since) IN (
            SELECT v.organisation_id, v.monitor_id, v.since FROM listed l CROSS JOIN verdicts v
            WHERE v.organisation_id = $1 AND v.monitor_id = l.monitor_id
                AND v.since BETWEEN l.from_at AND l.until_at)");
    let insert_sql = crate::with_rows_sql!(tx, "$2", [id uuid, since bigint, verdict text],
        "INSERT INTO verdicts (organisation_id, monitor_id, since, verdict)
        SELECT $1, l.id, l.since, l.verdict FROM listed l");

    let spans: Vec<MonitorSpan> = replacements.iter().map(|(span, _)| *span).collect();
    let rows = encode_json_rows(
        replacements.iter().flat_map(|(span, changes)| changes_to_json(span.monitor_id, changes)),
    );
    tx.execute(delete_sql, params![organisation_id, spans_to_json(&spans)]).await?;
    tx.execute(insert_sql, params![organisation_id, rows]).await.map(drop)
}

fn changes_to_json(
    monitor_id: MonitorId,
    changes: &[VerdictChange],
) -> impl Iterator<Item = serde_json::Value> {
    changes.iter().map(move |(since, verdict)| {
        let verdict = verdict.map_or(UNMONITORED, Verdict::as_str);
        json!({ "id": encode_json_uuid(monitor_id), "since": since, "verdict": verdict })
    })
}

/// Returns a monitor's incidents, ordered by start time.
pub async fn past_incidents(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_id: MonitorId,
) -> Result<Vec<LegacyIncident>, StoreError> {
    const SQL: &str = "SELECT i.id, i.started_at, i.resolved_at, e.at, e.verdict FROM incidents i
        JOIN incident_events e ON e.organisation_id = i.organisation_id AND e.incident_id = i.id
        WHERE i.organisation_id = $1 AND i.subject_kind = 'monitor' AND i.subject_id = $2
            AND e.kind IN ('opened', 'widened', 'narrowed', 'changed')
        ORDER BY i.started_at, i.id, e.number";

    let mut incidents: Vec<(IncidentId, LegacyIncident)> = Vec::new();
    for row in &tx.fetch_all(SQL, params![organisation_id, monitor_id.to_string()]).await? {
        let id = row.get("id")?;
        let event = (row.get("at")?, row.parse("verdict")?);
        if let Some((_, last)) = incidents.last_mut().filter(|(last, _)| *last == id) {
            last.verdicts.push(event);
            continue;
        }
        let incident = LegacyIncident {
            started_at: row.get("started_at")?,
            verdicts: vec![event],
            resolved_at: row.get("resolved_at")?,
        };
        incidents.push((id, incident));
    }
    Ok(incidents.into_iter().map(|(_, incident)| incident).collect())
}

fn parse_verdict(stored_value: &str) -> Result<Option<Verdict>, StoreError> {
    let parse = |text: &str| {
        text.parse().map_err(|error| StoreError::Column {
            column: "verdict",
            source: Box::new(error) as Box<dyn std::error::Error + Send + Sync>,
        })
    };
    if stored_value == UNMONITORED { Ok(None) } else { parse(stored_value).map(Some) }
}
