//! Writes recalculated verdict history.

use super::compute::{ComputedSegment, RecalculationStep};
use super::repair::IncidentRepairer;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::record::{RecomputeRequest, UNCONFIRMED_POLL_INTERVAL};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_services::evaluation::EvaluationSummary;
use hyperverge_control_store::history::MonitorSpan;
use hyperverge_control_store::record::{self, ClaimedRecalculation};
use hyperverge_control_store::{StoreError, Tx, incidents, outage_tails, states};
use std::collections::BTreeSet;

/// Writes one organisation's recalculation steps, which must be sorted by monitor ID.
pub(super) async fn write_steps(
    tx: &mut Tx,
    steps: &[(ClaimedRecalculation, RecalculationStep)],
    is_upgrade: bool,
    group_wait: TimeDelta,
) -> Result<EvaluationSummary, StoreError> {
    let mut summary = EvaluationSummary::default();
    let Some((ClaimedRecalculation { organisation_id, .. }, _)) = steps.first() else {
        return Ok(summary);
    };

    lock_computed_monitors(tx, *organisation_id, steps).await?;
    let now = tx.now().await?;
    let ids = steps.iter().map(|(claim, _)| claim.monitor_id).collect();
    let claimed_monitor_ids =
        record::lock_valid_claims(tx, *organisation_id, is_upgrade, ids).await?;

    let outage_spans =
        rewrite_history(tx, *organisation_id, steps, &claimed_monitor_ids, now).await?;

    let incidents_by_monitor = record::load_incidents(tx, *organisation_id, &outage_spans).await?;
    let ids = incidents_by_monitor.values().flatten().map(|incident| incident.id).collect();
    let loaded_incidents = incidents::get_many(tx, *organisation_id, ids).await?;
    let stored_incidents =
        &loaded_incidents.into_iter().map(|incident| (incident.id, incident)).collect();

    let mut completed_monitors = Vec::new();
    let mut remaining_work = Vec::new();
    for (claim, step) in steps {
        let existing_incidents =
            incidents_by_monitor.get(&claim.monitor_id).map(Vec::as_slice).unwrap_or_default();
        if let RecalculationStep::Preview(segment) = step {
            let summary = &mut summary;
            IncidentRepairer { claim, segment, stored_incidents, group_wait, now, summary }
                .repair_awaited_times(tx, existing_incidents)
                .await?;
            completed_monitors.push((claim.monitor_id, Timestamp::MAX));
        }
        if !claimed_monitor_ids.contains(&claim.monitor_id) {
            continue;
        }

        let request = claim.mark;
        let remainder = match step {
            RecalculationStep::Pending | RecalculationStep::Preview(_) => {
                Some((request, request.retry_at(now)))
            }
            RecalculationStep::Empty => None,
            RecalculationStep::Computed(segment) => {
                let ComputedSegment { window, rewrite, .. } = &**segment;
                let summary = &mut summary;
                IncidentRepairer { claim, segment, stored_incidents, group_wait, now, summary }
                    .repair(tx, existing_incidents)
                    .await?;
                let remaining = request.remainder(window, rewrite);
                remaining.map(|remaining| (remaining, next_step_at(segment, &remaining, now)))
            }
        };

        if !is_upgrade {
            let end = completed_through(step, request, remainder.is_some());
            completed_monitors.extend(end.map(|end| (claim.monitor_id, end)));
        }
        remaining_work.push((claim.monitor_id, remainder));
    }

    record::finish_claims(tx, *organisation_id, is_upgrade, &remaining_work).await?;
    summary.queued_notifications +=
        record::release_recoveries(tx, *organisation_id, &completed_monitors).await? as usize;
    Ok(summary)
}

fn next_step_at(
    segment: &ComputedSegment,
    remaining: &RecomputeRequest,
    now: Timestamp,
) -> Timestamp {
    if !segment.window.is_last() {
        now
    } else if segment.is_unconfirmed && segment.window.range.end >= remaining.until {
        remaining.retry_at(now).max(now + UNCONFIRMED_POLL_INTERVAL)
    } else {
        remaining.retry_at(now)
    }
}

async fn lock_computed_monitors(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    steps: &[(ClaimedRecalculation, RecalculationStep)],
) -> Result<(), StoreError> {
    let computed_steps = steps.iter().filter(|(_, step)| {
        matches!(step, RecalculationStep::Computed(_) | RecalculationStep::Preview(_))
    });
    states::lock_only(
        tx,
        organisation_id,
        computed_steps.map(|(claim, _)| claim.monitor_id).collect(),
    )
    .await?;
    Ok(())
}

/// Writes the computed history of the monitors that are still claimed. Returns the spans in which
/// incidents may need repair.
async fn rewrite_history(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    steps: &[(ClaimedRecalculation, RecalculationStep)],
    claimed_monitor_ids: &BTreeSet<MonitorId>,
    now: Timestamp,
) -> Result<Vec<MonitorSpan>, StoreError> {
    let mut outage_spans = Vec::new();
    let mut rewrites = Vec::new();
    let mut tails = Vec::new();
    for (claim, step) in steps {
        let (RecalculationStep::Computed(computed) | RecalculationStep::Preview(computed)) = step
        else {
            continue;
        };
        let outage_start = computed
            .earlier_outages
            .iter()
            .chain(&computed.outages)
            .next()
            .map(|first| first.started_at);
        let failure_end = computed.failures.iter().find_map(|failure_end| failure_end.ended_at);
        outage_spans.extend(
            outage_start.into_iter().chain(failure_end).min().map(|start| claim.span(start..now)),
        );
        if matches!(step, RecalculationStep::Computed(_))
            && claimed_monitor_ids.contains(&claim.monitor_id)
        {
            let span = claim.span(computed.rewrite_range.clone());
            rewrites.push((span, &computed.rewrite));
            tails.push((span, computed.outage_tails.as_slice()));
        }
    }
    record::write_history(tx, organisation_id, &rewrites, now).await?;
    outage_tails::replace(tx, organisation_id, &tails).await?;
    Ok(outage_spans)
}

/// Returns the time up to which recovery notifications can be released after `step`, if any.
fn completed_through(
    step: &RecalculationStep,
    request: RecomputeRequest,
    has_remainder: bool,
) -> Option<Timestamp> {
    match step {
        _ if !has_remainder => Some(Timestamp::MAX),
        RecalculationStep::Computed(segment) if request.is_covered_by(&segment.window) => {
            Some(segment.window.range.end)
        }
        _ => None,
    }
}
