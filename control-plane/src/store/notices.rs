//! What a notification depends on besides its incident: the target, and who was notified before.

use super::{StoreError, Tx, monitors};
use crate::params;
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
        heard.all.insert(channel);
        heard.at.insert(channel, row.get("at")?);
        if row.get::<i64>("quietly")? == 1 {
            heard.quietly.insert(channel);
        }
    }
    Ok(notified)
}
