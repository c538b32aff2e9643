//! Writes recalculated verdict history.

use super::compute::{ComputedSegment, RecalculationStep};
use super::repair::IncidentRepairer;
use hyperverge_control_core::record::RecomputeRequest;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_services::evaluation::EvaluationSummary;
use hyperverge_control_store::record::{self, ClaimedMark};
use hyperverge_control_store::{StoreError, Tx, incidents, states};

/// Writes one organisation's recalculation steps, which must be sorted by monitor ID.
pub(super) async fn write_steps(
    tx: &mut Tx,
    steps: &[(ClaimedMark, RecalculationStep)],
    is_upgrade: bool,
    group_wait: TimeDelta,
) -> Result<EvaluationSummary, StoreError> {
    let mut summary = EvaluationSummary::default();
    let Some((ClaimedMark { organisation_id, .. }, _)) = steps.first() else { return Ok(summary) };

    let computed = steps.iter().filter(|(_, step)| {
        matches!(step, RecalculationStep::Computed(_) | RecalculationStep::Preview(_))
    });
    states::lock(tx, *organisation_id, computed.map(|(claim, _)| claim.monitor_id).collect())
        .await?;
    let now = tx.now().await?;
    let ids = steps.iter().map(|(claim, _)| claim.monitor_id).collect();
    let still_claimed = record::lock_valid_claims(tx, *organisation_id, is_upgrade, ids).await?;

    let mut outage_spans = Vec::new();
    let mut rewrites = Vec::new();
    for (claim, step) in steps {
        let (RecalculationStep::Computed(computed) | RecalculationStep::Preview(computed)) = step
        else {
            continue;
        };
        let outage_start = computed.outages.first().map(|first| first.started_at);
        let failure_end = computed.failures.iter().find_map(|failure_end| failure_end.ended_at);
        outage_spans.extend(
            outage_start.into_iter().chain(failure_end).min().map(|start| claim.span(start..now)),
        );
        if matches!(step, RecalculationStep::Computed(_))
            && still_claimed.contains(&claim.monitor_id)
        {
            rewrites.push((claim.span(computed.rewrite_range.clone()), &computed.rewrite));
        }
    }
    record::write_history(tx, *organisation_id, &rewrites, now).await?;

    let incidents_by_monitor = record::load_incidents(tx, *organisation_id, &outage_spans).await?;
    let ids = incidents_by_monitor.values().flatten().map(|incident| incident.id).collect();
    let stored = incidents::get_many(tx, *organisation_id, ids).await?;
    let stored_incidents = &stored.into_iter().map(|incident| (incident.id, incident)).collect();

    let mut complete = Vec::new();
    let mut remainders = Vec::new();
    for (claim, step) in steps {
        let existing =
            incidents_by_monitor.get(&claim.monitor_id).map(Vec::as_slice).unwrap_or_default();
        if let RecalculationStep::Preview(computed) = step {
            let summary = &mut summary;
            IncidentRepairer { claim, computed, stored_incidents, group_wait, now, summary }
                .repair_resolved(tx, existing)
                .await?;
            complete.push((claim.monitor_id, Timestamp::MAX));
        }
        if !still_claimed.contains(&claim.monitor_id) {
            continue;
        }

        let mark = claim.mark;
        let remainder = match step {
            RecalculationStep::Pending | RecalculationStep::Preview(_) => {
                Some((mark, mark.retry_at(now)))
            }
            RecalculationStep::Empty => None,
            RecalculationStep::Computed(computed) => {
                let ComputedSegment { window, rewrite, .. } = &**computed;
                let summary = &mut summary;
                IncidentRepairer { claim, computed, stored_incidents, group_wait, now, summary }
                    .repair(tx, existing)
                    .await?;
                let due_at = |remaining: &RecomputeRequest| {
                    if window.is_last() { remaining.retry_at(now) } else { now }
                };
                mark.remainder(window, rewrite).map(|remaining| (remaining, due_at(&remaining)))
            }
        };

        match step {
            _ if is_upgrade => {}
            _ if remainder.is_none() => complete.push((claim.monitor_id, Timestamp::MAX)),
            RecalculationStep::Computed(segment) if mark.is_covered_by(&segment.window) => {
                complete.push((claim.monitor_id, segment.window.range.end));
            }
            _ => {}
        }
        remainders.push((claim.monitor_id, remainder));
    }

    record::finish_claims(tx, *organisation_id, is_upgrade, &remainders).await?;
    summary.intents += record::release_recoveries(tx, *organisation_id, &complete).await? as usize;
    Ok(summary)
}
