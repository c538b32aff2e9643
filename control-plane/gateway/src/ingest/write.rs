//! Inserts new batches from multiple agents. In the common case, all batches share the same SQL
//! statements.

use super::accept::accept;
use super::reports::GroupReports;
use super::sealed::Sealed;
use hyperverge_control_core::ids::{MonitorId, OrganisationId, RegionId};
use hyperverge_control_core::results::MAX_CLOCK_SKEW;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::agents::{self, Batch};
use hyperverge_control_store::assignments::{self, AgentAssignment};
use hyperverge_control_store::results::{self, Origin};
use hyperverge_control_store::{StoreError, Tx, certificates};
use std::collections::{BTreeMap, BTreeSet, HashMap};

/// A batch, paired with the set version in which its agent's assignments last changed.
type NewBatch<'a> = (&'a Sealed, Option<i64>);
/// Assignments keyed by organisation and region ID, and then by agent ID.
type Assignments = BTreeMap<(OrganisationId, RegionId), HashMap<String, Vec<AgentAssignment>>>;

/// Inserts the batches and returns the record stored for each. The caller must have locked their
/// lanes.
pub(super) async fn batches(
    tx: &mut Tx,
    new: &[NewBatch<'_>],
    reports: &mut GroupReports,
    now: Timestamp,
) -> Result<Vec<Batch>, StoreError> {
    if new.is_empty() {
        return Ok(Vec::new());
    }

    let latest = now.saturating_add(MAX_CLOCK_SKEW);
    let (mut held, mut accepted) = (read_assignments(tx, new).await?, Vec::new());
    for &(sealed, content_version) in new {
        let source = &sealed.source;
        let of_region = held.get_mut(&(source.organisation_id, source.region_id));
        let own = of_region.and_then(|all| all.remove(&source.agent_id)).unwrap_or_default();
        let rows = accept(tx, sealed, own, reports, now).await?;

        // A rejected row leaves a gap, so its batch can't mark the agent's results as complete.
        let through = complete_through(sealed, content_version).filter(|_| rows.refused == 0);
        let origin = Origin {
            organisation_id: source.organisation_id,
            region_id: source.region_id,
            agent_id: source.agent_id.clone(),
            undated: sealed.stays_undated(),
            received_at: now,
            complete_through: through.map(|through| through.min(latest)),
        };
        accepted.push((origin, rows));
    }

    // Load the previous checks before inserting the new results.
    for (organisation_id, region_id) in held.into_keys() {
        reports.read_newest(tx, organisation_id, region_id).await?;
    }
    let rows: Vec<_> = accepted.iter().map(|(origin, it)| (origin, it.rows.as_slice())).collect();
    let counts = results::insert_all(tx, &rows).await?;

    let (mut records, mut reported) = (Vec::new(), Vec::new());
    for (((sealed, _), (origin, accepted)), stored) in new.iter().zip(accepted).zip(counts) {
        results::insert_missed(tx, &origin, &accepted.missed).await?;
        certificates::track_expiring(tx, origin.organisation_id, &accepted.rows, now).await?;
        let record = Batch {
            lane: sealed.stored_lane(),
            number: sealed.stored_number(),
            payload_hash: sealed.payload_hash.to_vec(),
            stored: stored.cast_signed(),
            duplicates: (accepted.rows.len() as u64).saturating_sub(stored).cast_signed(),
            refused: accepted.refused,
            complete_through: origin.complete_through,
        };
        let agent_id = sealed.source.agent_id.as_str();
        reported.extend(origin.complete_through.map(|through| (agent_id, through)));
        records.push((origin.organisation_id, agent_id, record));
        reports.checks.add(origin, accepted.rows);
    }

    agents::advance_complete_through(tx, &reported, latest).await?;
    agents::insert_batches(tx, &records, now).await?;
    Ok(records.into_iter().map(|(_, _, record)| record).collect())
}

/// Returns the time up to which the agent has reported all results.
///
/// Returns `None` if the batch was produced under outdated assignments. Such a batch doesn't cover
/// monitors added since then, which would wrongly be considered healthy.
fn complete_through(sealed: &Sealed, content_version: Option<i64>) -> Option<Timestamp> {
    let made_under = i64::try_from(sealed.batch.set_version).unwrap_or(0);
    let is_present = content_version.is_none_or(|present| made_under >= present);
    if is_present && !sealed.batch.undated { sealed.batch.complete_through_ms } else { None }
        .map(Timestamp::from_millis)
}

async fn read_assignments(tx: &mut Tx, new: &[NewBatch<'_>]) -> Result<Assignments, StoreError> {
    let mut named: BTreeMap<(OrganisationId, RegionId), BTreeSet<MonitorId>> = BTreeMap::new();
    for (Sealed { source, batch, .. }, _) in new {
        let rows = batch.rows.iter().map(|row| &row.monitor_id);
        let missed = batch.missed.iter().map(|range| &range.monitor_id);
        let ids = rows.chain(missed).filter_map(|id| MonitorId::from_slice(id).ok());
        named.entry((source.organisation_id, source.region_id)).or_default().extend(ids);
    }

    let mut held = Assignments::new();
    for (place @ (organisation_id, region_id), ids) in named {
        let ids = Vec::from_iter(ids);
        held.insert(place, assignments::load_by_agent(tx, organisation_id, region_id, ids).await?);
    }
    Ok(held)
}
