//! Loads which agents were assigned to a monitor in the past, and which agents' results counted
//! towards its status.

use super::{MonitorSpan, TrustView, distrust_periods, load_regions};
use crate::{Row, StoreError, Tx, assignments, encode_json_rows, encode_json_uuid, votes};
use crate::{from_row, params};
use hyperverge_control_core::history::{History, PastAssignment};
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::Timestamp;
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};

/// Maximum number of assignments to load per monitor. The most recent are kept.
const MAX_ASSIGNMENTS: i64 = 10_000;

/// Returns a partial `History` for each span, with everything except revisions and reports.
pub(crate) async fn load_context(
    tx: &mut Tx,
    spans: &[MonitorSpan],
    view: TrustView,
) -> Result<Vec<History>, StoreError> {
    let Some(&MonitorSpan { organisation_id, from, .. }) =
        spans.iter().min_by_key(|span| span.from)
    else {
        return Ok(Vec::new());
    };
    let until = spans.iter().map(|span| span.until).fold(from, Timestamp::max);

    let mut assignments = load_assignments(tx, organisation_id, spans).await?;
    let agents = distinct_agent_ids(assignments.values().flatten());
    let all_faulty_periods =
        distrust_periods(tx, organisation_id, agents, from, until, view).await?;
    let regions = load_regions(tx, organisation_id).await?;
    let monitor_ids = spans.iter().map(|span| span.monitor_id).collect();
    let mut eligibility_by_monitor =
        votes::load_eligibility_history(tx, organisation_id, monitor_ids).await?;
    let revocations = votes::list_revocations(tx, organisation_id, from).await?;

    let build_history = |span: &MonitorSpan| {
        let assignments = assignments.remove(&span.monitor_id).unwrap_or_default();
        let agents = distinct_agent_ids(&assignments);
        let reaches_span = |until: Timestamp| until >= span.from;
        let faulty_periods = all_faulty_periods.iter().filter(|period| {
            agents.contains(&period.agent_id)
                && period.from <= span.until
                && period.until.is_none_or(reaches_span)
        });
        History {
            regions: regions.clone(),
            assignments,
            distrust_periods: faulty_periods.cloned().collect(),
            abilities: eligibility_by_monitor.remove(&span.monitor_id).unwrap_or_default(),
            revocations: revocations
                .iter()
                .filter(|revocation| revocation.until.is_none_or(reaches_span))
                .cloned()
                .collect(),
            ..History::default()
        }
    };
    Ok(spans.iter().map(build_history).collect())
}

/// Returns the assignments that overlap each span, oldest first, keyed by monitor ID.
async fn load_assignments(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    spans: &[MonitorSpan],
) -> Result<BTreeMap<MonitorId, Vec<PastAssignment>>, StoreError> {
    let sql = crate::with_rows_sql!(tx, "$2", [monitor_id uuid, from_at bigint, until_at bigint],
        "SELECT * FROM (SELECT a.*, ROW_NUMBER() OVER (
                PARTITION BY l.monitor_id ORDER BY assigned_at DESC, first_slot DESC) AS place
            FROM listed l CROSS JOIN assignments a
            WHERE a.organisation_id = $1 AND a.monitor_id = l.monitor_id AND assigned_at <= l.until_at
                AND COALESCE(ended_at, l.from_at) >= l.from_at) t
        WHERE place <= $3 ORDER BY place DESC");
    let rows =
        tx.fetch_all(sql, params![organisation_id, spans_to_json(spans), MAX_ASSIGNMENTS]).await?;
    group_by_monitor(&rows, |row| {
        Ok(from_row!(row => PastAssignment {
            get: region_id, agent_id, revision, first_slot, assigned_at, ended_at, predecessor_through;
            .. slots: assignments::slots_from_row(row)?,
        }))
    })
}

/// Returns the distinct agent IDs in `assignments`.
pub(super) fn distinct_agent_ids<'a>(
    assignments: impl IntoIterator<Item = &'a PastAssignment>,
) -> Vec<String> {
    let agents: BTreeSet<&String> =
        assignments.into_iter().map(|assignment| &assignment.agent_id).collect();
    agents.into_iter().cloned().collect()
}

/// Encodes spans as JSON rows for [`crate::with_rows_sql!`].
pub(crate) fn spans_to_json(spans: &[MonitorSpan]) -> String {
    encode_json_rows(spans.iter().map(|&MonitorSpan { monitor_id, from, until, .. }| {
        json!({
            "monitor_id": encode_json_uuid(monitor_id), "subject_id": monitor_id,
            "from_at": from, "until_at": until,
        })
    }))
}

/// Parses rows and groups them by their `monitor_id` column.
pub(crate) fn group_by_monitor<T>(
    rows: &[Row],
    parse_row: impl Fn(&Row) -> Result<T, StoreError>,
) -> Result<BTreeMap<MonitorId, Vec<T>>, StoreError> {
    let mut items_by_monitor: BTreeMap<MonitorId, Vec<T>> = BTreeMap::new();
    for row in rows {
        items_by_monitor.entry(row.get("monitor_id")?).or_default().push(parse_row(row)?);
    }
    Ok(items_by_monitor)
}
