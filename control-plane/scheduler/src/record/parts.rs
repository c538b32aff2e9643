//! Selects the next segment of each monitor's verdict history to recalculate.

use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::record::{
    OFFLINE_AGENT_GRACE, PendingSegment, RecalculationStep, RecomputeCause, RecomputeSnapshot,
};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::record::{self, ClaimedRecalculation};
use hyperverge_control_store::{StoreError, Tx, history};
use std::ops::ControlFlow;

/// Soft limit on the estimated number of checks per region in a batch of segments.
const MAX_CHECKS_PER_BATCH: u64 = 2_000;

/// Selects the next time range to recalculate for each monitor, until the batch is full.
///
/// Returns two lists: the outcomes for monitors that have nothing to recalculate yet, and the
/// selected ranges for the others.
pub(super) async fn select_segments(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    claims: &[ClaimedRecalculation],
    retained_from: Timestamp,
    now: Timestamp,
) -> Result<(Vec<(ClaimedRecalculation, RecalculationStep)>, Vec<PendingSegment>), StoreError> {
    let snapshots = load_snapshots(tx, organisation_id, claims, retained_from, now).await?;

    let mut steps = Vec::new();
    let mut segments = Vec::new();
    let mut estimated_checks = 0;
    for (claim, mut snapshot) in claims.iter().zip(snapshots) {
        let is_upgrade = claim.mark.cause == RecomputeCause::Upgrade;
        if is_upgrade {
            // Find the oldest data that actually exists, because the retention period may once have
            // been shorter.
            snapshot.retained_from =
                retained_from.max(record::retention_start(tx, claim, now).await?);
        }
        let mut segment = match snapshot.select_segment(now) {
            ControlFlow::Continue(segment) => segment,
            ControlFlow::Break(step) => {
                steps.push((*claim, step));
                continue;
            }
        };

        estimated_checks += segment.estimated_checks();
        if !is_upgrade && !segment.window.is_last() {
            let next_check_at =
                record::next_check_at(tx, claim, segment.window.read_range.end).await?;
            segment.window = segment.window.extend_over_gap(next_check_at, now);
        }
        segments.push(segment);
        if estimated_checks >= MAX_CHECKS_PER_BATCH {
            break;
        }
    }
    Ok((steps, segments))
}

/// Returns one snapshot for each claim, in the same order.
async fn load_snapshots(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    claims: &[ClaimedRecalculation],
    retained_from: Timestamp,
    now: Timestamp,
) -> Result<Vec<RecomputeSnapshot>, StoreError> {
    let ids: Vec<MonitorId> = claims.iter().map(|claim| claim.monitor_id).collect();
    let mut deferred = record::load_deferred_notifications(tx, organisation_id, &ids).await?;
    let mut revisions = history::load_revisions_by_monitor(tx, organisation_id, ids, now).await?;

    let spans: Vec<_> = claims.iter().map(|claim| claim.span(claim.mark.from..now)).collect();
    let mut watermarks =
        record::load_watermarks(tx, organisation_id, &spans, Timestamp::MAX).await?;
    if !deferred.is_empty() {
        let grace_watermarks =
            record::load_watermarks(tx, organisation_id, &spans, now - OFFLINE_AGENT_GRACE).await?;
        for (index, claim) in claims.iter().enumerate() {
            if deferred.contains_key(&claim.monitor_id) {
                watermarks[index] = grace_watermarks[index];
            }
        }
    }

    let late_claims = claims.iter().filter(|claim| claim.mark.cause == RecomputeCause::LateResults);
    let late_ids: Vec<MonitorId> = late_claims.map(|claim| claim.monitor_id).collect();
    let mut starts = record::load_uncertain_starts(tx, organisation_id, &late_ids).await?;
    starts.retain(|start| start.is_alert_waiting);

    let snapshots = claims.iter().zip(watermarks).map(|(claim, complete_through)| {
        let monitor_id = claim.monitor_id;
        RecomputeSnapshot {
            monitor_id,
            request: claim.mark,
            revisions: revisions.remove(&monitor_id).unwrap_or_default(),
            retained_from,
            complete_through,
            deferred_notifications: deferred.remove(&monitor_id).unwrap_or_default(),
            uncertain_start: starts.iter().find(|start| start.monitor_id == monitor_id).copied(),
        }
    });
    Ok(snapshots.collect())
}
