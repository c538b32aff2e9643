//! What a notification depends on besides its incident: the target, and who was notified before.

use super::{StoreError, Tx, monitors};
use crate::params;
use hyperverge_control_core::notification::{ChannelKind, Notice};
use hyperverge_control_core::paging::NotifiedChannels;
use hyperverge_control_core::subject::SubjectKind;
use std::collections::BTreeMap;
use uuid::Uuid;

/// The target of a monitor, or the last one of a deleted monitor; `None` for another subject.
pub async fn target(
    tx: &mut Tx,
    organisation_id: Uuid,
    kind: SubjectKind,
    subject_id: &str,
) -> Result<Option<String>, StoreError> {
    let Ok(id) = subject_id.parse() else { return Ok(None) };
    if kind != SubjectKind::Monitor {
        return Ok(None);
    }
    let specs = monitors::newest_specs(tx, organisation_id, vec![id]).await?;
    Ok(specs.into_values().next().map(|spec| spec.target))
}

/// The channels that already have deliveries about these incidents. A channel notified of a
/// beginning is also notified of its end.
pub async fn notified_channels(
    tx: &mut Tx,
    organisation_id: Uuid,
    incident_ids: Vec<Uuid>,
) -> Result<BTreeMap<Uuid, NotifiedChannels>, StoreError> {
    let sql = crate::among!(tx, "SELECT d.incident_id, d.channel_id, MAX(d.created_at) AS at,
            MAX(CASE WHEN d.kind = 'resolved' THEN d.created_at END) AS ended_at,
            COUNT(CASE WHEN d.state = 'pending' THEN 1 END) AS pending,
            MAX(CAST(CASE WHEN p.quiet AND p.kind = 'opened' THEN 1 ELSE 0 END AS BIGINT)) AS quietly
        FROM deliveries d LEFT JOIN page_intents p ON p.organisation_id = d.organisation_id
            AND p.incident_id = d.incident_id AND p.event_number = d.event_number
        WHERE d.organisation_id = $1 AND d.incident_id ", uuids "$2", "
        GROUP BY d.incident_id, d.channel_id");
    let rows = tx.fetch_all(sql, params![organisation_id, incident_ids]).await?;
    let mut notified: BTreeMap<Uuid, NotifiedChannels> = BTreeMap::new();
    for row in &rows {
        let heard = notified.entry(row.get("incident_id")?).or_default();
        let channel = row.get("channel_id")?;
        let at = row.get("at")?;
        heard.at.insert(channel, at);
        heard.pending.extend((row.get::<i64>("pending")? > 0).then_some(channel));
        if row.get::<Option<i64>>("ended_at")? == Some(at) {
            heard.ended.insert(channel);
            continue;
        }
        heard.all.insert(channel);
        if row.get::<i64>("quietly")? == 1 {
            heard.quietly.insert(channel);
        }
    }
    Ok(notified)
}

/// When each of these incidents last had a notification of its own. Reminders and ends do not
/// count, and neither do channels that get each member of a group alone.
pub async fn last_notified(
    tx: &mut Tx,
    organisation_id: Uuid,
    incident_ids: Vec<Uuid>,
) -> Result<BTreeMap<Uuid, i64>, StoreError> {
    let sql = crate::among!(tx, "SELECT d.incident_id, c.kind, MAX(d.created_at) AS at
        FROM deliveries d
        LEFT JOIN channels c ON c.organisation_id = d.organisation_id AND c.id = d.channel_id
        WHERE d.organisation_id = $1 AND d.kind IN ('opened', 'widened') AND d.incident_id ", uuids "$2",
        " GROUP BY d.incident_id, c.kind ORDER BY MAX(d.created_at)");
    let mut found = BTreeMap::new();
    for row in &tx.fetch_all(sql, params![organisation_id, incident_ids]).await? {
        if !row.optional_word::<ChannelKind>("kind")?.is_some_and(|kind| kind.info().forgets) {
            found.insert(row.get("incident_id")?, row.get("at")?);
        }
    }
    Ok(found)
}

/// The first notification that each channel had of an incident.
pub async fn openings(
    tx: &mut Tx,
    organisation_id: Uuid,
    incident_id: Uuid,
) -> Result<BTreeMap<Uuid, Notice>, StoreError> {
    const SQL: &str = "SELECT d.channel_id, d.notice FROM deliveries d
        WHERE d.organisation_id = $1 AND d.incident_id = $2 AND NOT EXISTS (SELECT 1 FROM deliveries e
            WHERE e.organisation_id = $1 AND e.incident_id = $2 AND e.channel_id = d.channel_id
                AND e.id < d.id)";
    let rows = tx.fetch_all(SQL, params![organisation_id, incident_id]).await?;
    rows.iter().map(|row| Ok((row.get("channel_id")?, row.json("notice")?))).collect()
}
