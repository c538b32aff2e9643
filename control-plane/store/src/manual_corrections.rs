//! Storage for manual uptime corrections, which reference monitors by ID.

use super::{
    Record, Row, StoreError, Table, Tx, Value, encode_json_rows, encode_json_uuid, to_json_column,
};
use crate::{from_row, monitors, params};
use hyperverge_control_core::ids::{ActorId, CorrectionId, MonitorId, OrganisationId};
use hyperverge_control_core::notification::{Labels, Selector};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_core::uptime::ManualCorrection;
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// An uptime correction, with the monitor names and labels that it was requested for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredCorrection {
    pub correction: ManualCorrection,
    pub monitors: Vec<String>,
    pub labels: Labels,
    pub selector: Selector,
    pub monitor_count: i64,
    pub created_by: ActorId,
    pub created_at: Timestamp,
}

pub const CORRECTIONS: Table<StoredCorrection> = Table {
    get: "SELECT * FROM manual_corrections WHERE organisation_id = $1 AND id = $2",
    lock: "SELECT * FROM manual_corrections WHERE organisation_id = $1 AND id = $2 FOR UPDATE",
    list: "SELECT * FROM manual_corrections WHERE organisation_id = $1 AND id < $2
        ORDER BY id DESC LIMIT $3",
    newest_first: true,
    count: "SELECT COUNT(*) AS found FROM manual_corrections WHERE organisation_id = $1",
    insert: "INSERT INTO manual_corrections (organisation_id, id, kind, starts_at, ends_at, reason,
            monitors, labels, selector, monitor_count, created_by, created_at)
        VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12)",
    // Corrections are immutable, so there is no update statement.
    update: "",
    read: |row| {
        Ok(from_row!(row => StoredCorrection {
            get: monitor_count, created_by, created_at;
            json: monitors, labels, selector;
            .. correction: correction_from_row(row)?
        }))
    },
};

/// Associates a correction with the given monitors.
pub async fn attach(
    tx: &mut Tx,
    organisation: OrganisationId,
    correction: &ManualCorrection,
    monitors: &[MonitorId],
) -> Result<(), StoreError> {
    let sql = crate::with_rows_sql!(tx, "$4", [id uuid],
        "INSERT INTO corrected_monitors (organisation_id, monitor_id, correction_id, ends_at)
        SELECT $1, l.id, $2, $3 FROM listed l");
    let monitors_json =
        encode_json_rows(monitors.iter().map(|id| json!({ "id": encode_json_uuid(*id) })));
    tx.execute(sql, params![organisation, correction.id, correction.time.end, monitors_json])
        .await
        .map(drop)
}

/// Returns the current names of the monitors that each correction applies to. A deleted monitor
/// keeps its last name.
pub async fn load_monitor_names(
    tx: &mut Tx,
    organisation: OrganisationId,
    ids: Vec<CorrectionId>,
) -> Result<BTreeMap<CorrectionId, BTreeSet<String>>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT correction_id, monitor_id FROM corrected_monitors
        WHERE organisation_id = $1 AND correction_id ", uuids "$2", "");
    let parse_row = |row: &Row| Ok((row.get("correction_id")?, row.get("monitor_id")?));
    let links: Vec<(CorrectionId, MonitorId)> =
        tx.fetch_as(sql, params![organisation, ids], parse_row).await?;
    let monitor_ids = links.iter().map(|(_, monitor_id)| *monitor_id).collect();
    let specs = monitors::latest_specs(tx, organisation, monitor_ids).await?;

    let mut names: BTreeMap<CorrectionId, BTreeSet<String>> = BTreeMap::new();
    for (id, monitor_id) in links {
        if let Some(spec) = specs.get(&monitor_id) {
            names.entry(id).or_default().insert(spec.name.clone());
        }
    }
    Ok(names)
}

pub async fn delete(
    tx: &mut Tx,
    organisation: OrganisationId,
    id: CorrectionId,
) -> Result<(), StoreError> {
    for sql in [
        "DELETE FROM manual_corrections WHERE organisation_id = $1 AND id = $2",
        "DELETE FROM corrected_monitors WHERE organisation_id = $1 AND correction_id = $2",
    ] {
        tx.execute(sql, params![organisation, id]).await?;
    }
    Ok(())
}

/// Returns `(monitor ID, correction, label selector)` for each of the monitors' corrections that
/// overlap `range`, ordered by start time.
pub(super) async fn list_for_monitors(
    tx: &mut Tx,
    organisation: OrganisationId,
    monitors: Vec<MonitorId>,
    range: &Range<Timestamp>,
) -> Result<Vec<(MonitorId, ManualCorrection, Selector)>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT m.monitor_id, c.id, c.kind, c.starts_at, c.ends_at, c.reason,
            c.labels, c.selector
        FROM corrected_monitors m CROSS JOIN manual_corrections c
        WHERE m.organisation_id = $1 AND c.organisation_id = $1 AND c.id = m.correction_id
            AND c.ends_at > $2 AND c.starts_at < $3 AND m.monitor_id ", uuids "$4",
        " ORDER BY c.starts_at, c.id");
    tx.fetch_as(sql, params![organisation, range.start, range.end, monitors], |row| {
        let selector = row.json::<Selector>("selector")?.and(&row.json("labels")?);
        Ok((row.get("monitor_id")?, correction_from_row(row)?, selector))
    })
    .await
}

fn correction_from_row(row: &Row) -> Result<ManualCorrection, StoreError> {
    let time = row.get("starts_at")?..row.get("ends_at")?;
    Ok(from_row!(row => ManualCorrection { get: id, reason; parse: kind; .. time: time }))
}

impl Record for StoredCorrection {
    type Id = CorrectionId;

    fn id(&self) -> CorrectionId {
        self.correction.id
    }

    fn bump_revision(&mut self, _: Timestamp) {}

    fn column_values(&self) -> Result<Vec<Value>, StoreError> {
        let ManualCorrection { id, kind, time, reason } = &self.correction;
        let mut values = params![id, kind.as_str(), time.start, time.end, reason];
        values.extend(params![
            to_json_column("monitors", &self.monitors)?,
            to_json_column("labels", &self.labels)?,
            to_json_column("selector", &self.selector)?
        ]);
        values.extend(params![self.monitor_count, self.created_by, self.created_at]);
        Ok(values)
    }
}
