//! Loads the context for monitor history: which agents were assigned, and whose results counted.

use super::{Span, distrust_periods, places};
use crate::{Row, StoreError, Tx, assignments, listed_id, rows_text, votes};
use crate::{from_row, params};
use hyperverge_control_core::history::{History, PastAssignment};
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::Timestamp;
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};

/// Maximum number of assignments to load per monitor. The most recent are kept.
const ASSIGNMENTS: i64 = 10_000;

/// Returns a partial `History` for each span, with everything except revisions and reports.
pub(crate) async fn surroundings(tx: &mut Tx, spans: &[Span]) -> Result<Vec<History>, StoreError> {
    let Some(&Span { organisation_id, from, .. }) = spans.iter().min_by_key(|it| it.from) else {
        return Ok(Vec::new());
    };
    let until = spans.iter().map(|span| span.until).fold(from, Timestamp::max);

    let mut assignments = assignments(tx, organisation_id, spans).await?;
    let agents = agents_of(assignments.values().flatten());
    let distrust = distrust_periods(tx, organisation_id, agents, from, until).await?;
    let regions = places(tx, organisation_id).await?;
    let monitor_ids = spans.iter().map(|span| span.monitor_id).collect();
    let mut abilities = votes::past_abilities(tx, organisation_id, monitor_ids).await?;
    let revocations = votes::revocations(tx, organisation_id, from).await?;

    let history = |span: &Span| {
        let assignments = assignments.remove(&span.monitor_id).unwrap_or_default();
        let (agents, lasts) = (agents_of(&assignments), |until: Timestamp| until >= span.from);
        let distrust = distrust.iter().filter(|it| {
            agents.contains(&it.agent_id) && it.from <= span.until && it.until.is_none_or(lasts)
        });
        History {
            regions: regions.clone(),
            assignments,
            distrust_periods: distrust.cloned().collect(),
            abilities: abilities.remove(&span.monitor_id).unwrap_or_default(),
            revocations: revocations
                .iter()
                .filter(|it| it.until.is_none_or(lasts))
                .cloned()
                .collect(),
            ..History::default()
        }
    };
    Ok(spans.iter().map(history).collect())
}

/// Returns the assignments that overlap each span, oldest first, keyed by monitor ID.
async fn assignments(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    spans: &[Span],
) -> Result<BTreeMap<MonitorId, Vec<PastAssignment>>, StoreError> {
    let sql = crate::listed!(tx, "$2", [monitor_id uuid, from_at bigint, until_at bigint],
        "SELECT * FROM (SELECT a.*, ROW_NUMBER() OVER (
                PARTITION BY l.monitor_id ORDER BY assigned_at DESC, first_slot DESC) AS place
            FROM listed l CROSS JOIN assignments a
            WHERE a.organisation_id = $1 AND a.monitor_id = l.monitor_id AND assigned_at <= l.until_at
                AND COALESCE(ended_at, l.from_at) >= l.from_at) t
        WHERE place <= $3 ORDER BY place DESC");
    let rows =
        tx.fetch_all(sql, params![organisation_id, listed_spans(spans), ASSIGNMENTS]).await?;
    by_monitor(&rows, |row| {
        Ok(from_row!(row => PastAssignment {
            get: region_id, agent_id, revision, first_slot, assigned_at, ended_at, predecessor_through;
            .. slots: assignments::slots(row)?,
        }))
    })
}

/// Returns the distinct agent IDs in `assignments`.
pub(super) fn agents_of<'a>(
    assignments: impl IntoIterator<Item = &'a PastAssignment>,
) -> Vec<String> {
    let agents: BTreeSet<&String> = assignments.into_iter().map(|one| &one.agent_id).collect();
    agents.into_iter().cloned().collect()
}

/// Encodes spans as JSON rows for [`crate::listed!`].
pub(crate) fn listed_spans(spans: &[Span]) -> String {
    rows_text(spans.iter().map(|&Span { monitor_id, from, until, .. }| {
        json!({
            "monitor_id": listed_id(monitor_id), "subject_id": monitor_id,
            "from_at": from, "until_at": until,
        })
    }))
}

/// Parses rows and groups them by their `monitor_id` column.
pub(crate) fn by_monitor<T>(
    rows: &[Row],
    read: impl Fn(&Row) -> Result<T, StoreError>,
) -> Result<BTreeMap<MonitorId, Vec<T>>, StoreError> {
    let mut found: BTreeMap<MonitorId, Vec<T>> = BTreeMap::new();
    for row in rows {
        found.entry(row.get("monitor_id")?).or_default().push(read(row)?);
    }
    Ok(found)
}
