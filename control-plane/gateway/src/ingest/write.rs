//! Inserts new batches from multiple agents. In the common case, all batches share the same SQL
//! statements.

use super::accept::validate_rows;
use super::reports::PendingReports;
use super::verify::VerifiedBatch;
use hyperverge_control_core::ids::{MonitorId, OrganisationId, RegionId};
use hyperverge_control_core::results::MAX_CLOCK_SKEW;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::agents::{self, Batch, SessionReport};
use hyperverge_control_store::assignments::{self, AgentAssignment};
use hyperverge_control_store::results::{self, Origin};
use hyperverge_control_store::{StoreError, Tx, certificates};
use std::collections::{BTreeMap, BTreeSet, HashMap};

/// A batch, paired with the version at which its agent's assignments last changed.
type NewBatch<'a> = (&'a VerifiedBatch, Option<i64>);
/// Assignments keyed by organisation and region ID, and then by agent ID.
type AssignmentsByRegion =
    BTreeMap<(OrganisationId, RegionId), HashMap<String, Vec<AgentAssignment>>>;

/// Inserts the batches and returns the record stored for each. The caller must have locked the
/// agents' sequence numbers with `lock_lanes`.
pub(super) async fn insert_batches(
    tx: &mut Tx,
    new_batches: &[NewBatch<'_>],
    reports: &mut PendingReports,
    now: Timestamp,
) -> Result<Vec<Batch>, StoreError> {
    if new_batches.is_empty() {
        return Ok(Vec::new());
    }

    let max_timestamp = now.saturating_add(MAX_CLOCK_SKEW);
    let mut assignments_by_region = load_assignments(tx, new_batches).await?;
    let mut accepted_batches = Vec::new();
    for &(verified, content_version) in new_batches {
        let source = &verified.source;
        let region_assignments =
            assignments_by_region.get_mut(&(source.organisation_id, source.region_id));
        let agent_assignments = region_assignments
            .and_then(|by_agent| by_agent.remove(&source.agent_id))
            .unwrap_or_default();
        let rows = validate_rows(tx, verified, agent_assignments, reports, now).await?;

        // The watermark states that all results up to a given time have arrived. Ignore it if any
        // row was rejected, because that leaves a gap.
        let watermark = batch_watermark(verified, content_version).filter(|_| rows.rejected == 0);
        let origin = Origin {
            organisation_id: source.organisation_id,
            region_id: source.region_id,
            agent_id: source.agent_id.clone(),
            undated: verified.lacks_timestamps(),
            received_at: now,
            complete_through: watermark.map(|watermark| watermark.min(max_timestamp)),
        };
        accepted_batches.push((origin, rows));
    }

    // Load the previous checks before inserting the new results.
    for (organisation_id, region_id) in assignments_by_region.into_keys() {
        reports.load_previous_checks(tx, organisation_id, region_id).await?;
    }
    let rows: Vec<_> =
        accepted_batches.iter().map(|(origin, batch)| (origin, batch.rows.as_slice())).collect();
    let counts = results::insert_all(tx, &rows).await?;

    let mut records = Vec::new();
    let mut watermarks = Vec::new();
    for (((verified, _), (origin, accepted)), stored_count) in
        new_batches.iter().zip(accepted_batches).zip(counts)
    {
        results::insert_missed(tx, &origin, &accepted.missed_ranges).await?;
        certificates::track_expiring(tx, origin.organisation_id, &accepted.rows, now).await?;
        let record = Batch {
            lane: verified.db_lane(),
            number: verified.db_number(),
            payload_hash: verified.payload_hash.to_vec(),
            stored: stored_count.cast_signed(),
            duplicates: (accepted.rows.len() as u64).saturating_sub(stored_count).cast_signed(),
            refused: accepted.rejected,
            complete_through: origin.complete_through,
        };
        let agent_id = verified.source.agent_id.as_str();
        watermarks.extend(origin.complete_through.map(|watermark| (agent_id, watermark)));
        records.push((origin.organisation_id, agent_id, record));
        reports.stored_checks.add(origin, accepted.rows);
    }

    agents::advance_watermarks(tx, &watermarks, max_timestamp).await?;
    agents::insert_batches(tx, &records, now).await?;
    let heartbeats = Vec::from_iter(new_batches.iter().filter_map(|(batch, _)| heartbeat(batch)));
    agents::store_reports(tx, &heartbeats, now).await?;
    Ok(records.into_iter().map(|(_, _, record)| record).collect())
}

/// Returns the heartbeat that waited for this batch, if any.
fn heartbeat(VerifiedBatch { source, .. }: &VerifiedBatch) -> Option<SessionReport<'_>> {
    Some(SessionReport {
        agent_id: &source.agent_id,
        session_id: source.session_id?,
        wall_skew: Some(source.heartbeat_skew?),
        accepted_version: None,
    })
}

/// Returns the time up to which the agent has reported all results.
///
/// Returns `None` if the agent was using an outdated list of monitors. It hasn't checked any newly
/// added monitors, so they would wrongly be considered healthy.
fn batch_watermark(
    verified_batch: &VerifiedBatch,
    content_version: Option<i64>,
) -> Option<Timestamp> {
    let assignments_version = i64::try_from(verified_batch.batch.set_version).unwrap_or(0);
    let is_current = content_version.is_none_or(|current| assignments_version >= current);
    if is_current && !verified_batch.batch.undated {
        verified_batch.batch.complete_through_ms
    } else {
        None
    }
    .map(Timestamp::from_millis)
}

async fn load_assignments(
    tx: &mut Tx,
    new_batches: &[NewBatch<'_>],
) -> Result<AssignmentsByRegion, StoreError> {
    let mut monitor_ids: BTreeMap<(OrganisationId, RegionId), BTreeSet<MonitorId>> =
        BTreeMap::new();
    for (VerifiedBatch { source, batch, .. }, _) in new_batches {
        let rows = batch.rows.iter().map(|row| &row.monitor_id);
        let missed_monitor_ids = batch.missed.iter().map(|range| &range.monitor_id);
        let ids = rows.chain(missed_monitor_ids).filter_map(|id| MonitorId::from_slice(id).ok());
        monitor_ids.entry((source.organisation_id, source.region_id)).or_default().extend(ids);
    }

    let mut assignments_by_region = AssignmentsByRegion::new();
    for (region @ (organisation_id, region_id), ids) in monitor_ids {
        let ids = Vec::from_iter(ids);
        assignments_by_region
            .insert(region, assignments::load_by_agent(tx, organisation_id, region_id, ids).await?);
    }
    Ok(assignments_by_region)
}
